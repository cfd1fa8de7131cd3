import Coordination
import Member
import NIOCore
import NIOEmbedded
import Testing

@testable import ConsulDialect

@Suite("Sessions in Synod's snapshots") struct SnapshotSessionTests {
    @Test(
        "they come back with a higher LockIndex, unless an older member prevents the restore",
        arguments: [false, true])
    func olderMember(isMixed: Bool) throws {
        let source = try ConsulWorld()
        #expect(try source.ask("PUT", "/v1/catalog/register", #"{"Node":"db","Address":"a"}"#).status == 200)
        let holder = try source.session(#"{"Node":"db","Checks":[]}"#)
        #expect(try source.ask("PUT", "/v1/kv/lock?acquire=\(holder)").body == "true")
        let archive = try source.service.read {
            let reader = CatalogReader($0)
            return SnapshotArchive.encoded(
                try reader.snapshot(), sessions: SnapshotArchive.sessionList(try reader.sessions()), index: 1)
        }
        #expect(try SnapshotArchive.summary(of: archive)[SnapshotArchive.sessionsField] == nil)

        func service(_ base: MemoryService) -> any CoordinationService { isMixed ? MixedCluster(base) : base }
        let target = try ConsulWorld(service: service) { _ in }
        let client = try target.client()
        let head = "PUT /v1/snapshot HTTP/1.1\r\nHost: x\r\nContent-Length: \(archive.count)\r\n\r\n"
        try client.channel.writeInbound(ByteBuffer(bytes: Array(head.utf8) + archive))
        let answer = try #require(try client.answer())
        let key: CatalogKey? = try target.service.read { try CatalogReader($0).key(Array("lock".utf8)) }
        if isMixed {
            #expect(answer.status == 500 && answer.body.contains("not all members understand") && key == nil)
        } else {
            #expect(answer.status == 200 && key?.session == UniqueID(holder))
            #expect(try #require(key).lockIndex > 1_000_000)
        }
    }
}

import Coordination
import Testing

@testable import ZooKeeperDialect

@Suite("The order of ZooKeeper responses and watch events") struct SyncTests {
    private func zxids(of requests: [ZooKeeperRequest], by client: TestClient) throws -> [Int64] {
        try client.send(requests.enumerated().flatMap { $1.frame(xid: Int32(100 + $0)) })
        return try ReceivedFrame.all(in: client.receive()).map(\.header.zxid)
    }

    @Test("a sync has the zxid of a write that was acknowledged to another client")
    func zxidOfSync() throws {
        let harness = try SessionHarness()
        let (writer, other) = (try harness.client(), try harness.client())
        for path in ["/a", "/b"] {
            let written = try zxids(of: [.create(path)], by: writer)
            #expect(try zxids(of: [.sync(bytes("/"))], by: other) == written)
        }
    }

    @Test("a change that is sent behind a sync has its watch event behind the sync's response")
    func changeBehindSync() throws {
        let client = try SessionHarness().client()
        _ = try client.ask(.create("/a", "1"), .get("/a", watch: true))
        #expect(try client.ask(.sync(bytes("/")), .set("/a", "2")) == ["path /", "changed /a", "version 1"])
    }

    @Test("a watching client receives the refusal of a full store after another API has written")
    func refusalBehindOtherWrites() throws {
        let harness = try SessionHarness()
        let client = try harness.client()
        _ = try client.ask(.create("/a", "1"), .get("/a", watch: true))
        let port = harness.service.openPort { _ in }
        defer { port.close() }
        port.submit(.command(KeyValueCommand.put(PutOperation(key: [1], value: [])).command), token: 1)
        let alarm = LedgerCommand.setAlarm(Alarm(member: 1, kind: .noSpace), raised: true)
        port.submit(.command(alarm.command), token: 2)
        port.flush()
        let heard = try client.ask(.create("/b"), .get("/a"))
        #expect(heard == ["\(ZooKeeperError(TreeRefusal.ledger(.noSpace)))", "data 1"])
    }
}

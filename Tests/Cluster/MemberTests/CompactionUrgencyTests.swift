import Coordination
import Testing

@testable import Member

@Suite("The removal of compacted history is urgent") struct CompactionUrgencyTests {
    @Test("while a client waits for it")
    func awaited() throws {
        var desk = try MemberDesk()
        desk.put("a")
        desk.ask(.command(KeyValueCommand.compact(revision: 2).command))
        try desk.write(compacts: false)
        #expect(!desk.member.isCompactionUrgent)
        desk.ask(.compactionFinished(2))
        #expect(desk.member.isCompactionUrgent)
        try desk.write()
        #expect(!desk.member.isCompactionUrgent)
    }

    @Test("in the last tenth of the quota", arguments: [890, 910])
    func nearQuota(bytes: Int) throws {
        var desk = try MemberDesk { $0.limits.quotaBytes = 1000 }
        desk.beat(
            StoreReading(bytesInUse: bytes, bytesWrittenSincePoint: 0, isSpaceLow: false, isBehind: false))
        #expect(desk.member.isCompactionUrgent == (bytes > 900))
    }
}

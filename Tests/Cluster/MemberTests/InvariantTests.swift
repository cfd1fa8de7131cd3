import Automata
import Coordination
import Paxos
import Testing

@testable import Member

@Suite("The invariants of a member") struct InvariantTests {
    @Test("a state that no step can produce is reported")
    func reportsDamage() throws {
        var desk = try MemberDesk()
        desk.put("a")
        try desk.write()
        let write = StagingQueue.Request(
            Payload([1]), from: .client(ClientToken(port: 1, token: 1)), isLarge: false, at: desk.now)
        let damages: [(inout MemberCore) -> Void] = [
            { $0.staging.queue.add(write) },
            { $0.staging.queue.announcement = 1 },
            { $0.storage.renewal.note(stored: Slot(99)) },
            { $0.leadership.become(ProcessID(2), at: .zero) },
            { _ = $0.reads.add([], state: .confirmed(.zero), begun: .zero, deadline: .zero) },
        ]
        for (index, damage) in damages.enumerated() {
            var member: MemberCore = desk.member
            damage(&member)
            #expect(member.brokenInvariants.count == 1, "damage \(index)")
        }
    }
}

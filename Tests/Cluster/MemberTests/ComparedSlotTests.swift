import Coordination
import Testing

@testable import Member

@Suite("The place at which members compare") struct ComparedSlotTests {
    @Test("the digest is taken right behind the command, though later entries wait in the same queue")
    func behindTheCommand() throws {
        var desk = try MemberDesk()
        try desk.write()
        desk.ask(.command(EntryPayload.encode(ComparisonCommand.compare.command)))
        let asked = desk.member.replica.chosenUpTo
        desk.put("a", token: 2)
        try desk.write()
        let slots = desk.others.compactMap { if case .takeDigest(let slot) = $0 { slot } else { nil } }
        #expect(slots == [asked] && desk.member.applier.applied > asked)
    }
}

import Automata
import Testing

@testable import Member

@Suite("The farewell of a leader that has handed over") struct FarewellTests {
    @Test("the handover ends only when every member that is reached has answered")
    func waits() throws {
        var desk = try MemberDesk()
        let others = [ProcessID(2), ProcessID(3)]
        desk.tell(.reached(others))
        var member = desk.member
        var outputs: [MemberOutput] = []
        var hasEnded: Bool { outputs.contains { if case .handedOver = $0 { true } else { false } } }
        member.transfer.handover = .init(heirs: [], deadline: desk.now + .seconds(1))
        member.onHandoverStep(nil, &outputs)
        var told: [ProcessID] = []
        for case .send(.farewell, let receiver, _) in outputs { told.append(receiver) }
        #expect(told == others)
        for other in others {
            #expect(!hasEnded)
            member.step(.received(.farewellAnswer, from: other), at: desk.now, into: &outputs)
        }
        #expect(hasEnded)
    }
}

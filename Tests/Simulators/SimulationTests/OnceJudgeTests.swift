import Automata
import Coordination
import Paxos
import Testing

@testable import ClusterSimulation

@Suite("Judging that a proposal is chosen at most once") struct OnceJudgeTests {
    private let first = Configuration(voters: [ProcessID(1)])
    private let payload = Payload("put")

    private func id(_ number: UInt64) -> ProposalID { ProposalID(process: ProcessID(1), number: number) }

    private func operation(_ kind: MemberClients.Kind, _ mark: CommandMark?) -> MemberClients.Operation {
        .init(
            process: ProcessID(1), kind: kind, invoked: .zero, place: 1, floor: .zero, jumped: .zero,
            mark: mark)
    }

    @Test("neither a proposal nor a marked command may be chosen twice; an unmarked command may")
    func twice() throws {
        var judge = OnceJudge(first)
        try judge.append(.payload(id(1), payload), at: Slot(1))
        try judge.append(.payload(id(2), payload), at: Slot(2))
        #expect(throws: Violation.self) { try judge.append(.payload(id(2), Payload("other")), at: Slot(3)) }
        judge.onAsked(CommandMark(payload))
        try judge.append(.payload(id(3), payload), at: Slot(3))
        #expect(throws: Violation.self) { try judge.append(.payload(id(4), payload), at: Slot(4)) }
    }

    @Test("a refused command may not be chosen, before or after its refusal; one that timed out may")
    func refused() throws {
        let write = operation(.filler, CommandMark(payload))
        var judge = OnceJudge(first)
        judge.onAsked(CommandMark(payload))
        var early = judge
        try early.onFailed(write, .tooManyRequests)
        #expect(throws: Violation.self) { try early.append(.payload(id(1), payload), at: Slot(1)) }
        try judge.onFailed(write, .timedOut)
        try judge.append(.payload(id(1), payload), at: Slot(1))
        #expect(throws: Violation.self) { try judge.onFailed(write, .tooManyRequests) }
    }

    @Test("a refused change may not be chosen, and no configuration may skip an epoch")
    func changes() throws {
        let change = ConfigurationChange.add(ProcessID(2), asLearner: true)
        let second = try first.applying(change)
        var judge = OnceJudge(first)
        let third = try second.applying(.promote(ProcessID(2)))
        #expect(throws: Violation.self) { try judge.append(.configuration(id(1), third), at: Slot(1)) }
        try judge.onFailed(operation(.change(change), nil), .changeInProgress)
        #expect(throws: Violation.self) { try judge.append(.configuration(id(2), second), at: Slot(1)) }
    }
}

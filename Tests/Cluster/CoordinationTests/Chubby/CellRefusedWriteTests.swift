import Automata
import ChubbyProtocol
import Testing

@testable import Coordination

/// These tests step a copy of the master themselves, because `TestCell` applies each proposal at once.
@Suite("Writes that a cell's member refuses") struct CellRefusedWriteTests {
    private let cell: TestCell
    private var master: CellMaster
    private var write = CellRequest()
    private var proposals: [UInt64] = []
    private var refusals: [UInt64: CellRefusal.Kind] = [:]

    init() throws {
        cell = try TestCell()
        let client = try cell.client()
        let file = try cell.open("/f", by: client)
        (write.caller, write.handle, write.number) = (client.caller, file.handle, 1)
        master = cell.cell.master
    }

    private mutating func step(_ input: MasterInput) throws {
        var (next, outputs) = (master, [MasterOutput]())
        try cell.cell.store.read { try next.step([input], reading: $0, at: cell.now, into: &outputs) }
        master = next
        for output in outputs {
            switch output {
            case .confirm: try step(.confirmed(true))
            case .propose(let token, _): proposals.append(token)
            case .answer(let call, .failure(let refusal)): refusals[call] = refusal.kind
            default: break
            }
        }
    }

    /// Sends a copy of the write, and returns its call and the token of its proposal.
    private mutating func sendWrite() throws -> (call: UInt64, token: UInt64) {
        let call = cell.number()
        try step(.called(call, .setContents, write))
        let token = proposals.popLast()
        return (call, try #require(token))
    }

    @Test("an overloaded member fails only the call that it has refused")
    mutating func overload() throws {
        let (refused, other) = (try sendWrite(), try sendWrite())
        try step(MasterInput(.failure(.tooManyRequests), to: refused.token))
        #expect(refusals[refused.call] == .unavailable)
        #expect(refusals[other.call] == nil)
    }

    @Test("a full store refuses a repeated write for good only when no other attempt can take effect")
    mutating func fullStore() throws {
        let noSpace = CellOutcome(refused: .noSpace, revision: 0)
        let (first, second) = (try sendWrite(), try sendWrite())
        try step(.decided(token: second.token, noSpace))
        #expect(refusals[second.call] == .unavailable)
        try step(.decided(token: first.token, noSpace))
        #expect(refusals[first.call] == .overLimit)
    }
}

import Automata
import ModelChecking
import Testing

/// Says a number to another, which answers with it; without an answer it says it again, `limit` times.
private struct Caller: Participant, Hashable {
    struct Message: Hashable, Sendable, WireForm {
        let number: UInt64
        init(_ number: UInt64) { self.number = number }
        func append(to form: inout ByteForm) { form.append(number) }
        init(from reader: inout ByteFormReader) throws { number = try reader.word() }
    }
    enum Timer: Hashable, Sendable { case again }
    enum Request: Hashable, Sendable { case call }
    enum Report: Hashable, Sendable { case answered }
    typealias Input = ParticipantInput<Message, Timer, Request>
    typealias Output = ParticipantOutput<Message, Timer, Report, Never>

    static let protocolVersion: UInt64 = 1

    let other: ProcessID
    let limit: Int
    private(set) var calls = 0

    init(_ other: ProcessID, limit: Int) { (self.other, self.limit) = (other, limit) }

    mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        switch input {
        case .start: break
        case .requested(.call), .timerFired(.again):
            guard calls < limit else { return }
            calls += 1
            outputs.append(.send(Message(7), to: other))
            outputs.append(.setTimer(.again, after: .milliseconds(1) ... .milliseconds(2)))
        case .received(let message, let sender):
            if calls > 0 {
                outputs.append(.report(.answered))
            } else {
                outputs.append(.send(message, to: sender))
            }
        }
    }
}

@Suite("Participants in the checker") struct CheckedParticipantTests {
    private static let (one, two) = (ProcessID(1), ProcessID(2))
    private typealias Checked = CheckedParticipant<Caller>

    private func system(calls: Int, losses: Int) -> ProcessSystem<Checked> {
        var options = SystemOptions()
        options.losses = losses
        return ProcessSystem(
            [
                (Self.one, Checked(Caller(Self.two, limit: calls)) { $0.process.calls == 0 ? [.call] : [] }),
                (Self.two, Checked(Caller(Self.one, limit: calls))),
            ], options,
            properties: [
                .always("no more answers than calls") {
                    $0.process(at: 0).reports.count <= $0.process(at: 0).process.calls
                },
                .always("whoever has given up was answered") { view in
                    let (caller, isQuiet) = (view.process(at: 0), view.messages.isEmpty)
                    return caller.process.calls < calls || !isQuiet || !caller.reports.isEmpty
                },
            ])
    }

    @Test("requests, timers, messages and reports are all in the checker's hands")
    func holds() {
        // Called and not; the call under way, the answer under way, the answer had; and the timer set or fired.
        let result = Checker(system(calls: 1, losses: 0)).run()
        #expect(result.verdict == .holds)
        #expect(result.distinctStates == 7)
        #expect(Checker(system(calls: 3, losses: 2)).run().verdict == .holds)
    }

    @Test("the shortest way to a broken promise is found, in words")
    func broken() throws {
        let system = system(calls: 2, losses: 2)
        let found = try #require(Checker(system).run().counterexample)
        #expect(found.property == "whoever has given up was answered")
        let steps = found.trace.changes(system).map(\.label)
        #expect(steps.count == 5)
        #expect(steps.contains("p1 is asked: call") && steps.contains("p1: timer again fires"))
    }
}

import Automata
import Testing

/// Says and keeps numbers, in words that need no protocol.
private enum Diarist: Participant {
    typealias Message = Number
    typealias Timer = Never
    typealias Request = Never
    typealias Report = UInt64
    typealias Input = ParticipantInput<Number, Never, Never>
    typealias Output = ParticipantOutput<Number, Never, UInt64, Number>

    struct Number: Hashable, Sendable, WireForm {
        var value: UInt64
        init(_ value: UInt64) { self.value = value }
        func append(to form: inout ByteForm) { form.append(value) }
        init(from reader: inout ByteFormReader) throws { value = try reader.word() }
    }

    static let protocolVersion: UInt64 = 1
    mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {}
    mutating func recover(_ kept: Number) {}
}

@Suite("What waits for the disk") struct KeepingOrderTests {
    private var order = KeepingOrder<Diarist>()

    /// What is done at once, `w` for what is written.
    private mutating func take(_ output: Diarist.Output) -> String {
        switch order.take(output) {
        case .carryOut(.report(let number)): "\(number)"
        case .write(let state): "w\(state.value)"
        case .carryOut, .wait: ""
        }
    }

    private mutating func kept() -> String {
        let (outputs, write) = order.kept()
        let told = outputs.map { if case .report(let number) = $0 { "\(number)" } else { "?" } }
        return (told + (write.map { ["w\($0.value)"] } ?? [])).joined(separator: " ")
    }

    @Test("what follows a state waits until that is durable, and of several states only the last is written")
    mutating func waits() {
        let first = [take(.report(1)), take(.keep(.init(1))), take(.report(2))]
        #expect(first == ["1", "w1", ""])
        let meanwhile = [take(.keep(.init(2))), take(.report(3)), take(.keep(.init(3))), take(.report(4))]
        #expect(meanwhile == ["", "", "", ""])
        let then = [kept(), take(.report(5)), kept(), take(.report(6)), take(.keep(.init(4)))]
        #expect(then == ["2 w3", "", "3 4 5", "6", "w4"])
    }
}

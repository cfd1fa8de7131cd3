import Automata
import GlobalSnapshot

/// An application of which something is neither made nor lost, so that every snapshot can be counted.
package protocol SnapshotApplication: ReplayedApplication, Hashable, Sendable {
    /// Takes something out to send it away, chosen by `draw`; `nil` when there is nothing.
    mutating func take(_ draw: UInt64) -> Payload?
    mutating func receive(_ content: Payload)
    /// What is conserved, in these states and message contents together.
    static func inventory(states: [Payload], contents: [Payload]) -> [UInt64]
}

/// Passes tokens that have names, so that one which is lost is not made up for by one which is doubled.
package struct TokenApplication: SnapshotApplication {
    /// In ascending order.
    private var tokens: [UInt64]

    package init(tokens: [UInt64]) { self.tokens = tokens.sorted() }

    package var state: Payload { Payload(tokens.map(String.init).joined(separator: " ")) }

    package mutating func take(_ draw: UInt64) -> Payload? {
        guard !tokens.isEmpty else { return nil }
        return Payload(String(tokens.remove(at: Int(draw % UInt64(tokens.count)))))
    }

    package mutating func receive(_ content: Payload) {
        tokens = (tokens + Self.numbers(content)).sorted()
    }

    package mutating func replay(_ event: RunEvent) -> Bool {
        switch event.kind {
        case .received(_, let payload):
            receive(Transfer(payload).content)
            return true
        case .sent(_, let payload):
            guard let token = Self.numbers(Transfer(payload).content).first,
                let index = tokens.firstIndex(of: token)
            else { return false }
            tokens.remove(at: index)
            return true
        case .changed: return false
        case .recorded: return true
        }
    }

    private static func numbers(_ payload: Payload) -> [UInt64] {
        payload.description.split(separator: " ").compactMap { UInt64($0) }
    }

    package static func inventory(states: [Payload], contents: [Payload]) -> [UInt64] {
        (states + contents).flatMap(numbers).sorted()
    }
}

/// An account at each process, and transfers between them: the example of the paper's introduction, where a
/// snapshot taken carelessly counts money in transit twice or not at all.
package struct BankApplication: SnapshotApplication {
    private var balance: UInt64

    package init(balance: UInt64) { self.balance = balance }

    package var state: Payload { Payload(String(balance)) }

    package mutating func take(_ draw: UInt64) -> Payload? {
        guard balance > 0 else { return nil }
        let amount = draw % balance + 1
        balance -= amount
        return Payload(String(amount))
    }

    package mutating func receive(_ content: Payload) { balance += Self.amount(content) }

    package mutating func replay(_ event: RunEvent) -> Bool {
        switch event.kind {
        case .received(_, let payload):
            receive(Transfer(payload).content)
            return true
        case .sent(_, let payload):
            let amount = Self.amount(Transfer(payload).content)
            guard amount <= balance else { return false }
            balance -= amount
            return true
        case .changed: return false
        case .recorded: return true
        }
    }

    private static func amount(_ payload: Payload) -> UInt64 { UInt64(payload.description) ?? 0 }

    package static func inventory(states: [Payload], contents: [Payload]) -> [UInt64] {
        [(states + contents).reduce(0) { $0 + amount($1) }]
    }
}

/// Such an application as a snapshot algorithm wraps it: asked to pass something on, it sends what the draw chooses.
package struct PassingApplication<Application: SnapshotApplication>: RecordedApplication {
    package struct Pass: Hashable, Sendable {
        let draw: UInt64
        let receiver: ProcessID

        package init(_ draw: UInt64, to receiver: ProcessID) {
            self.draw = draw
            self.receiver = receiver
        }
    }

    package private(set) var application: Application
    /// Messages so far, by channel from this process.
    private var sent: [ProcessID: UInt64] = [:]

    package init(_ application: Application) { self.application = application }

    package var state: Payload { application.state }

    package mutating func handle(_ pass: Pass) -> [(content: Payload, receiver: ProcessID)] {
        guard let content = application.take(pass.draw) else { return [] }
        sent[pass.receiver, default: 0] += 1
        return [(Transfer(number: sent[pass.receiver] ?? 0, content: content).payload, pass.receiver)]
    }

    package mutating func receive(_ content: Payload, from sender: ProcessID) {
        application.receive(Transfer(content).content)
    }
}

/// What an application sends, with a number by which the run can follow it through a channel that does not
/// keep order.
package struct Transfer {
    /// Counts what was sent through the channel, from 1.
    let number: UInt64
    package let content: Payload

    init(number: UInt64, content: Payload) {
        self.number = number
        self.content = content
    }

    package init(_ payload: Payload) {
        let parts = payload.description.split(separator: ":", maxSplits: 1)
        number = parts.first.flatMap { UInt64($0) } ?? 0
        content = Payload(parts.count > 1 ? String(parts[1]) : "")
    }

    var payload: Payload { Payload("\(number):\(content)") }
}

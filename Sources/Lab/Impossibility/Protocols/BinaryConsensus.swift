import Automata
import Consensus
import Paxos

/// A process that agrees with others on one bit, whatever its protocol.
protocol BinaryConsensus: Participant, Hashable where Message: CustomStringConvertible {
    /// They are called 1, 2 and so on.
    var process: ProcessID { get }
    var decidedBit: Bool? { get }

    static func proposal(_ bit: Bool) -> Request
    /// What the process may be told when it has reported this: more than one thing where it tosses a coin.
    static func answers(to report: Report) -> [Request]
}

/// A message on its way; processes are named by index.
struct Envelope<Message: Hashable & Sendable>: Hashable, Sendable {
    let from: Int
    let to: Int
    let message: Message
}

extension BinaryConsensus {
    static func answers(to report: Report) -> [Request] { [] }

    /// Gives the process an input. Returns what it sends, and which answers it waits for, if for any.
    ///
    /// There is no time here, nothing is lost and nobody comes back, so that timers and what it keeps bear on nothing.
    mutating func take(_ input: Input) -> (sent: [Envelope<Message>], answers: [Request]) {
        var outputs: [Output] = []
        step(input, at: .zero, into: &outputs)
        var sent: [Envelope<Message>] = []
        var answers: [Request] = []
        for output in outputs {
            switch output {
            case .send(let message, let receiver):
                sent.append(Envelope(from: process.index, to: receiver.index, message: message))
            case .report(let report): answers += Self.answers(to: report)
            case .setTimer, .keep: break
            }
        }
        return (sent, answers)
    }

    mutating func take(_ envelope: Envelope<Message>) -> (sent: [Envelope<Message>], answers: [Request]) {
        take(.received(envelope.message, from: ProcessID(index: envelope.from)))
    }
}

extension ProcessID {
    init(index: Int) { self.init(UInt64(index) + 1) }
    var index: Int { Int(rawValue) - 1 }
}

extension Bool {
    var bit: String { self ? "1" : "0" }
}

extension BenOr: BinaryConsensus {
    var decidedBit: Bool? { decision }
    static func proposal(_ bit: Bool) -> Request { .propose(bit) }
    static func answers(to report: Report) -> [Request] {
        report == .needsCoin ? [.coin(false), .coin(true)] : []
    }
}

extension SynodProcess: BinaryConsensus {
    var decidedBit: Bool? { decision.map { $0 == Payload(true.bit) } }
    static func proposal(_ bit: Bool) -> Request { .propose(Payload(bit.bit)) }
}

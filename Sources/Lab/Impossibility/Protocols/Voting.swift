import Automata

/// Everybody tells everybody its input and decides, with so many inputs in hand, the lowest of them.
///
/// Waiting for all is safe and stops for ever with the first crash; waiting for all but one survives a crash and lets
/// processes that heard different inputs decide differently. That there is nothing in between is the theorem.
struct Voting: BinaryConsensus {
    typealias Message = Vote
    typealias Timer = Never
    typealias Report = Never
    typealias Input = ParticipantInput<Vote, Never, Request>
    typealias Output = ParticipantOutput<Vote, Never, Never, Never>

    struct Vote: Hashable, Sendable, CustomStringConvertible, WireForm {
        let bit: Bool
        var description: String { "vote(\(bit.bit))" }

        init(_ bit: Bool) { self.bit = bit }
        func append(to form: inout ByteForm) { form.append(bit ? 1 : 0 as UInt8) }
        init(from reader: inout ByteFormReader) throws { bit = try reader.byte() == 1 }
    }

    enum Request: Hashable, Sendable { case propose(Bool) }

    static let protocolVersion: UInt64 = 1

    let process: ProcessID
    /// How many inputs a process waits for, its own among them.
    private let quorum: Int
    /// By process; nil where nothing was heard.
    private var heard: [Bool?]
    private(set) var decidedBit: Bool?

    init(_ process: ProcessID, processes: Int, quorum: Int) {
        self.process = process
        self.quorum = quorum
        heard = [Bool?](repeating: nil, count: processes)
    }

    static func proposal(_ bit: Bool) -> Request { .propose(bit) }

    mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        switch input {
        case .start: break
        case .requested(.propose(let bit)):
            hear(bit, from: process)
            for index in heard.indices where index != process.index {
                outputs.append(.send(Vote(bit), to: ProcessID(index: index)))
            }
        case .received(let vote, let sender): hear(vote.bit, from: sender)
        }
    }

    private mutating func hear(_ bit: Bool, from sender: ProcessID) {
        heard[sender.index] = bit
        let known = heard.compactMap { $0 }
        if decidedBit == nil, known.count >= quorum { decidedBit = !known.contains(false) }
    }
}

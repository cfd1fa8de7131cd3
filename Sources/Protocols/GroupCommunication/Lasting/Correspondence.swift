import Automata

/// A payload from one member to one other.
package struct Letter: Hashable, Sendable {
    package enum Kind: UInt8, Sendable {
        case message, call, answer
        /// The application has let go of a call without an answer.
        case refusal
    }

    package var kind: Kind
    /// The sender's number for it; of an answer or a refusal, that of the call.
    package var ticket: UInt64
    package var payload: Payload

    package init(_ kind: Kind, ticket: UInt64, _ payload: Payload) {
        (self.kind, self.ticket, self.payload) = (kind, ticket, payload)
    }
}

/// Letters between this member and each other one: once and in order, for as long as both are in the view.
struct Correspondence: Hashable, Sendable {
    typealias Output = LastingMember.Output

    /// Ticks without an acknowledgement before letters go out again, and one more for so many bytes that are
    /// on their way.
    private static let patience = (ticks: 2, bytesPerTick: 1 << 20)

    private struct Partner: Hashable, Sendable {
        let process: ProcessID
        var unacknowledged = FIFO<Letter>()
        var bytes = 0
        var acknowledged: UInt64 = 0
        var received: UInt64 = 0
        var idleTicks = 0
    }

    private var partners: [Partner] = []

    /// Bytes of letters that are on their way.
    var bytes: Int { partners.reduce(0) { $0 + $1.bytes } }

    private mutating func place(of process: ProcessID) -> Int {
        if let place = partners.firstIndex(where: { $0.process == process }) { return place }
        partners.append(Partner(process: process))
        return partners.count - 1
    }

    mutating func post(_ letter: Letter, to receiver: ProcessID, _ outputs: inout [Output]) {
        let place = place(of: receiver)
        partners[place].unacknowledged.append(letter)
        partners[place].bytes += letter.payload.count
        let number = partners[place].acknowledged + UInt64(partners[place].unacknowledged.count)
        outputs.append(.send(.letter(number, letter), to: receiver))
    }

    mutating func onLetter(
        _ number: UInt64, _ letter: Letter, from sender: ProcessID, _ outputs: inout [Output]
    ) {
        let place = place(of: sender)
        if number == partners[place].received + 1 {
            partners[place].received = number
            outputs.append(.report(.received(letter, from: sender)))
        }
        outputs.append(.send(.arrived(partners[place].received), to: sender))
    }

    mutating func onArrived(_ number: UInt64, at receiver: ProcessID, _ outputs: inout [Output]) {
        guard let place = partners.firstIndex(where: { $0.process == receiver }) else { return }
        while partners[place].acknowledged < number, let letter = partners[place].unacknowledged.popFirst() {
            partners[place].acknowledged += 1
            partners[place].bytes -= letter.payload.count
            partners[place].idleTicks = 0
            if letter.kind == .message { outputs.append(.report(.arrived(ticket: letter.ticket))) }
        }
    }

    mutating func onTick(_ outputs: inout [Output]) {
        for (place, partner) in partners.enumerated() where !partner.unacknowledged.isEmpty {
            partners[place].idleTicks += 1
            guard partner.idleTicks >= Self.patience.ticks + partner.bytes / Self.patience.bytesPerTick else {
                continue
            }
            partners[place].idleTicks = 0
            for offset in 0..<partner.unacknowledged.count {
                let number = partner.acknowledged + UInt64(offset) + 1
                outputs.append(.send(.letter(number, partner.unacknowledged[offset]), to: partner.process))
            }
        }
    }

    mutating func keepOnly(_ members: [ProcessID]) { partners.removeAll { !members.contains($0.process) } }
}

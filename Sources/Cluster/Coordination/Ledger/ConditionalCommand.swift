import Automata

/// A command in the log, together with its preconditions. The ledger refuses it unless all of them hold at its slot.
///
/// The member that checks a request may be behind, and other commands may overtake the request. With preconditions, the
/// result of its check is nevertheless the one that it would have had at the command's slot.
///
///     preconditions (length, bytes) │ space │ version │ payload
struct ConditionalCommand {
    static let version: UInt8 = 8

    private let preconditions: UnsafeRawBufferPointer
    let space: SpaceID
    let version: UInt8
    let payload: UnsafeRawBufferPointer

    /// Nil for any other command. The result points into `bytes`. Throws `CommandDecodingError`.
    init?(_ bytes: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID) throws {
        guard space == .ledger, version == Self.version else { return nil }
        var decoder = CommandDecoder(bytes)
        preconditions = try decoder.borrowedString()
        self.space = SpaceID(rawValue: try decoder.byte())
        self.version = try decoder.byte()
        payload = decoder.rest()
    }

    /// Nil if all preconditions hold.
    func refusal(in turn: Turn, of families: [any Space.Type]) throws -> LedgerRefusal? {
        var decoder = CommandDecoder(preconditions)
        while decoder.remaining > 0 {
            guard try decoder.flags(below: 2) == 0 else {
                if try !responseFits(in: turn, of: families) { return .responseTooLarge }
                continue
            }
            let key: UnsafeRawBufferPointer = try decoder.borrowedString()
            guard !key.isEmpty else { throw CommandDecodingError.malformed }
            try turn.allowance?.spend()
            let digest: UInt64 = Precondition.Row.digest(
                of: try turn.transaction.value(of: key, in: .family), significantBytes: try decoder.byte())
            guard try decoder.number() == digest else { return .preconditionFailed }
        }
        return nil
    }

    private func responseFits(in turn: Turn, of families: [any Space.Type]) throws -> Bool {
        try ActingCommand.open(payload, version: version, of: space) { payload, version, space, _ in
            try families.first { $0.id == space }?.responseFits(payload, version: version, in: turn) ?? true
        }
    }
}

extension Command {
    /// Release 0.5 does not understand the result, unless there are no preconditions.
    package func requiring(_ preconditions: [Precondition]) -> Command {
        guard !preconditions.isEmpty else { return self }
        var list = CommandEncoder(capacity: 56 * preconditions.count)
        for precondition: Precondition in preconditions {
            switch precondition {
            case .row(let row):
                list.write(UInt8(0))
                list.write(row.key)
                list.write(row.significantBytes)
                list.write(row.digest)
            case .responseFits: list.write(UInt8(1))
            }
        }
        var encoder = CommandEncoder(capacity: 8 + list.bytes.count + payload.count)
        encoder.write(list.bytes)
        encoder.write(space.rawValue)
        encoder.write(version)
        encoder.writeRest(payload)
        return Command(space: .ledger, version: ConditionalCommand.version, payload: encoder.bytes)
    }
}

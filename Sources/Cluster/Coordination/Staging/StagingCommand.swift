import Automata

/// The log entries that precede a large command, so that the members can execute it in the background first.
///
///     announce ─► every member prepares the command ─► ready, from each ─► skip ─► the command itself
///
/// Only `skip` changes the replicated state. A member that has missed the others, or has not prepared the command,
/// executes it like any other and gets the same result. See docs/internals/ledger.md.
package enum StagingCommand: SpaceCommand {
    /// The proposer is going to propose this log entry. An empty one withdraws the latest announcement.
    case announce([UInt8])
    /// The proposer has finished the attempt that began at this slot.
    case ready(attempt: UInt64)
    /// Raises the store's revision to just below the one that the command was prepared for.
    case skip(to: Int64)

    private enum Tag: UInt8 { case announce, ready, skip }

    package static var space: SpaceID { .ledger }
    package static var currentVersion: UInt8 { 6 }

    package var takesRoom: Bool { false }

    package init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard version == Self.currentVersion else { throw CommandDecodingError.unknownVersion(version) }
        var decoder = CommandDecoder(payload)
        switch Tag(rawValue: try decoder.byte()) {
        case .announce?: self = .announce(try decoder.string())
        case .ready?: self = .ready(attempt: try decoder.number())
        case .skip?: self = .skip(to: try decoder.signedNumber())
        case nil: throw CommandDecodingError.malformed
        }
        try decoder.end()
    }

    package func encoded() -> [UInt8] {
        var encoder = CommandEncoder(capacity: 16)
        switch self {
        case .announce(let entry):
            encoder.write(Tag.announce.rawValue)
            encoder.write(entry)
        case .ready(let attempt):
            encoder.write(Tag.ready.rawValue)
            encoder.write(attempt)
        case .skip(let revision):
            encoder.write(Tag.skip.rawValue)
            encoder.write(revision)
        }
        return encoder.bytes
    }
}

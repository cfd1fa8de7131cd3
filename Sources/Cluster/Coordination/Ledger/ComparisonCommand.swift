/// How members find out that one of them holds something else than the others. What they say of it goes through the log, so
/// that all look at the same place in it:
///
///     compare                     everybody takes a `StoreDigest` of what it holds behind this command
///     found(digest, at:, by:)     each says what it has found
///
/// Neither changes anything. A member that an independent majority outvotes gets the alarm `Alarm.Kind.divergent`;
/// see `StoreLineage`.
public enum ComparisonCommand: SpaceCommand {
    case compare
    /// At the slot of the command that asked for it, by this member.
    case found(StoreDigest, at: UInt64, by: UInt64)

    public static var space: SpaceID { .ledger }
    public static var currentVersion: UInt8 { 2 }

    public var takesRoom: Bool { false }

    private enum Tag: UInt8 {
        case compare = 1
        case found = 2
    }

    public init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard version == Self.currentVersion else { throw CommandDecodingError.unknownVersion(version) }
        var decoder = CommandDecoder(payload)
        switch Tag(rawValue: try decoder.byte()) {
        case .compare: self = .compare
        case .found:
            self = .found(
                StoreDigest(value: try decoder.number()), at: try decoder.number(), by: try decoder.number())
        case nil: throw CommandDecodingError.malformed
        }
        try decoder.end()
    }

    public func encoded() -> [UInt8] {
        var encoder = CommandEncoder(capacity: 32)
        switch self {
        case .compare: encoder.write(Tag.compare.rawValue)
        case .found(let digest, let slot, let member):
            encoder.write(Tag.found.rawValue)
            for number in [digest.value, slot, member] { encoder.write(number) }
        }
        return encoder.bytes
    }
}

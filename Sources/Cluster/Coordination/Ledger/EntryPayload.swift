import Automata

/// The form in which a command lies in the log: space (1 byte), command version (1 byte), payload. An
/// `OriginEnvelope` may precede it.
public enum EntryPayload {
    private static let headerBytes = 2

    public static func encode(_ command: Command) -> Payload {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(headerBytes + command.payload.count)
        bytes.append(command.space.rawValue)
        bytes.append(command.version)
        bytes.append(contentsOf: command.payload)
        return Payload(bytes)
    }

    /// Calls `body` with the command, without its preconditions. That is what classifies an entry; to execute one, use
    /// `withWholeCommand`. Throws `UnknownCommand` where there is no command.
    public static func withCommand<R>(
        in payload: Payload,
        _ body: (_ payload: UnsafeRawBufferPointer, _ version: UInt8, _ space: SpaceID) throws -> R
    ) throws -> R {
        try withWholeCommand(in: payload) { (bytes: UnsafeRawBufferPointer, version: UInt8, space: SpaceID) in
            guard let inner = try ConditionalCommand(bytes, version: version, of: space) else {
                return try body(bytes, version, space)
            }
            return try body(inner.payload, inner.version, inner.space)
        }
    }

    package static func hasPreconditions(_ payload: Payload) -> Bool {
        (try? withWholeCommand(in: payload) { $2 == .ledger && $1 == ConditionalCommand.version }) ?? false
    }

    /// Calls `body` with what the ledger takes. Throws `UnknownCommand` where there is no command.
    package static func withWholeCommand<R>(
        in payload: Payload,
        _ body: (_ payload: UnsafeRawBufferPointer, _ version: UInt8, _ space: SpaceID) throws -> R
    ) throws -> R {
        try payload.withUnsafeBytes { entry in
            let bytes = UnsafeRawBufferPointer(rebasing: entry[OriginEnvelope.open(entry).start...])
            guard bytes.count >= headerBytes else {
                throw UnknownCommand(space: SpaceID(rawValue: bytes.first ?? 0), version: 0)
            }
            return try body(
                UnsafeRawBufferPointer(rebasing: bytes[headerBytes...]), bytes[1], SpaceID(rawValue: bytes[0])
            )
        }
    }
}

import Automata

/// On whose behalf a command is carried out, as the member knows them to which they are connected.
public struct ActingUser: Hashable, Sendable {
    /// Names are texts in UTF-8; as they are compared and never read, they stay bytes.
    public var name: [UInt8]
    /// That of the rules by which they were recognised: what they ask for is refused where the rules
    /// are others by now.
    public var rulesRevision: Int64

    public init(name: [UInt8], rulesRevision: Int64) {
        self.name = name
        self.rulesRevision = rulesRevision
    }
}

/// A command that a user asks for: the ledger has it carried out by its family if the family that judges allows that.
public struct ActingCommand {
    // In the log it stands among the commands of the space that judged first, so that every program that understands these
    // understands it.
    static let space = SpaceID(rawValue: 3)
    static let version: UInt8 = 1
    static let tag: UInt8 = 12

    private let user: ActingUser
    private let command: Command

    public init(_ command: Command, by user: ActingUser) {
        self.user = user
        self.command = command
    }

    /// As it goes into the log.
    public var encoded: Command {
        var encoder = CommandEncoder(capacity: 24 + user.name.count + command.payload.count)
        encoder.write(Self.tag)
        encoder.write(user.name)
        encoder.write(user.rulesRevision)
        encoder.write(command.space.rawValue)
        encoder.write(command.version)
        encoder.writeRest(command.payload)
        return Command(space: Self.space, version: Self.version, payload: encoder.bytes)
    }

    /// Calls `body` with a command of the log as its family has it, and with the user who asks for it, where one does.
    /// Throws `CommandDecodingError` and what `body` throws.
    static func open<R>(
        _ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID,
        _ body: (UnsafeRawBufferPointer, _ version: UInt8, _ space: SpaceID, _ user: ActingUser?) throws -> R
    ) throws -> R {
        guard space == Self.space, version == Self.version, payload.first == tag else {
            return try body(payload, version, space, nil)
        }
        var decoder = CommandDecoder(payload)
        _ = try decoder.byte()
        let user = ActingUser(name: try decoder.string(), rulesRevision: try decoder.signedNumber())
        let space = SpaceID(rawValue: try decoder.byte())
        let version = try decoder.byte()
        return try body(decoder.rest(), version, space, user)
    }
}

/// What a checkpoint says of itself before its rows.
///
///     magic (8 bytes), format, slot, revision, configuration
///     tables   how many, then of each its number in the rows and its name
///     spaces   how many, then of each its id, and the versions of its commands and of its tables
///
/// Numbers are base-128 varints, byte strings stand after their length. A reader refuses what it does not know: another
/// format (which covers the ledger's own tables as well), a table, a space, or a version of a space above its own.
public struct CheckpointHead: Hashable, Sendable {
    public struct Table: Hashable, Sendable {
        public var number: UInt8
        public var name: String

        public init(number: UInt8, name: String) {
            self.number = number
            self.name = name
        }
    }

    /// Which of a family's commands may have been applied, and how its tables are laid out.
    public struct SpaceVersions: Hashable, Sendable {
        public var space: SpaceID
        public var commands: UInt8
        public var tables: UInt8

        public init(space: SpaceID, commands: UInt8, tables: UInt8) {
            self.space = space
            self.commands = commands
            self.tables = tables
        }
    }

    public static let currentFormat: UInt64 = 1
    static let magic = Array("SYNODCKP".utf8)

    /// The last slot whose command is in the rows.
    public var slot: UInt64
    /// In force after it, as the host encodes it.
    public var configuration: [UInt8]
    /// Of the last change.
    public var revision: Int64
    public var tables: [Table]
    public var spaces: [SpaceVersions]

    /// Of what `reader` sees. A table or a family that holds nothing is not named, so that a program without it takes
    /// the checkpoint as well.
    ///
    /// - Parameter receiver: the commands that a member understands for which it is meant. No later ones have been
    ///   applied, as nobody proposes what some member does not understand.
    public init(
        of reader: any OrderedReader, families: [any Space.Type] = Ledger.families,
        receiver: CommandVersions? = nil
    ) throws {
        let applied = try AppliedState(from: reader)
        slot = applied.slot
        configuration = applied.configuration
        revision = try LedgerReader(reader).revision()
        tables = try Self.knownTables(holdingIn: reader)
        spaces = try families.filter { family in
            try family.id == .unmarked || FamilyTable.holdsAny(of: family.id, in: reader)
        }.map { family in
            var versions = family.versions
            if let known = receiver?.latest(of: family.id) {
                versions.commands = min(versions.commands, known)
            }
            return versions
        }
    }

    private static func knownTables(holdingIn reader: any OrderedReader) throws -> [Table] {
        try StoreTable.allCases.filter { try reader.cursor(in: $0).seekToFirst() }.map { $0.listed }
    }

    public func encoded() -> [UInt8] {
        var encoder = CommandEncoder(capacity: 128 + configuration.count)
        encoder.write(Self.currentFormat)
        encoder.write(slot)
        encoder.write(revision)
        encoder.write(configuration)
        encoder.write(tables) { encoder, table in
            encoder.write(table.number)
            encoder.write(table.name)
        }
        encoder.write(spaces) { encoder, versions in
            encoder.write(versions.space.rawValue)
            encoder.write(versions.commands)
            encoder.write(versions.tables)
        }
        return Self.magic + encoder.bytes
    }

    /// Throws `CheckpointError`.
    public init(decoding bytes: UnsafeRawBufferPointer) throws {
        guard bytes.starts(with: Self.magic) else { throw Self.unreadable }
        var decoder = CommandDecoder(UnsafeRawBufferPointer(rebasing: bytes[Self.magic.count...]))
        do {
            let format = try decoder.number()
            guard format == Self.currentFormat else {
                throw CheckpointError(
                    .unknown,
                    "a checkpoint of format \(format), but this version of synod reads format \(Self.currentFormat): "
                        + Self.advice)
            }
            slot = try decoder.number()
            revision = try decoder.signedNumber()
            configuration = try decoder.string()
            tables = try decoder.elements { Table(number: try $0.byte(), name: try $0.text()) }
            spaces = try decoder.elements {
                SpaceVersions(
                    space: SpaceID(rawValue: try $0.byte()), commands: try $0.byte(), tables: try $0.byte())
            }
            try decoder.end()
        } catch is CommandDecodingError {
            throw Self.unreadable
        }
    }

    private static let advice = "use the version of synod that wrote it, or a later one"
    private static var unreadable: CheckpointError {
        CheckpointError(.damaged, "a checkpoint with an unreadable header")
    }

    // MARK: What this program knows

    /// The table behind each number in the rows, and its place in the order of the tables.
    func knownTables() throws -> [(number: UInt8, table: StoreTable)] {
        try tables.map { listed in
            guard let table = StoreTable.allCases.first(where: { $0.name == listed.name }) else {
                throw CheckpointError(
                    .unknown,
                    "a checkpoint with the table \"\(listed.name)\", which this version of synod does not support: \(Self.advice)"
                )
            }
            guard tables.count(where: { $0.number == listed.number || $0.name == listed.name }) == 1 else {
                throw Self.unreadable
            }
            return (listed.number, table)
        }
    }

    func judgeSpaces(_ families: [any Space.Type]) throws {
        for versions in spaces {
            guard let known = families.first(where: { $0.id == versions.space })?.versions else {
                throw CheckpointError(
                    .unknown,
                    "a checkpoint with the state machine \(versions.space.rawValue), which this version of synod does not support: "
                        + Self.advice)
            }
            guard versions.commands <= known.commands, versions.tables <= known.tables else {
                throw CheckpointError(
                    .unknown,
                    """
                    a checkpoint with command version \(versions.commands) and table version \
                    \(versions.tables) of state machine \(versions.space.rawValue), but this version of \
                    synod supports only up to \(known.commands) and \(known.tables): \(Self.advice)
                    """)
            }
        }
    }
}

extension Space {
    fileprivate static var versions: CheckpointHead.SpaceVersions {
        .init(space: id, commands: Command.currentVersion, tables: tablesVersion)
    }
}

extension StoreTable {
    fileprivate var listed: CheckpointHead.Table { .init(number: rawValue, name: name) }

    /// By which a checkpoint names it; never changed, whatever becomes of the number.
    var name: String {
        switch self {
        case .meta: "meta"
        case .index: "index"
        case .history: "history"
        case .lease: "lease"
        case .attachment: "attachment"
        case .family: "family"
        }
    }
}

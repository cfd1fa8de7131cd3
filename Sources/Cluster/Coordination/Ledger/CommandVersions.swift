/// Up to which version a program understands the commands of each family. Members tell it to each other, so that none
/// proposes what another would stop at (see `UnknownCommand`).
public struct CommandVersions: Hashable, Sendable {
    private struct Entry: Hashable, Sendable {
        var space: SpaceID
        var latest: UInt8
    }

    /// In ascending order of the spaces.
    private var entries: [Entry]

    /// Of this program.
    public init(of families: [any Space.Type] = Ledger.families) {
        let ledger = Entry(space: .ledger, latest: ConditionalCommand.version)
        entries = ([ledger] + families.map { Entry(space: $0.id, latest: $0.latestCommandVersion) })
            .sorted { $0.space.rawValue < $1.space.rawValue }
    }

    /// Those of release 0.5. Every member understands them, because the handshake refuses older releases.
    /// The numbers are those of its handshake: each is the latest version of the space whose ID is its position.
    public static let base = CommandVersions(
        zip(UInt8(0)..., [6, 1, 2, 1, 3, 1]).map { Entry(space: SpaceID(rawValue: $0), latest: $1) })

    private init(_ entries: [Entry]) { self.entries = entries }

    /// Nil where it does not know the space.
    public func latest(of space: SpaceID) -> UInt8? { entries.first { $0.space == space }?.latest }

    public func understands(version: UInt8, of space: SpaceID) -> Bool {
        latest(of: space).map { version <= $0 } ?? false
    }

    /// Whether these versions include all of the other ones.
    package func includes(_ other: CommandVersions) -> Bool {
        other.entries.allSatisfy { understands(version: $0.latest, of: $0.space) }
    }

    // MARK: On the wire: how many, then of each the space's id and its latest version, a byte each

    public var encoded: [UInt8] {
        [UInt8(entries.count)] + entries.flatMap { [$0.space.rawValue, $0.latest] }
    }

    /// Throws `CommandDecodingError`.
    public init(decoding bytes: UnsafeRawBufferPointer) throws {
        var decoder = CommandDecoder(bytes)
        var entries: [Entry] = []
        for _ in 0..<(try decoder.byte()) {
            entries.append(Entry(space: SpaceID(rawValue: try decoder.byte()), latest: try decoder.byte()))
        }
        try decoder.end()
        self.entries = entries
    }
}

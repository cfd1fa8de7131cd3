import Automata

/// What the table `nodes` holds of a node:
///
///     flags (1 byte) · create and last revision · create and last time · versions of data and access
///     · owner or span, where there is one · access, unless anybody may do anything · data
///
/// Numbers are base-128 varints; of the later revision and time only the difference stands there.
struct NodeRecord: Hashable, Sendable {
    var kind = NodeKind.persistent
    var owner: SessionID?
    var createRevision: Int64 = 0
    var modRevision: Int64 = 0
    var createTime: Int64 = 0
    var modTime: Int64 = 0
    var version: Int64 = 0
    var accessVersion: Int64 = 0
    var access = AccessEntry.open
    /// Whether the node ever had a child: its `ChildTally` is to be looked up.
    var hasTally = false
    /// Nil where the node was given none, which is not the same as no bytes.
    var data: [UInt8]? = []

    private struct Flags: OptionSet {
        let rawValue: UInt8
        static let hasTally = Flags(rawValue: 1)
        static let hasData = Flags(rawValue: 2)
        static let isOpen = Flags(rawValue: 4)
        // The kind stands in the upper four bits.
        static let ephemeral = Flags(rawValue: 1 << 4)
        static let container = Flags(rawValue: 2 << 4)
        static let timed = Flags(rawValue: 3 << 4)
    }

    init() {}

    /// Whether a stored record lets anybody do anything, which its first byte tells.
    static func hasOpenACL(_ bytes: UnsafeRawBufferPointer) -> Bool {
        Flags(rawValue: bytes.first ?? 0).contains(.isOpen)
    }

    var encoded: [UInt8] {
        var flags: Flags
        switch kind {
        case .persistent: flags = []
        case .ephemeral: flags = .ephemeral
        case .container: flags = .container
        case .timed: flags = .timed
        }
        if hasTally { flags.insert(.hasTally) }
        if data != nil { flags.insert(.hasData) }
        let isOpen = access == AccessEntry.open
        if isOpen { flags.insert(.isOpen) }
        var encoder = CommandEncoder(capacity: 64 + (data?.count ?? 0))
        encoder.write(flags.rawValue)
        encoder.write(createRevision)
        encoder.write(modRevision - createRevision)
        encoder.write(createTime)
        encoder.write(modTime - createTime)
        encoder.write(version)
        encoder.write(accessVersion)
        if let owner { encoder.write(owner.rawValue) }
        if case .timed(let span) = kind { encoder.write(span) }
        if !isOpen { encoder.write(access) }
        if let data { encoder.writeRest(data) }
        return encoder.bytes
    }

    /// `withData`: else `data` is left empty. Returns how many bytes it has.
    @discardableResult
    mutating func decode(_ bytes: UnsafeRawBufferPointer, withData: Bool) throws -> Int {
        try StoreError.reading("a node") {
            var reader = TreeRowReader(bytes)
            let flags = Flags(rawValue: try reader.byte())
            createRevision = try reader.reckoned()
            modRevision = createRevision + (try reader.reckoned())
            createTime = try reader.reckoned()
            modTime = createTime + (try reader.reckoned())
            version = try reader.reckoned()
            accessVersion = try reader.reckoned()
            switch flags.rawValue >> 4 {
            case 0: kind = .persistent
            case 1:
                kind = .ephemeral
                owner = SessionID(try reader.signedNumber())
            case 2: kind = .container
            case 3: kind = .timed(try reader.reckoned())
            default: throw CommandDecodingError.malformed
            }
            access = flags.contains(.isOpen) ? AccessEntry.open : try reader.access()
            hasTally = flags.contains(.hasTally)
            let rest = reader.rest()
            data = flags.contains(.hasData) ? withData ? [UInt8](rest) : [] : nil
            return rest.count
        }
    }
}

/// Who the children of a node are, as its `Stat` counts them.
struct ChildTally: Hashable, Sendable {
    /// That were ever made.
    var created: Int64 = 0
    /// That there are.
    var count: Int64 = 0
    /// Of the last change of who they are; 0 before the first.
    var revision: Int64 = 0

    init() {}

    init(decoding bytes: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("what is known of children") {
            var tally = ChildTally()
            var reader = TreeRowReader(bytes)
            tally.created = try reader.reckoned()
            tally.count = try reader.reckoned()
            tally.revision = try reader.reckoned()
            try reader.end()
            return tally
        }
    }

    var encoded: [UInt8] {
        var encoder = CommandEncoder(capacity: 12)
        encoder.write(created)
        encoder.write(count)
        encoder.write(revision)
        return encoder.bytes
    }
}

extension NodeStat {
    init(_ record: NodeRecord, dataCount: Int, _ tally: ChildTally) {
        createRevision = record.createRevision
        modRevision = record.modRevision
        childRevision = max(record.createRevision, tally.revision)
        createTime = record.createTime
        modTime = record.modTime
        version = record.version
        accessVersion = record.accessVersion
        childVersion = 2 * tally.created - tally.count
        owner = record.owner
        self.dataCount = dataCount
        childCount = tally.count
    }
}

/// A state machine whose keys `synod admin undo` can restore.
package protocol UndoableSpace: Space {
    static func addSteps(to plan: inout UndoPlan, in view: any OrderedReader) throws
}

/// What a step of an `UndoPlan` writes. Each state machine has its own type.
package protocol UndoWrite: Sendable {}

/// The writes that take the keys below a prefix of one API back to an earlier revision.
///
/// Every write is an ordinary command with a condition on what the plan saw, so watchers see it, members of older releases
/// apply it, and a key that changes meanwhile is left alone. Nothing that belongs to a lease, a session or a lock is touched.
package struct UndoPlan: Sendable {
    package struct Request: Sendable {
        /// For Chubby, a path within the cell.
        package let prefix: [UInt8]
        package let revision: Int64
        /// Keys that changed after this revision are skipped, because the operator has not seen them in the preview.
        package var previewedRevision: Int64 = .max
        /// Leaves all keys that exist as they are.
        package var restoresOnlyDeleted: Bool = false
        package var maxBytes: Int = 512 << 20

        package init(prefix: [UInt8], revision: Int64) { (self.prefix, self.revision) = (prefix, revision) }
    }

    package enum Action: String, CaseIterable, Sendable { case create, update, delete }

    package struct Step: Sendable {
        package let key: [UInt8]
        package let action: Action
        package let write: any UndoWrite
        package let bytes: Int
    }

    package enum SkipReason: String, Sendable {
        case lease = "it is or was attached to a lease"
        case ephemeral = "it is or was ephemeral"
        case lock = "it is or was held as a lock"
        case managed = "the server manages it"
        case valueNotKept = "the change history has not kept its value"
        case changedMeanwhile = "it has changed since the preview"
    }

    package enum Failure: Error, Hashable, Sendable {
        case futureRevision(current: Int64)
        /// The earliest revision to which this API can return.
        case historyStarts(at: Int64)
        case tooLarge
    }

    let request: Request
    /// In the order in which they must be applied.
    package internal(set) var steps: [Step] = []
    package private(set) var skipped: [(key: [UInt8], reason: SkipReason)] = []
    package internal(set) var warnings: [String] = []
    /// The size of the values that the steps overwrite or delete, where only the change journal would keep them.
    package internal(set) var replacedBytes: Int = 0
    private var bytes: Int = 0

    /// Throws `Failure`, and what the store throws. It reads in proportion to the data, so it must not run on an event loop.
    package init(_ request: Request, of space: SpaceID, in view: any OrderedReader) throws {
        self.request = request
        let current: Int64 = try LedgerReader(view).revision()
        guard request.revision <= current else { throw Failure.futureRevision(current: current) }
        try (Ledger.families.first { $0.id == space } as? any UndoableSpace.Type)?.addSteps(
            to: &self, in: view)
    }

    static func action(wasThere: Bool, isThere: Bool) -> Action {
        !wasThere ? .delete : isThere ? .update : .create
    }

    mutating func skip(_ key: [UInt8], _ reason: SkipReason) throws {
        try charge(key.count)
        skipped.append((key, reason))
    }

    mutating func add(_ action: Action, _ key: [UInt8], valueBytes: Int = 0, _ write: any UndoWrite) throws {
        try charge(2 * key.count + valueBytes)
        steps.append(Step(key: key, action: action, write: write, bytes: 2 * key.count + valueBytes))
    }

    private mutating func charge(_ count: Int) throws {
        bytes += count + 256
        guard bytes <= request.maxBytes else { throw Failure.tooLarge }
    }

    /// Skips the key and returns false if the request does not allow it to be written.
    mutating func mayWrite(_ key: [UInt8], lastChanged revision: Int64) throws -> Bool {
        if revision > request.previewedRevision { try skip(key, .changedMeanwhile) }
        return revision <= request.previewedRevision
    }
}

extension UndoPlan {
    /// A key that has changed since the requested revision, according to the change journal.
    struct ChangedKey {
        enum Before {
            case absent, notKept
            case value([UInt8])
        }

        let key: [UInt8]
        let before: Before
        var lastChanged: Int64
    }

    /// In ascending order of the keys.
    func changedKeys(
        of space: SpaceID, in view: any OrderedReader, matching: (UnsafeRawBufferPointer) -> Bool
    ) throws
        -> [ChangedKey]
    {
        let journal = JournalReader(view)
        let start: Int64 = try journal.coverage(downTo: request.revision).after
        guard start <= request.revision else { throw Failure.historyStarts(at: start) }
        var changes: [ChangedKey] = []
        var positions: SortedChunks<OrderedBytes, Int> = SortedChunks()
        try journal.visit(after: request.revision) { (entry: JournalEntry) in
            guard entry.space == space, matching(entry.key) else { return }
            let key = OrderedBytes(bytes: [UInt8](entry.key))
            if let known: Int = positions[key] {
                changes[known].lastChanged = entry.revision
                return
            }
            let before: ChangedKey.Before =
                switch entry.previous {
                case .absent: .absent
                case .notKept: .notKept
                case .value(let value): .value([UInt8](value))
                }
            positions[key] = changes.count
            changes.append(ChangedKey(key: key.bytes, before: before, lastChanged: entry.revision))
        }
        return changes.sorted { compareBytes($0.key, $1.key) < 0 }
    }

    /// Whether a path of a tree is below the prefix, or is a directory on the way to it.
    func concerns(path: some Collection<UInt8>) -> Bool {
        path.starts(with: request.prefix)
            || request.prefix.starts(with: path) && request.prefix[path.count] == UInt8(ascii: "/")
    }

    /// Drops the creation of each path that `isOptional` selects, unless something is created below it. Then it puts the
    /// deletions first, children before their parents.
    mutating func orderTreeSteps(droppingChildless isOptional: (Step) -> Bool) {
        var parents: SortedChunks<OrderedBytes, Bool> = SortedChunks()
        var writes: [Step] = []
        for step in steps.reversed() where step.action != .delete {
            if step.action == .create {
                guard !isOptional(step) || parents[OrderedBytes(bytes: step.key)] != nil else { continue }
                let end: Int = step.key.lastIndex(of: UInt8(ascii: "/")) ?? 0
                parents[OrderedBytes(bytes: Array(step.key[..<end]))] = true
            }
            writes.append(step)
        }
        steps = steps.reversed().filter { $0.action == .delete } + writes.reversed()
    }
}

private struct OrderedBytes: Hashable, Comparable, Sendable {
    let bytes: [UInt8]

    static func < (left: OrderedBytes, right: OrderedBytes) -> Bool {
        compareBytes(left.bytes, right.bytes) < 0
    }
}

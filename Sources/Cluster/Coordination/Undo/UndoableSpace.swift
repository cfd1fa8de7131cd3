/// A state machine whose keys an `UndoPlan` can restore.
protocol UndoableSpace: Space {
    static var undoPasses: [UndoPass] { get }
    static func earliestUndoRevision(in view: any OrderedReader) throws -> Int64
    static func changedKeys(for plan: UndoPlan, in pass: UndoPass) -> any ChangedKeySource
    static func undoDecision(_ context: UndoContext) throws -> UndoDecision
}

extension UndoableSpace {
    static func earliestUndoRevision(in view: any OrderedReader) throws -> Int64 {
        try JournalReader(view).coverage(of: [id]).after
    }
}

/// One walk over the changed keys.
enum UndoPass {
    /// For keys that do not depend on each other.
    case all
    /// Of a tree, children before their parents.
    case deletions
    /// Creations and updates of the selected paths of a tree, depth first.
    case writes(selecting: @Sendable (UnsafeRawBufferPointer) -> Bool)

    var makesOnlyDeletions: Bool { if case .deletions = self { true } else { false } }

    func makes(_ action: UndoPlan.Action) -> Bool {
        if case .all = self { true } else { makesOnlyDeletions == (action == .delete) }
    }
}

/// A key that has changed since the requested revision.
struct ChangedKey {
    enum Before {
        case absent, notKept
        case value(JournalReader.ValuePlace)
    }

    let key: [UInt8]
    /// According to the change journal.
    var before: Before = .notKept
    let firstChanged: Int64
    var lastChanged: Int64
    /// The highest number that annotates one of its changes.
    var annotation: UInt64 = 0
}

protocol ChangedKeySource {
    /// Empty at the end.
    mutating func nextPage() throws -> [ChangedKey]
}

/// What a state machine needs to decide about one key.
struct UndoContext {
    let plan: UndoPlan
    let change: ChangedKey
    /// If the key exists, its contents must stay as they are.
    let leavesExisting: Bool

    var request: UndoPlan.Request { plan.request }
    var view: any OrderedReader { plan.view }

    var isBeforeKnown: Bool { if case .notKept = change.before { false } else { true } }

    /// The row that the change journal has kept for the requested revision.
    func savedRow() throws -> [UInt8]? {
        guard case .value(let place) = change.before else { return nil }
        return try JournalReader(view).value(at: place)
    }
}

enum UndoDecision {
    case nothing
    case skip(UndoPlan.SkipReason)
    case write([UndoPlan.Step])
}

extension UndoPlan.Action {
    init(wasThere: Bool, isThere: Bool) { self = !wasThere ? .delete : isThere ? .update : .create }
}

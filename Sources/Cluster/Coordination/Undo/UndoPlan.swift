/// What a step of an `UndoPlan` writes. Each state machine has its own type.
package protocol UndoWrite: Sendable {}

/// Somebody other than an administrator. Each state machine has a protocol that refines this one with its permissions.
package protocol UndoCaller: Sendable {}

/// The writes that take keys of one API back to an earlier revision, one at a time.
///
/// Every write is an ordinary command with a condition on what the plan saw, so watchers see it, members of older releases
/// apply it, and a key that changes meanwhile is left alone. Nothing that belongs to a lease, a session or a lock is touched.
///
/// The plan holds one page of keys and no more values than those of a node and its ancestors. It reads in proportion to the
/// data, so it must not run on an event loop. Its view must stay open, and one thread may use it at a time.
package final class UndoPlan {
    package struct Request: Sendable {
        /// For Chubby, a path within the cell.
        package let prefix: [UInt8]
        package let revision: Int64
        /// Selects only the key that equals `prefix`.
        package var isExactKey: Bool = false
        /// Selects only the keys that the revision after `revision` has changed, and skips those that have changed again.
        package var isSingleRevision: Bool = false
        /// Keys that changed after this revision are skipped, because the operator has not seen them in the preview.
        package var previewedRevision: Int64 = .max
        /// Leaves all keys that exist as they are.
        package var restoresOnlyDeleted: Bool = false
        /// Nil for an administrator. Keys that the caller may not read do not appear in the plan.
        package var caller: (any UndoCaller)?
        /// The memory for one page of keys.
        package var pageBytes: Int = 32 << 20

        package init(prefix: [UInt8], revision: Int64) { (self.prefix, self.revision) = (prefix, revision) }

        func matches(_ key: some Collection<UInt8>) -> Bool {
            key.starts(with: prefix) && (!isExactKey || key.count == prefix.count)
        }

        func permits<Caller>(_ check: (Caller) throws -> Bool) rethrows -> Bool {
            guard let caller else { return true }
            return try (caller as? Caller).map(check) ?? false
        }
    }

    package enum Action: String, CaseIterable, Sendable { case create, update, delete }

    package struct Step: Sendable {
        package let key: [UInt8]
        package let action: Action
        package let write: any UndoWrite
        package let bytes: Int
        /// The size of the value that it overwrites or deletes, where only the change journal would keep that.
        package var replacedBytes: Int = 0
        /// It is left out unless a node is created below it.
        var isOptional: Bool = false

        init(_ action: Action, _ key: [UInt8], valueBytes: Int, _ write: any UndoWrite) {
            (self.key, self.action, self.write, bytes) = (key, action, write, 2 * key.count + valueBytes)
        }
    }

    package enum SkipReason: String, Sendable {
        case lease = "it is or was attached to a lease"
        case ephemeral = "it is or was ephemeral"
        case lock = "it is or was held as a lock"
        case managed = "the server manages it"
        case permission = "you may not write it"
        case valueNotKept = "the change history has not kept its value"
        case changedAgain = "a later revision has changed it again"
        case changedMeanwhile = "it has changed since the preview"
    }

    package enum Item: Sendable {
        case step(Step)
        case skipped(key: [UInt8], SkipReason)
    }

    package enum Failure: Error, Hashable, Sendable {
        case futureRevision(current: Int64)
        /// The earliest revision to which this API can return.
        case historyStarts(at: Int64)
    }

    let request: Request
    let view: any OrderedReader
    /// They are complete when the plan has ended.
    package private(set) var warnings: [String] = []
    private let space: any UndoableSpace.Type
    private var passes: ArraySlice<UndoPass>
    private var source: (any ChangedKeySource)?
    private var page: ArraySlice<ChangedKey> = []
    private var ready: ArraySlice<Item> = []
    /// The optional steps of the current key's ancestors.
    private var ancestors: [Step] = []

    /// Throws `Failure`, and what the store throws.
    package init(_ request: Request, of space: SpaceID, in view: any OrderedReader) throws {
        guard let family = Ledger.families.first(where: { $0.id == space }) as? any UndoableSpace.Type else {
            preconditionFailure("the state machine \(space.rawValue) has no undo")
        }
        (self.request, self.view, self.space, passes) = (request, view, family, family.undoPasses[...])
        let current: Int64 = try LedgerReader(view).revision()
        guard request.revision <= current else { throw Failure.futureRevision(current: current) }
        let start: Int64 = try family.earliestUndoRevision(in: view)
        guard start <= request.revision else { throw Failure.historyStarts(at: start) }
    }

    /// Returns the steps in the order in which they must be applied, and nil after the last.
    package func next() throws -> Item? {
        while ready.isEmpty {
            guard let pass: UndoPass = passes.first else { return nil }
            if let change: ChangedKey = page.popFirst() {
                try plan(change, in: pass)
                continue
            }
            page = []
            var keys: any ChangedKeySource = source ?? space.changedKeys(for: self, in: pass)
            page = try pass.makesOnlyDeletions && request.restoresOnlyDeleted ? [] : keys.nextPage()[...]
            source = page.isEmpty ? nil : keys
            if page.isEmpty { (passes, ancestors) = (passes.dropFirst(), []) }
        }
        return ready.popFirst()
    }

    func warn(_ text: String) { if warnings.count < 5, !warnings.contains(text) { warnings.append(text) } }

    /// A node that the request does not select comes back only as the ancestor of one that it does.
    private func plan(_ change: ChangedKey, in pass: UndoPass) throws {
        let isSelected: Bool =
            request.matches(change.key)
            && (!request.isSingleRevision || change.firstChanged == request.revision + 1)
        guard isSelected || !pass.makesOnlyDeletions else { return }
        while let last: Step = ancestors.last, !change.key.starts(with: last.key + [UInt8(ascii: "/")]) {
            ancestors.removeLast()
        }
        let context = UndoContext(
            plan: self, change: change, leavesExisting: !isSelected || request.restoresOnlyDeleted)
        var reason: SkipReason?
        switch try space.undoDecision(context) {
        case .nothing: return
        case .skip(let cause): reason = cause
        case .write(let steps):
            if change.lastChanged > request.previewedRevision { reason = .changedMeanwhile }
            if isSelected, request.isSingleRevision, change.lastChanged > change.firstChanged {
                reason = .changedAgain
            }
            guard reason == nil else { break }
            for step in steps where pass.makes(step.action) {
                add(step, isOptional: step.isOptional || !isSelected)
            }
        }
        if let reason, isSelected, !pass.makesOnlyDeletions {
            ready.append(.skipped(key: change.key, reason))
        }
    }

    private func add(_ step: Step, isOptional: Bool) {
        guard !isOptional else { return ancestors.append(step) }
        if step.action == .create { ready += exchange(&ancestors, with: []).map(Item.step) }
        ready.append(.step(step))
    }
}

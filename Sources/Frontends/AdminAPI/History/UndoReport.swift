import Coordination
import TextForms

/// What an undo would do, or has done, to one API. It counts every key and lists the first few.
struct UndoReport: Sendable {
    private let api: DataAPI
    private let limit: Int
    private let isBounded: Bool
    /// What precedes the keys of the plan in their full names.
    private let root: [UInt8]
    private var warnings: [String] = []
    private var counts: [UndoPlan.Action: Int] = [:]
    private var changes: [AdminUndo.Change] = []
    private var skipped: [AdminUndo.Skipped] = []
    private var skippedCount: Int = 0
    private var valuesNotKept: Int = 0

    init(_ request: UndoRequest, in view: any OrderedReader) throws {
        (api, limit, isBounded) = (request.api, request.limit, request.isBounded)
        root = try api.root(in: view).dropLast()
    }

    var written: Int { counts.values.reduce(0, +) }

    mutating func count(_ step: UndoPlan.Step) {
        counts[step.action, default: 0] += 1
        if changes.count < limit {
            changes.append(.init(action: step.action.rawValue, key: JSONValue.text(ofKey: root + step.key)))
        }
    }

    mutating func warn(_ text: String) { if !warnings.contains(text) { warnings.append(text) } }

    mutating func skip(_ key: [UInt8], because reason: UndoPlan.SkipReason) {
        if reason == .valueNotKept { valuesNotKept += 1 }
        let isLater: Bool = isBounded && reason == .changedMeanwhile
        skip(key, because: isLater ? "it has changed after the period" : reason.rawValue)
    }

    mutating func skip(_ key: [UInt8], because reason: String) {
        skippedCount += 1
        if skipped.count < limit {
            skipped.append(.init(key: JSONValue.text(ofKey: root + key), reason: reason))
        }
    }

    var message: AdminUndo {
        AdminUndo(
            api: api.rawValue, create: counts[.create] ?? 0, update: counts[.update] ?? 0,
            delete: counts[.delete] ?? 0,
            skip: skippedCount, changes: changes, skipped: skipped, warnings: warnings,
            valuesNotKept: valuesNotKept)
    }
}

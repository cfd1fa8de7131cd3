@testable import Coordination

/// All items of an `UndoPlan`.
struct PlannedUndo {
    var steps: [UndoPlan.Step] = []
    var skipped: [(key: [UInt8], reason: UndoPlan.SkipReason)] = []

    init(_ request: UndoPlan.Request, of space: SpaceID, in view: any OrderedReader) throws {
        let plan = try UndoPlan(request, of: space, in: view)
        while let item = try plan.next() {
            switch item {
            case .step(let step): steps.append(step)
            case .skipped(let key, let reason): skipped.append((key, reason))
            }
        }
    }
}

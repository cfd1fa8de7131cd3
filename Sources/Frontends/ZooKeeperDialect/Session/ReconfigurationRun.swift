import Coordination

/// A plan that is carried out, one step after the other. What it has reached when it cannot go on stays: who asks for the
/// same again goes on from there.
struct ReconfigurationRun {
    enum Action: Hashable {
        case ask(ReconfigurationPlan.Step)
        /// Ask the same again, a little later.
        case askLater
        case finish
        case refuse(ZooKeeperError)
        /// Nobody knows what has become of the step, and the client learns that by the end of its connection.
        case giveUp
    }

    private var steps: ArraySlice<ReconfigurationPlan.Step>
    /// On any clock, in milliseconds.
    private let deadline: Int64
    /// Of the members that the rest of the plan begins with.
    private(set) var epoch: UInt64

    init(_ plan: ReconfigurationPlan, from epoch: UInt64, until deadline: Int64) {
        steps = plan.steps[...]
        self.epoch = epoch
        self.deadline = deadline
    }

    /// Somebody else has changed who the members are.
    mutating func begin(_ plan: ReconfigurationPlan, from epoch: UInt64) {
        steps = plan.steps[...]
        self.epoch = epoch
    }

    /// Nothing is to be done for the step.
    mutating func skip() -> Action {
        steps.removeFirst()
        return next
    }

    /// The step that is to be asked for, now or again.
    var next: Action { steps.first.map { .ask($0) } ?? .finish }

    mutating func onAnswer(_ error: ServiceError?, at now: Int64) -> Action {
        guard let error else {
            switch steps.first {
            case .change, .discard: epoch += 1
            case .publish, .configure, nil: break
            }
            return skip()
        }
        switch error {
        // The leader has not entered the last configuration yet, or somebody else changes it.
        case .changeInProgress: return now < deadline ? .askLater : .refuse(.reconfigurationInProgress)
        // A new member has not caught up, or those who stay are no quorum.
        case .unsuitableChange: return now < deadline ? .askLater : .refuse(.newConfigurationWithoutQuorum)
        case .tooManyRequests: return now < deadline ? .askLater : .giveUp
        default: return .giveUp
        }
    }
}

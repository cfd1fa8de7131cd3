import Automata
import Multicast

/// How much of the log a member's application has been given.
struct AppliedLog: Hashable, Sendable {
    var position = LogPosition()
    var view = View(number: 0, members: [])
    var table = DeliveryTable()
    /// Whether the stored snapshot comes next.
    var mustLoad = true
    var bytesSinceSnapshot: Int = 0
    /// The snapshot for which the application has been asked, without its state.
    var question: LogSnapshot?
    var questions: UInt64 = 0
    /// Ticks until an application that has declined is asked again.
    var pause: Int = 0
}

extension DurableLog {
    private static let pauseAfterDeclining: Int = 16

    /// Delivers the committed entries.
    mutating func apply(_ outputs: inout [Output]) {
        guard round?.isFollowing == true, let committed = round?.committed, let snapshot = stored.snapshot,
            snapshot.position.index <= committed
        else { return }
        if application.mustLoad { load(snapshot, &outputs) }
        while application.position.index < min(committed, stored.last.index) {
            let entry: LogEntry = stored[application.position.index + 1]
            application.position = LogPosition(epoch: entry.epoch, index: application.position.index + 1)
            application.bytesSinceSnapshot += entry.bytes
            switch entry.content {
            case .view(let members):
                install(View(number: application.view.number + 1, members: members), &outputs)
            case .multicast(let packed, let sender):
                guard let parcel = Parcel(packed) else { continue }
                application.table.note(parcel.last, of: parcel.life, in: application.view.number)
                let first = MulticastID(sender: sender, number: parcel.firstInView)
                outputs.append(.event(.delivered(first, parcel.payloads)))
            }
        }
        outbox.drop(through: application.table.last(of: life))
        if application.bytesSinceSnapshot >= max(limits.compactionBytes, snapshot.state.count) {
            askForState(at: application.position, &outputs)
        }
    }

    private mutating func load(_ snapshot: LogSnapshot, _ outputs: inout [Output]) {
        let generation: UInt64 = application.position.epoch / EpochPlan.epochsPerGeneration
        if application.position.index > 0, generation != stored.promise.epoch / EpochPlan.epochsPerGeneration
        {
            outputs.append(.yielded(snapshot.state))
        }
        outputs.append(.event(.state(snapshot.state)))
        (application.position, application.table) = (snapshot.position, snapshot.table)
        (application.mustLoad, application.bytesSinceSnapshot) = (false, 0)
        if snapshot.view != application.view { install(snapshot.view, &outputs) }
    }

    /// The log has all multicasts of earlier views that will ever be delivered, so the rest go out again.
    private mutating func install(_ view: View, _ outputs: inout [Output]) {
        application.view = view
        guard view.contains(process) else { return }
        outputs.append(.event(.installed(view)))
        guard application.position.epoch == stored.promise.epoch else { return }
        round?.sent = 0
        if let lost = outbox.resume(behind: application.table.last(of: life)) { outputs.append(.lost(lost)) }
    }

    // MARK: Snapshots

    mutating func askForState(at position: LogPosition, _ outputs: inout [Output]) {
        guard application.question == nil, application.pause == 0 else { return }
        application.question = LogSnapshot(
            position: position, view: application.view, table: application.table, state: Payload([]))
        application.questions += 1
        application.bytesSinceSnapshot = 0
        outputs.append(.event(.stateWanted(by: process, since: application.questions)))
    }

    mutating func onGave(_ state: Payload?, for question: UInt64) {
        guard question == application.questions, var snapshot = application.question.take() else { return }
        guard let state else {
            (application.pause, application.bytesSinceSnapshot) = (Self.pauseAfterDeclining, .max / 2)
            return
        }
        snapshot.state = state
        stored.compact(with: snapshot)
        mustReplace = true
    }
}

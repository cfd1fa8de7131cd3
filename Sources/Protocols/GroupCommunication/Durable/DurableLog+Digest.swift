import Automata

extension DurableLog {
    /// Writes everything that a step can depend on, so that the model checker can tell states apart.
    package func appendDigest(to form: inout ByteForm) {
        func words(_ values: UInt64...) { form.append(values) { $0.append($1) } }
        func flags(_ values: Bool...) { form.append(values) { $0.append(flag: $1) } }
        form.append(stored.records)
        form.append(unwritten)
        form.append([application.question].compactMap { $0 })
        application.table.append(to: &form)
        words(life.rawValue, stored.disk, process.rawValue, writing.map { $0 + 1 } ?? 0)
        words(outbox.accepted, outbox.settled, outbox.unsent?.first ?? 0)
        words(application.position.epoch, application.position.index, application.view.number)
        words(UInt64(application.bytesSinceSnapshot), application.questions, UInt64(application.pause))
        flags(isForced, mustReplace, application.mustLoad, round == nil)
        guard let round else { return }
        form.append(round.view.members) { $0.append($1) }
        form.append(round.summaries + [round.sentSummary]) { $0.append([$1].compactMap { $0 }) }
        form.append([round.plan].compactMap { $0.map(LogMessage.plan) })
        form.append(Payload(round.incomingSnapshot))
        words(round.view.number, round.viewIndex ?? 0, round.committed, round.sent.map { $0 + 1 } ?? 0)
        flags(round.hasPromised, round.isFollowing)
        for follower in round.followers.sorted(by: { $0.process < $1.process }) {
            words(follower.process.rawValue, follower.next, follower.accepted, follower.toldCommitted)
            words(UInt64(follower.unacceptedBytes), UInt64(follower.partsInFlight))
            form.append(follower.snapshotRest ?? Payload([]))
        }
    }
}

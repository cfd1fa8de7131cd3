import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

// The run hands each request, and each report of a member, to the judge or the client that it concerns.
extension MemberRun {
    mutating func noteAsked(_ request: MemberRequest) {
        switch request {
        case .together(let requests): for request in requests { noteAsked(request) }
        case .client(.command, let client):
            statistics[.proposals] += 1
            guard plan.processes.contains(ProcessID(client.port)) else { return }
            if let mark = clients.pending[client.token]?.mark { judge.once.onAsked(mark) }
        default: break
        }
    }

    mutating func onNews() throws(Violation) {
        // The last reports of a member that leaves are read before it is stopped.
        var leaving: [ProcessID] = []
        var wentBack: [ProcessID] = []
        for (process, news) in cluster.takeReports() {
            trials?.note(news, of: process, at: cluster.now)
            switch news {
            case .passed(let point):
                statistics.note(point)
                noteUnrest(point)
                if point == .storeRepairInterrupted { takeDownSoon(process) }
            case .spotted(let point): statistics.note(point)
            case .counted(let count): statistics[count] += 1
            case .began(let formation):
                try formations.onBegan(process, formation, disks)
                onBegan(process, formation)
            case .contradicted(let other, let slot):
                throw Violation(
                    .agreement, "\(process) leads, and \(other) knows \(slot) to be chosen, which cannot be")
            case .foundStoreDamaged(let cause): try onFoundStoreDamaged(process, cause)
            case .awaitsStore: onAwaitsStore(process)
            case .violated(let violation): throw Violation(violation.rule, "\(process): \(violation.detail)")
            case .found(let records, let stored):
                stores.forget(process)
                shown[process] = nil
                tailDamage[process] = nil
                witness.identify(process, disk: disks.disk(of: process))
                // In a run without a bootstrap, no formation tells that this disk is not the configured one.
                if !plan.host.founds, let configured: DiskID = plan.host.first.disk(of: process),
                    configured != disks.disk(of: process)
                {
                    witness.ignore(process)
                }
                witness.onStarted(process, from: records)
                try onStarted(process)
                try votes.onStarted(process, from: records, storedUpTo: stored)
            case .wrote(let record):
                try witness.onWrote(process, record)
                try promotions.onWrote(process, record, in: witness.configuration)
                try judgeVotes(of: process, writing: record)
                disturbVoteRestoration(process, record)
                considerDamage(after: record, of: process)
                noteRepairOfCopy(process, writing: record)
            case .promised(let epoch, let reportsLostVotes):
                try witness.checkPromise(of: process, epoch: epoch)
                try votes.check(process, reportsLostVotes: reportsLostVotes)
                try checkPromise(ofCopy: process, reportsLostVotes: reportsLostVotes)
            case .madeDurable(let record):
                witness.onDurable(process, upTo: record)
                votes.onDurable(process, upTo: record)
                if process == promiser, !areFaultsOver { cluster.wake(Wake.damagePromise, after: .zero) }
            case .refusedToStart(let reason):
                try onRefusedStart(process, reason)
            case .recovered(let slot, let digest):
                promotions.note(process, holds: slot)
                try judge.onRecovered(
                    process, upTo: slot, digest, by: "as it was found at a start", at: cluster.now)
            case .installed(let slot, let digest):
                promotions.note(process, holds: slot)
                try witness.check(claim: slot, of: process)
                try judge.onRecovered(
                    process, upTo: slot, digest, by: "as a checkpoint brought it", at: cluster.now)
                noteCaughtUp(process)
            case .applied(let first, let entries, let results, let digest):
                try witness.check(entries, from: first, appliedBy: process)
                try judge.onApplied(process, first, entries, results, digest, at: cluster.now)
                noteCaughtUp(process)
                noteChanges(by: process)
            case .answered(let client, let result, _, _) where client.port == CatalogClients.port:
                try places.onAnswer(client.token, result, &judge)
            case .answered(let client, let result, _, _) where client.port == CellClients.port:
                cells.onAnswer(client.token, result)
            case .answered(let client, let result, let slot, let seen):
                guard let operation = clients.take(client.token) else {
                    throw Violation(.invariant, "\(process) answered \(client.token) twice, or unasked")
                }
                statistics.note(operation.kind, result)
                noteProbe(client.token, result)
                if case .failure(let error) = result { noteUnserved(operation, error) }
                if case .success(.ready) = result { noteRead(at: process) }
                try judge.onAnswer(
                    operation, result, at: slot, seen: seen, place: clients.place())
            case .letGo(let complaint): throw Violation(.durability, "\(process) sent \(complaint)")
            case .asksForRoster(let links): answerWithRoster(process, from: links)
            case .toldRemoved:
                guard witness.removed.contains(process) else {
                    throw Violation(.invariant, "a roster names \(process) as removed, and it was not")
                }
                statistics.note(.toldRemoved)
            case .retired: leaving.append(process)
            case .compared(let event):
                try witnessJudge.note(event, of: process)
                if case .counted(let witnesses, let slot) = event {
                    try lineage?.onCounted(process, witnesses, at: slot)
                }
            case .sampled(let sample, let isWrong): onSampled(process, sample, isWrong: isWrong)
            case .confirmedCopy(let configuration):
                try lineage?.onConfirmed(process, in: configuration)
                statistics.note(.copyConfirmed)
            case .differs: try onOutvoted(process)
            case .wentBack: wentBack.append(process)
            }
        }
        for process in leaving { try onRetired(process) }
        for process in wentBack { try onWentBack(process) }
        try runDueTrials()
    }
}

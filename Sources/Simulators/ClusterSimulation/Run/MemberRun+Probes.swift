import Automata
import Coordination
import Member
import Paxos

// A probe asks one member for a write and a read, again and again, until the member has served both.
extension MemberRun {
    struct Probe {
        let process: ProcessID
        /// The tokens of the latest write and the latest read.
        var write: UInt64 = 0
        var read: UInt64 = 0
        var writes: [CommandMark] = []
        var lastWritten = Instant.zero
        var isWritten = false
        var isRead = false
    }

    /// Asks each of these members for what it has not served yet. True when all have served everything.
    mutating func probe(_ processes: [ProcessID]) throws(Violation) -> Bool {
        for process in processes where !probes.contains(where: { $0.process == process }) {
            probes.append(Probe(process: process))
        }
        for index in probes.indices where processes.contains(probes[index].process) {
            let process = probes[index].process
            let isWaiting = clients.pending[probes[index].write] != nil
            // Amid faults a client may give up before the quorum chooses its write, which still counts.
            if shelter != nil, let slot = probes[index].writes.compactMap(judge.once.slot).first,
                !isWaiting || judge.applied(at: process) >= slot
            {
                probes[index].isWritten = true
            }
            // A write may be lost on its way to a leader that is not spared. The member says so only after
            // its request timeout, so the probe does not wait for that.
            let patience = plan.host.replica.electionTimeout * 4
            let isOverdue = shelter != nil && probes[index].lastWritten + patience < cluster.now
            if !probes[index].isWritten, !isWaiting || isOverdue {
                probes[index].lastWritten = cluster.now
                let request = clients.put(to: process, knowing: judge.known, at: cluster.now)
                probes[index].write = clients.lastToken
                if let mark = clients.pending[clients.lastToken]?.mark { probes[index].writes.append(mark) }
                try submit(request, to: process)
            }
            if !probes[index].isRead, clients.pending[probes[index].read] == nil {
                let request = clients.read(at: process, knowing: judge.known, at: cluster.now)
                probes[index].read = clients.lastToken
                try submit(request, to: process)
            }
        }
        return probes.allSatisfy { $0.isWritten && $0.isRead || !processes.contains($0.process) }
    }

    mutating func noteProbe(_ token: UInt64, _ result: Result<ServiceAnswer, ServiceError>) {
        guard case .success = result else { return }
        for index in probes.indices {
            if probes[index].write == token { probes[index].isWritten = true }
            if probes[index].read == token { probes[index].isRead = true }
        }
    }

    /// One member's state, for the message of a failure.
    func standing(of process: ProcessID) -> String {
        let leader = cluster[process]?.member?.glance.leader.map { "\($0)" } ?? "nobody"
        let served = probes.first { $0.process == process }.map {
            ", write \($0.isWritten), read \($0.isRead)"
        }
        return "\(process) has applied \(judge.applied(at: process)), follows \(leader)\(served ?? "")"
    }
}

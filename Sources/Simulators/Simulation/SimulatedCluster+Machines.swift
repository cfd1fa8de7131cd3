import Automata

/// Faults of one machine that its process lives through.
extension SimulatedCluster {
    /// Lets the machine sleep for a while. Those who have connections to it are not told.
    ///
    /// The clock is one that counts on meanwhile, as the server's does: it is the timers that stand still.
    public mutating func suspend(_ process: ProcessID, lasting span: TimeSpan) {
        let index = index(of: process)
        guard hosts[index].process != nil, !hosts[index].isPaused else { return }
        count(\.suspensions)
        hosts[index].isPaused = true
        hosts[index].asleepSince = now
        network.lose(index, withItsSystem: true, at: now)
        trace.note(.suspended, at: now, process)
        queue.schedule(.resume(index, incarnation: hosts[index].incarnation), at: now + span)
    }

    /// The machine of a process that has ended closes its connections, and whoever had one dials again.
    mutating func redial(_ ended: Int) {
        guard let policy = network.policy else { return }
        for index in hosts.indices where index != ended && hosts[index].process != nil {
            let event = SimulatedEvent<Process>.redial(
                ended, by: index, incarnation: hosts[index].incarnation)
            queue.schedule(event, at: now + faultRandom.span(in: policy.redial(0)))
        }
    }

    /// Who dials a process that is down is told so by its machine.
    mutating func onRedial(_ absent: Int, by index: Int, _ incarnation: Int) -> Occurrence {
        guard hosts[absent].process == nil, hosts[index].process != nil,
            hosts[index].incarnation == incarnation, !network.isCut(index, absent),
            !network.isCut(absent, index)
        else { return .other }
        trace.note(.absent, at: now, hosts[index].id, hosts[absent].id.rawValue)
        give(.absent(hosts[absent].id), to: index)
        return .stepped(hosts[index].id)
    }

    /// The clock shows a later time from now on, and nothing else has happened.
    public mutating func advanceClock(of process: ProcessID, by span: TimeSpan) {
        let index = index(of: process)
        guard hosts[index].process != nil else { return }
        count(\.clockJumps)
        jumped = jumped + span
        hosts[index].clock.origin += span.nanoseconds
        trace.note(.clockJumped, at: now, process, span.nanoseconds)
    }

    /// Notes that the harness has changed something on the disk of the process.
    public mutating func noteDamage(of process: ProcessID) { trace.note(.damaged, at: now, process) }

    /// Lets each sync take long for a while.
    public mutating func slowDisk(of process: ProcessID, lasting span: TimeSpan) {
        let index = index(of: process)
        count(\.slowDisks)
        hosts[index].slowUntil = now + span
        trace.note(.slowed, at: now, process)
    }
}

import Automata
import Coordination
import NIOCore
import Synchronization

/// Runs `QuorumContact` for one protocol frontend, with linearizable reads as probes. Such a read succeeds only if this member
/// reaches a leader that has a quorum, and has applied what that leader has committed. Thread-safe.
package final class QuorumMonitor: Sendable {
    /// How often each endpoint calls `tick`.
    package static let tickInterval: TimeAmount = .milliseconds(200)

    private let contact: Mutex<QuorumContact>
    private let wasUsed: Atomic<Bool> = Atomic(false)
    /// Written only with `contact` locked.
    private let wasLost: Atomic<Bool> = Atomic(false)

    package init(_ limits: ServiceLimits) {
        contact = Mutex(QuorumContact(electionTimeout: limits.electionTimeout))
    }

    /// As of the last tick or successful probe.
    package var isLost: Bool { wasLost.load(ordering: .relaxed) }

    /// See `QuorumContact.silence`.
    package var silence: TimeSpan { contact.withLock { $0.silence(at: Self.now) } }

    /// Causes a probe on behalf of a request that may be over by the next tick.
    package func noteUse() { wasUsed.store(true, ordering: .relaxed) }

    /// Sends a probe if one is due. Call it on the shell's event loop.
    ///
    /// - Parameter isNeeded: whether a client of this endpoint depends on the contact.
    package func tick(isNeeded: Bool, probingThrough shell: EndpointShell) {
        let now: Instant = Self.now
        let isDue: Bool = contact.withLock { (contact: inout QuorumContact) in
            wasLost.store(contact.isLost(at: now), ordering: .relaxed)
            let isNeeded: Bool = isNeeded || wasUsed.load(ordering: .relaxed)
            guard contact.isDue(at: now, isNeeded: isNeeded) else { return false }
            contact.onProbeSent(at: now)
            return true
        }
        guard isDue else { return }
        wasUsed.store(false, ordering: .relaxed)
        guard !shell.service.status.isOnlyMember else { return onProbeEnded(succeeded: true) }
        shell.submit(.linearizableRead, for: Probe(monitor: self, shell: shell, sent: now))
    }

    private static var now: Instant { Instant(nanoseconds: NIODeadline.now().uptimeNanoseconds) }

    private func onProbeEnded(succeeded: Bool) {
        contact.withLock { (contact: inout QuorumContact) in
            contact.onProbeEnded(succeeded: succeeded)
            if succeeded { wasLost.store(false, ordering: .relaxed) }
        }
    }
}

extension QuorumMonitor {
    private final class Probe: ServiceCaller {
        private let monitor: QuorumMonitor
        private unowned let shell: EndpointShell
        private let sent: Instant

        init(monitor: QuorumMonitor, shell: EndpointShell, sent: Instant) {
            (self.monitor, self.shell, self.sent) = (monitor, shell, sent)
        }

        var isOver: Bool { false }

        func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
            let succeeded: Bool = (try? answer.get()) != nil
            monitor.onProbeEnded(succeeded: succeeded)
            // A probe that has timed out is replaced at once. If the quorum came back while none was pending, the next
            // tick would disconnect the clients that this member has just begun to serve again.
            if !succeeded, sent + QuorumContact.probeInterval <= QuorumMonitor.now {
                monitor.tick(isNeeded: true, probingThrough: shell)
            }
        }

        func onStop() { monitor.onProbeEnded(succeeded: false) }
    }
}

import Automata
import Coordination
import Lifecycle
import Member
import Replica

/// Whoever waits for leadership to be handed over before the server stops.
final class HandoverTicket: Sendable {
    private let done: @Sendable () -> Void

    init(_ done: @escaping @Sendable () -> Void) { self.done = done }

    func end() { done() }
}

// The end.
extension ReplicaThread {
    func endHandover() {
        let tickets = handoverTickets
        handoverTickets = []
        for ticket in tickets { ticket.end() }
    }

    func onFailure(_ cause: String) { onExit(.failure(cause)) }

    /// The server cannot go on. It answers `.stopped` and waits to be stopped.
    func onExit(_ reason: ExitReason) {
        guard !isStopped else { return }
        // A survivor that is about to rejoin its recovered cluster may hear from that cluster first.
        if case .replaced = reason, options.control.state.withLock({ $0.isRecovering }) { return }
        if reason != .recovery { report(.error, "stopping: \(reason.message(directory: directory.path))") }
        do { try LifecycleFiles.record(reason, in: directory) } catch {
            report(.warning, "cannot record in the data directory why this member has stopped: \(error)")
        }
        isStopped = true
        board.update { $0.isRunning = false }
        options.control.requestExit(reason)
    }

    /// Answers everybody who waits. Requests that come later are refused at the port.
    func finish() {
        board.update { $0.isRunning = false }
        replayMarker = nil
        preventUnsafeDowngrade()
        letGo()
        tellFinished()
        for arrival in arrivals.values { arrival.end(false, "the process is stopping") }
        endHandover()
        var inputs: [HostInput] = []
        inbox.close(into: &inputs)
        hasher.stop()
        preparer.stop()
        // A caller that has only just opened its port would otherwise wait forever, and `Server.stop` for that caller.
        for case .portOpened(let port) in inputs { ports.append(port) }
        for case .requests(let port, let requests) in inputs {
            for request in requests {
                answer(ClientToken(port: port.number, token: request.token), .failure(.stopped))
            }
        }
        for case .checkpointArrived(let arrival) in inputs { arrival.end(false, "the process is stopping") }
        for case .handOver(let ticket) in inputs { ticket.end() }
        deliverAll()
    }
}

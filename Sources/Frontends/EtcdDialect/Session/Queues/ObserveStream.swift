import Coordination
import EtcdProtobuf

/// A call of `Observe`: tells who leads an election, and what each leader proclaims, in order. What was proclaimed before the
/// leader was last looked for may be passed over; what holds now never is.
final class ObserveStream: EtcdCall, WatchTarget {
    private var queue = KeyQueue(name: [])
    private var hasBegun = false
    private var leader: [UInt8]?
    /// What happened up to then is told, or was passed over.
    private var seen: Int64 = 0
    private var watcher: WatcherID?

    override func onMessage(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        guard !hasBegun else { return }
        hasBegun = true
        try endpoint.checkLearner(method)
        queue = KeyQueue(name: [UInt8](try decode(EtcdLeaderRequest.self, message).name))
        endpoint.submit(.linearizableRead, for: self)
    }

    override func onEnd() {
        if let watcher { endpoint.cancelWatch(watcher) }
        watcher = nil
    }

    override func onAnswer(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) throws(EtcdFault) {
        if case .failure(let error) = answer { throw EtcdFault(error) }
        try look()
        guard !isOver, watcher == nil else { return }
        watcher = endpoint.watch(
            WatchSpecification(range: queue.range, startRevision: seen + 1), self)
        endpoint.flushAfterTurn()
    }

    /// Finds who leads now, and tells it.
    private func look() throws(EtcdFault) {
        let (first, revision) = try endpoint.withRules { reader in
            try endpoint.judge(credential, in: reader) { $0.mayRead(queue.range) }
            return (try reader.range(queue.first).keyValues.first, try reader.revision())
        }
        leader = first?.key
        seen = revision
        if let first { try tell(first, at: revision) }
    }

    private func tell(_ leader: KeyValue, at revision: Int64) throws(EtcdFault) {
        let header = endpoint.header
        try send { writer throws(EtcdFault) in
            writer.header(header, revision: revision)
            writer.keyValue(leader, field: 2)
        }
    }

    func onEvents(_ batch: WatchBatch, _ encoded: EncodedEvents) {
        if let watcher { endpoint.consumed(bytes: batch.bytes, watcher) }
        do throws(EtcdFault) {
            for event in batch.events where event.revision > seen {
                // Whoever has come while nobody led leads; with the leader goes its key.
                if event.key != leader, leader != nil { continue }
                guard event.kind == .put else {
                    try look()
                    continue
                }
                leader = event.key
                try tell(event.keyValue, at: event.revision)
            }
        } catch { fail(error) }
    }

    func onCompacted(_ revision: Int64) {
        if let watcher { endpoint.forgetWatch(watcher) }
        watcher = nil
        endpoint.submit(.linearizableRead, for: self)
        endpoint.flushAfterTurn()
    }

    func onProgress(_ revision: Int64) {}
}

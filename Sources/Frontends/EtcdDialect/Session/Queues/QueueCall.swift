import Coordination
import EtcdProtobuf
import GRPC
import SwiftProtobuf

/// A call of `Lock` or `Campaign`: takes its place in the queue and is answered when its turn has come.
///
///     enter ──► first? ────────────────────────────────► answer
///                 └─► read ──► nobody before? own key there? ──► answer
///                       ▲              │ somebody
///                       └─ deleted ◄───┘ watch
///
/// After a wait the own key is looked for in a linearizable read: its lease may have ended meanwhile, and then the place is
/// lost. `QueueEntry` takes the key out of the queue if the call fails.
final class QueueCall: EtcdCall, WatchTarget {
    private enum Step { case lease, quorum, turn, claim }

    /// Seconds of a lease that the client has left to us, as etcd has it.
    private static let leaseSeconds: Int64 = 60

    private var name: [UInt8] = []
    private var value: [UInt8] = []
    private var lease = LeaseID(0)
    private var hasBegun = false
    private var step = Step.lease
    private var queue = KeyQueue(name: [])
    private var key: [UInt8] = []
    /// That at which the key was created: the place in the queue, and a token that grows from holder to holder.
    private var place: Int64 = 0
    /// That of the store when the place was taken.
    private var enteredAt: Int64 = 0
    private var entry: QueueEntry?
    private var watcher: WatcherID?

    override func onMessage(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        guard !hasBegun else { return }
        hasBegun = true
        try endpoint.checkLearner(method)
        if method == .lock {
            let request = try decode(EtcdLockRequest.self, message)
            (name, lease) = ([UInt8](request.name), LeaseID(request.lease))
        } else {
            let request = try decode(EtcdCampaignRequest.self, message)
            (name, lease, value) = ([UInt8](request.name), LeaseID(request.lease), [UInt8](request.value))
        }
        queue = KeyQueue(name: name)
        guard lease.rawValue == 0 else {
            // A write without a quorum would time out, and could still take the lock afterward.
            step = .quorum
            return endpoint.submit(.linearizableRead, for: self)
        }
        lease = LeaseID(Int64.random(in: 1 ... .max))
        endpoint.submit(LedgerCommand.grantLease(lease, seconds: Self.leaseSeconds), for: self)
    }

    override func halfClosed() {
        if !hasBegun { fail(EtcdFault(.internalError, "EOF")) }
    }

    /// Nobody knows when its turn would come.
    override func onDrain() { fail(.stopped) }

    override func onEnd() {
        stopWatching()
        entry.take()?.onCallEnded()
    }

    // MARK: Steps

    private func enter() throws(EtcdFault) {
        key = queue.key(of: lease)
        let entry = try QueueEntry(key, in: queue, for: self)
        let write: KeyValueCommand = entry.write(method == .campaign ? value : nil, lease: lease)
        try endpoint.refuseMirroredWrite(write)
        let request: ServiceRequest = try request(for: write.command)
        self.entry = entry
        endpoint.submit(request, for: entry)
    }

    override func onAnswer(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) throws(EtcdFault) {
        switch (step, answer) {
        case (_, .failure(let error)): throw EtcdFault(error)
        case (.lease, .success(.outcome(let outcome as LedgerOutcome, _))):
            if case .refused(let refusal, _) = outcome { throw EtcdFault(refusal) }
            try enter()
        case (.quorum, .success(.ready)): try enter()
        case (.claim, .success(.outcome(let outcome as KeyValueOutcome, _))):
            if case .refused(let refusal, _) = outcome { throw EtcdFault(refusal) }
            guard case .transaction(let result, let revision) = outcome, result.succeeded else { throw lost }
            try respond(at: revision)
        case (.turn, .success(.ready)): try onTurn()
        default: throw EtcdFault(.internalError, "etcdserver: unexpected answer \(answer)")
        }
    }

    func onEntered(_ result: Result<QueueEntry.Position, EtcdFault>) {
        do throws(EtcdFault) {
            let position: QueueEntry.Position = try result.get()
            (place, enteredAt) = (position.place, position.revision)
            guard position.isFirst else { return askForTurn() }
            try respond(at: position.revision)
        } catch { fail(error) }
    }

    private var lost: EtcdFault { method == .lock ? .lockLost : .candidacyLost }

    /// Writes the key again, so that the withdrawal of another call that has written it since cannot release the lock.
    private func claim(keeping value: [UInt8]) {
        step = .claim
        entry?.keep()
        endpoint.submit(
            KeyValueCommand.transaction(.proclamation(of: value, key, createdAt: place, lease)), for: self)
    }

    private func askForTurn() {
        step = .turn
        endpoint.submit(.linearizableRead, for: self)
        endpoint.flushAfterTurn()
    }

    private func onTurn() throws(EtcdFault) {
        let queue = queue
        let (before, own, revision) = try endpoint.withRules { reader in
            try endpoint.judge(credential, in: reader) { $0.mayRead(queue.range) }
            let before = try reader.range(queue.last(before: place)).keyValues.first
            let own = try reader.range(RangeQuery(range: KeyRange(key: key))).keyValues.first
            return (before, own, try reader.revision())
        }
        guard own?.createRevision == place else {
            entry?.keep()
            throw lost
        }
        if before == nil, let own, own.modRevision != enteredAt { return claim(keeping: own.value) }
        // etcd's elections answer with the revision from before the wait.
        guard let before else { return try respond(at: method == .lock ? revision : enteredAt) }
        var specification = WatchSpecification(range: KeyRange(key: before.key), startRevision: revision + 1)
        specification.withoutPuts = true
        watcher = endpoint.watch(specification, self)
        endpoint.flushAfterTurn()
    }

    private func respond(at revision: Int64) throws(EtcdFault) {
        entry?.keep()
        let (header, key, place) = (endpoint.header, key, place)
        try send { writer throws(EtcdFault) in
            writer.header(header, revision: revision)
            guard method == .campaign else {
                writer.bytes(key, field: 2)
                writer.int64(place, field: 3)
                return
            }
            writer.message(field: 2) { writer in
                writer.bytes(name, field: 1)
                writer.bytes(key, field: 2)
                writer.int64(place, field: 3)
                writer.int64(lease.rawValue, field: 4)
            }
        }
        finish()
    }

    // MARK: Waiting

    func onEvents(_ batch: WatchBatch, _ encoded: EncodedEvents) {
        guard let watcher else { return }
        endpoint.consumed(bytes: batch.bytes, watcher)
        guard !batch.events.isEmpty else { return }
        stopWatching()
        askForTurn()
    }

    func onCompacted(_ revision: Int64) {
        if let watcher { endpoint.forgetWatch(watcher) }
        watcher = nil
        askForTurn()
    }

    func onProgress(_ revision: Int64) {}

    private func stopWatching() {
        if let watcher { endpoint.cancelWatch(watcher) }
        watcher = nil
    }
}

extension KeyValueTransaction {
    /// Gives whoever stands in a queue with this key another value.
    static func proclamation(
        of value: [UInt8], _ key: [UInt8], createdAt revision: Int64, _ lease: LeaseID
    ) -> KeyValueTransaction {
        var transaction = KeyValueTransaction()
        transaction.compares = [.isCreated(key, at: revision)]
        var put = PutOperation(key: key, value: value)
        put.lease = lease.rawValue
        transaction.success = [.put(put)]
        return transaction
    }

    /// Takes a key out of a queue if it is the one that is meant, and no other of the same name.
    static func departure(_ key: [UInt8], if isMeant: Compare) -> KeyValueTransaction {
        var transaction = KeyValueTransaction()
        transaction.compares = [isMeant]
        transaction.success = [.delete(DeleteOperation(range: KeyRange(key: key)))]
        return transaction
    }
}

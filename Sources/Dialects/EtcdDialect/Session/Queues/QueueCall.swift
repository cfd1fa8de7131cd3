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
/// lost.
final class QueueCall: EtcdCall, WatchTarget {
    private enum Step { case lease, entry, value, turn }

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
    /// Whether this call has made the key, and has not been answered.
    private var ownsEntry = false
    /// While it is on the way to be made: a key created after this revision is ours.
    private var entersAfter: Int64?
    private var watcher: WatcherID?
    /// The server has drawn the lease, so the client cannot use the same key through another member.
    private var ownsLease: Bool = false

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
        guard lease.rawValue == 0 else { return enter() }
        lease = LeaseID(Int64.random(in: 1 ... .max))
        ownsLease = true
        endpoint.submit(LedgerCommand.grantLease(lease, seconds: Self.leaseSeconds), for: self)
    }

    override func halfClosed() {
        if !hasBegun { fail(EtcdFault(.internalError, "EOF")) }
    }

    /// Nobody knows when its turn would come.
    override func onDrain() { fail(.stopped) }

    override func onEnd() {
        stopWatching()
        // The client may wait on through another member, with the same key. A deletion that waited here for a quorum
        // would then take its place away, so the key is left to its lease.
        guard ownsLease || !endpoint.isCutOff else { return }
        // Nobody is to wait for somebody who does not want it any more.
        if ownsEntry {
            withdraw(if: .isCreated(key, at: place), behind: place - 1)
        } else if let entersAfter {
            withdraw(if: .isCreated(key, after: entersAfter), behind: entersAfter)
        }
    }

    /// A deletion can be delayed for any time, in which a client with a lease of its own may repeat the call and be told that
    /// it holds the lock. Its key is therefore deleted only while a key from `revision` or earlier is still ahead of it.
    private func withdraw(if isMeant: Compare, behind revision: Int64) {
        let departure: KeyValueTransaction = .departure(key, if: isMeant)
        guard !ownsLease else { return endpoint.leave(departure, credential) }
        var guarded = KeyValueTransaction()
        guarded.compares = [
            Compare(range: queue.range, relation: .greater, operand: .createRevision(revision))
        ]
        guarded.failure = [.transaction(departure)]
        endpoint.leave(guarded, credential)
    }

    // MARK: Steps

    private func enter() {
        step = .entry
        entersAfter = endpoint.refreshStatus().revision
        key = queue.key(of: lease)
        var entry = KeyValueTransaction()
        entry.compares = [.isCreated(key, at: 0)]
        var put = PutOperation(key: key, value: value)
        put.lease = lease.rawValue
        entry.success = [.put(put), .range(queue.first)]
        entry.failure = [.range(RangeQuery(range: KeyRange(key: key))), .range(queue.first)]
        endpoint.submit(KeyValueCommand.transaction(entry), for: self)
    }

    override func onAnswer(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) throws(EtcdFault) {
        switch (step, answer) {
        case (_, .failure(let error)): throw EtcdFault(error)
        case (.lease, .success(.outcome(let outcome as LedgerOutcome, _))):
            if case .refused(let refusal, _) = outcome { throw EtcdFault(refusal) }
            enter()
        case (.entry, .success(.outcome(let outcome as KeyValueOutcome, _))): try onEntered(outcome)
        case (.value, .success(.outcome(let outcome as KeyValueOutcome, _))):
            guard case .transaction(let result, _) = outcome, result.succeeded else { throw .candidacyLost }
            askForTurn()
        case (.turn, .success(.ready)): try onTurn()
        default: throw EtcdFault(.internalError, "etcdserver: unexpected answer \(answer)")
        }
    }

    private func onEntered(_ outcome: KeyValueOutcome) throws(EtcdFault) {
        entersAfter = nil
        if case .refused(let refusal, _) = outcome { throw EtcdFault(refusal) }
        guard case .transaction(let result, let revision) = outcome, result.answers.count == 2,
            case .range(let first) = result.answers[1]
        else { throw EtcdFault(.internalError, "etcdserver: unexpected answer \(outcome)") }
        (place, enteredAt) = (revision, revision)
        ownsEntry = result.succeeded
        if !result.succeeded, case .range(let own) = result.answers[0], let entry = own.keyValues.first {
            place = entry.createRevision
            if method == .campaign, entry.value != value { return proclaim() }
        }
        guard first.keyValues.first?.createRevision == place else { return askForTurn() }
        try respond(at: revision)
    }

    /// Who campaigns again with the same lease has the same place, and may have another value.
    private func proclaim() {
        step = .value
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
            ownsEntry = false
            throw method == .lock ? .lockLost : .candidacyLost
        }
        // etcd's elections answer with the revision from before the wait.
        guard let before else { return try respond(at: method == .lock ? revision : enteredAt) }
        var specification = WatchSpecification(range: KeyRange(key: before.key), startRevision: revision + 1)
        specification.withoutPuts = true
        watcher = endpoint.watch(specification, self)
        endpoint.flushAfterTurn()
    }

    private func respond(at revision: Int64) throws(EtcdFault) {
        ownsEntry = false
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

extension EtcdEndpoint {
    /// Takes a key out of a queue for a client that does not hear of it any more.
    fileprivate func leave(_ transaction: KeyValueTransaction, _ credential: Credential?) {
        let departure = KeyValueCommand.transaction(transaction).command
        guard let command = try? signed(departure, by: credential) else { return }
        submit(.command(command))
        eventLoop.execute { self.flushAfterTurn() }
    }
}

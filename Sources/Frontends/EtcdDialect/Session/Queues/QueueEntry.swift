import Coordination
import Endpoints
import NIOCore

/// Tells whether a member follows the rules of `QueueEntry`. A service without this conformance has no other releases.
package protocol MemberReleases {
    /// False if the member runs an earlier release than this process, or has not connected yet.
    func isUpToDate(member: UInt64) -> Bool
}

/// The key that one call of `Lock` or `Campaign` has written. It outlives a call that fails, until the key is withdrawn.
///
/// A withdrawal can be delayed for any time, in which the client may repeat the call with the same lease, and so with the
/// same key. Three rules keep it from releasing a lock that has been granted:
/// - Each call writes the key, and is granted the lock only while its own write is the latest.
/// - A withdrawal deletes the key only while the write of its call is the latest.
/// - A call withdraws nothing if it wrote to an existing key at the head of the queue, which may already hold the lock.
final class QueueEntry: ServiceCaller {
    private enum State {
        /// The write has no outcome yet.
        case entering
        /// The write has failed in a way that does not tell whether it has taken effect.
        case inDoubt
        case written(at: Int64)
        /// There is nothing to withdraw.
        case settled
    }

    /// The outcome of the write.
    struct Position {
        /// The revision at which the key was created, which orders the queue and is the fencing token.
        let place: Int64
        let revision: Int64
        let isFirst: Bool
    }

    private static let retryDelay: TimeAmount = .seconds(1)

    private let endpoint: EtcdEndpoint
    private let queue: KeyQueue
    private let key: [UInt8]
    /// The withdrawal acts for the user by name, because the call's token may have expired by then.
    private let user: [UInt8]?
    /// If the key exists, it was created after this revision.
    private var createdAfter: Int64
    private var state: State = .entering
    /// Nil once the call has ended.
    private var call: QueueCall?
    /// Whether every member has been known to follow the rules since the call began.
    private var isEveryMemberUpToDate: Bool = true

    /// Reads the store, which must be up to date.
    init(_ key: [UInt8], in queue: KeyQueue, for call: QueueCall) throws(EtcdFault) {
        let endpoint: EtcdEndpoint = call.endpoint
        user = call.credential == nil ? nil : try endpoint.user(with: call.credential)?.acting.name
        createdAfter = try endpoint.withRules { (reader: KeyValueReader) in
            try reader.range(RangeQuery(range: KeyRange(key: key))).keyValues.first.map {
                $0.createRevision - 1
            }
                ?? reader.revision()
        }
        (self.endpoint, self.queue, self.key, self.call) = (endpoint, queue, key, call)
        checkMembers()
    }

    /// The command that writes the key. Submit it with this object as the caller.
    ///
    /// - Parameter value: Nil keeps the value of an existing key.
    func write(_ value: [UInt8]?, lease: LeaseID) -> KeyValueCommand {
        var put = PutOperation(key: key, value: value ?? [])
        put.lease = lease.rawValue
        var entry = KeyValueTransaction()
        entry.compares = [.isCreated(key, at: 0)]
        entry.success = [.put(put), .range(queue.first)]
        put.ignoreValue = value == nil
        entry.failure = [.put(put), .range(RangeQuery(range: KeyRange(key: key))), .range(queue.first)]
        return .transaction(entry)
    }

    /// Leaves the key where it is when the call ends.
    func keep() { state = .settled }

    func onCallEnded() {
        call = nil
        withdraw()
    }

    // MARK: From the service

    var isOver: Bool { false }

    func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
        guard case .entering = state else { return onWithdrawalEnded(answer) }
        let position = Result { () throws(EtcdFault) in try onWritten(answer) }
        guard let call else { return withdraw() }
        call.onEntered(position)
    }

    func onStop() {
        state = .settled
        call?.onStop()
    }

    private func onWritten(_ answer: Result<ServiceAnswer, ServiceError>) throws(EtcdFault) -> Position {
        state = .settled
        switch answer {
        case .failure(let error):
            if [.timedOut, .timedOutLeaderFailure, .timedOutConnectionLost].contains(error) {
                state = .inDoubt
            }
            throw EtcdFault(error)
        case .success(.outcome(.refused(let refusal, _) as KeyValueOutcome, _)): throw EtcdFault(refusal)
        case .success(.outcome(.transaction(let result, let revision) as KeyValueOutcome, _)):
            guard case .range(let head)? = result.answers.last else { break }
            var place: Int64 = revision
            if !result.succeeded, case .range(let own) = result.answers[1], let entry = own.keyValues.first {
                place = entry.createRevision
            }
            let isFirst: Bool = head.keyValues.first?.createRevision == place
            createdAfter = place - 1
            if result.succeeded || !isFirst { state = .written(at: revision) }
            return Position(place: place, revision: revision, isFirst: isFirst)
        case .success: break
        }
        throw EtcdFault(.internalError, "etcdserver: unexpected answer \(answer)")
    }

    // MARK: Withdrawing

    private func withdraw() {
        let withdrawal: KeyValueTransaction
        switch state {
        case .entering, .settled: return
        case .inDoubt: withdrawal = whileWaiting(.departure(key, if: .isCreated(key, after: createdAfter)))
        case .written(let revision):
            let departure: KeyValueTransaction = .departure(key, if: .isModified(key, at: revision))
            checkMembers()
            withdrawal = isEveryMemberUpToDate ? departure : whileWaiting(departure)
        }
        guard let command: Command = try? signed(KeyValueCommand.transaction(withdrawal).command) else {
            return
        }
        endpoint.submit(.command(command), for: self)
        endpoint.eventLoop.execute { [endpoint] in endpoint.flushAfterTurn() }
    }

    /// For a key whose revision does not prove that it holds no lock: it is deleted only while another is ahead of it.
    private func whileWaiting(_ departure: KeyValueTransaction) -> KeyValueTransaction {
        var guarded = KeyValueTransaction()
        guarded.compares = [
            Compare(range: queue.range, relation: .greater, operand: .createRevision(createdAfter))
        ]
        guarded.failure = [.transaction(departure)]
        return guarded
    }

    /// A member of release 0.5 grants the lock to a repeated call without writing the key.
    private func checkMembers() {
        guard isEveryMemberUpToDate, let releases = endpoint.service as? any MemberReleases else { return }
        let status: ServiceStatus = endpoint.refreshStatus()
        isEveryMemberUpToDate = status.members.allSatisfy {
            $0.id == status.memberID || $0.isLearner || releases.isUpToDate(member: $0.id)
        }
    }

    private func signed(_ command: Command) throws(EtcdFault) -> Command {
        guard let user else { return command }
        return try endpoint.withRules { (reader: KeyValueReader) in
            ActingCommand(command, by: try endpoint.access.user(named: user, in: reader.users).acting).encoded
        }
    }

    private func onWithdrawalEnded(_ answer: Result<ServiceAnswer, ServiceError>) {
        switch answer {
        case .failure(.stopped), .failure(.readOnly): return
        case .failure: break
        case .success(.outcome(.refused(let refusal, _) as KeyValueOutcome, _)):
            guard EtcdFault(refusal) == .authRevisionOld else { return }
        case .success: return
        }
        endpoint.eventLoop.assumeIsolated().scheduleTask(in: Self.retryDelay) { [self] in withdraw() }
    }
}

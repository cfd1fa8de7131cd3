import Coordination
import Endpoints
import NIOCore

/// Makes the checks of a write count at the write's place in the log, although this member's store may be behind.
///
/// 1. `CallerStore.read` records the rows that admission and the handler read, and the command carries them as
///    preconditions. If one has changed, the ledger refuses the command. This member has then applied the change, and
///    handles the request again from its admission.
/// 2. Where preconditions cannot cover a decision, the member catches up with a linearizable read and handles the request
///    again. That is so for a denial, a scan, an operation that is not a command, and beside a member of release 0.5.
/// 3. A request is authorized as a whole by its first command that takes effect.
struct WritePreconditions: CallScoped {
    struct State {
        /// Nil for a read, and once the request is authorized.
        fileprivate var route: ConsulRoute?
        /// Nil without ACLs.
        fileprivate(set) var reads: ReadSet?
        /// Whether the member has applied every write that was acknowledged before the request.
        var hasCaughtUp: Bool = false
        fileprivate var areUnderstood: Bool = true
        /// Set at the first conflict.
        fileprivate var deadline: NIODeadline?
    }

    static let catchUpTag: Int = 2

    let call: ConsulCall

    private var isCurrent: Bool { call.preconditions.hasCaughtUp || endpoint.service.status.isOnlyMember }

    func begin(_ route: ConsulRoute) {
        guard request.method != .GET else { return }
        call.preconditions.route = route
        if endpoint.server.access.settings.isOn { call.preconditions.reads = ReadSet() }
    }

    /// The command as it is to be proposed. Nil if the request will be handled again instead.
    func attach(to command: Command, _ others: [Precondition] = []) -> Command? {
        let reads: ReadSet? = call.preconditions.reads
        if reads?.hasScanned == true, catchUpIfBehind() { return nil }
        guard call.preconditions.route != nil, call.preconditions.areUnderstood else { return command }
        return command.requiring((reads?.preconditions ?? []) + others)
    }

    /// Returns true if the request will be handled again, because its checks may have read an outdated store.
    func catchUpIfBehind() -> Bool {
        guard let reads: ReadSet = call.preconditions.reads, reads.hasScanned || !reads.rows.isEmpty,
            !isCurrent
        else {
            return false
        }
        catchUp()
        return true
    }

    /// As `catchUpIfBehind`, for a decision that a member without a quorum has to make on its own store.
    func catchUpIfPossible() -> Bool {
        call.preconditions.reads != nil && endpoint.service.status.leaderID != 0
            && !endpoint.server.quorum.isLost
            && catchUpIfBehind()
    }

    /// Returns true if the request is handled again because of this result, which then means nothing to the client.
    func repeatsRequest(after result: Result<ServiceAnswer, ServiceError>, tag: Int) -> Bool {
        guard let route: ConsulRoute = call.preconditions.route, tag != ConsulCall.readTag else {
            return false
        }
        switch result {
        case .success(.ready): break
        // A cluster that has handed over to its standby confirms no read, and its ACLs change no more.
        case .failure(.readOnly) where tag == Self.catchUpTag: break
        case .success(.outcome(.refused(.preconditionFailed, _) as CatalogOutcome, _)):
            let now: NIODeadline = endpoint.eventLoop.now
            let patience: TimeAmount = .nanoseconds(Int64(endpoint.service.limits.requestTimeout.nanoseconds))
            let deadline: NIODeadline = call.preconditions.deadline ?? now + patience
            guard now < deadline else { return false }
            call.preconditions.deadline = deadline
        case .failure(.notUnderstoodByAll) where call.preconditions.areUnderstood && tag != Self.catchUpTag:
            call.preconditions.areUnderstood = false
            catchUp()
            return true
        case .success(.outcome(.refusedKey as CatalogOutcome, _)), .failure: return false
        case .success:
            (call.preconditions.route, call.preconditions.reads) = (nil, nil)
            return false
        }
        call.preconditions.hasCaughtUp = true
        begin(route)
        RequestAdmission(call: call).authorizeAgain(route)
        return true
    }

    private func catchUp() {
        runner.perform { [self] in
            endpoint.submit(.linearizableRead, for: CatchUp(call), tag: Self.catchUpTag)
        }
    }
}

/// Continues a call even if its client has gone. A service that is stopping may not stay for the response.
private final class CatchUp: ServiceCaller {
    private let call: ConsulCall

    init(_ call: ConsulCall) { self.call = call }

    var isOver: Bool { false }

    func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) { call.receive(answer, tag: tag) }

    func onStop() { call.onStop() }
}

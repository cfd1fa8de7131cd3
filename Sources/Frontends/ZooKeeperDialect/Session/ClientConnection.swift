import Coordination
import Endpoints
import NIOCore

/// What a connection needs of the socket.
protocol ClientSocket: AnyObject {
    /// What was written leaves at the end of the turn; the connection ends then, where it is to.
    func flush(endsAfterwards: Bool)
    /// See `RetransmissionLimit.check`.
    func checkDelivery()
    /// Nil once the socket is closed.
    var channel: (any Channel)? { get }
}

/// One connection of a client: the handshake, then requests and their answers in order, and what its watches tell it.
///
///     connecting ─► (held) ─► attaching ─► open ─► ended
///
/// Requests may come before the session is there; they wait for it. Lives on its event loop.
final class ClientConnection: ServiceCaller, TurnReader {
    enum Phase {
        case connecting
        /// An operator has asked by a word, and what else comes is not looked at.
        case reporting
        /// The handshake waits for `ZooKeeperServer.releaseHandshakes`.
        case held(ConnectRequest)
        /// The service is asked whether the session may begin, or go on here.
        case attaching(ConnectRequest)
        case open
        /// Nothing more is read, and what is written leaves.
        case ended
    }

    /// Unique on the endpoint.
    let number: UInt32
    let endpoint: ZooKeeperEndpoint
    weak var socket: (any ClientSocket)?
    let address: String
    let anonymousClient: ClientLabel
    var phase = Phase.connecting
    var requests = RequestQueue()
    /// As whom the client is known; its session once it has one.
    var actor = TreeActor(session: SessionID(0), attachment: 0)
    var sessionTimeout: Int64 = 0
    var encryption = Encryption.none
    var exchange = DigestExchange()
    var kerberos: KerberosServer?
    /// Another thread checks a token. Later requests wait, because they must run with the identity that it proves.
    var awaitsKerberos: Bool = false
    /// For the server log.
    var authenticationFailure: String?
    /// Before anything else is heard of it.
    var mustProveIdentity: Bool
    var hasNamelessDigest: Bool = false
    /// With which the session may go on over another connection.
    var password: [UInt8] = []
    var watches = ClientWatches()
    var output = JuteWriter()
    var counters = ConnectionCounters()
    /// The session is over, and so is the connection once its client was told of everything up to this revision.
    var lastRevision: Int64?
    /// Whether anything has come since the session was last renewed.
    var wasHeard = true
    /// Nil before the session is requested, and in read-only mode.
    var confirmation: SessionConfirmation?
    /// Whether the client itself has closed the session, and so relies on it no longer.
    var hasClosedSession: Bool = false
    /// Whether a response in `output` waits for a renewal.
    var isResponseHeld: Bool = false
    var changes = ChangeOrder()
    /// That came while changes of its own were on their way.
    var heldChanges: [TreeChange] = []
    /// Syncs that the service has not confirmed yet. Later changes wait for them: a sync takes the revision
    /// at its confirmation, and that must not include a change whose response follows the sync's.
    var pendingSyncs: Int = 0
    private var revisionToHear: Int64?
    private var isDraining = false
    /// Whether it has a place among those whose turn to read comes.
    private var awaitsView = false
    var awaitsFeed = false
    /// Its change of the members, under the number of the request.
    var reconfiguring: (wanted: Reconfiguration, run: ReconfigurationRun, number: UInt32)?
    /// The requests to set an ACL that await their outcome, for the audit log.
    var pendingACLChanges: [(number: UInt32, path: [UInt8])] = []
    /// It was made while this process had no quorum, and ends when it has one.
    var isReadOnly = false
    /// On the clock of `TrafficRecord`: its beginning, and of a connection for reads alone when it was heard last.
    var heardAt = TrafficRecord.clock

    init(number: UInt32, endpoint: ZooKeeperEndpoint, address: String) {
        self.number = number
        self.endpoint = endpoint
        self.address = address
        anonymousClient = ClientLabel(address: address)
        mustProveIdentity = !endpoint.settings.authentication.requiredSchemes.isEmpty
        actor.isSuperuser = endpoint.settings.skipsACLs
        actor.identities = [ClientIdentity(scheme: Array("ip".utf8), id: Array(address.utf8))]
    }

    var isOpen: Bool { if case .open = phase { true } else { false } }
    var hasEnded: Bool { if case .ended = phase { true } else { false } }

    /// Whether more is asked than should wait here: the socket is not read until some of it is answered.
    var isOverloaded: Bool { requests.count >= 1000 }

    /// So much was read for the client that it is to take some of it first; the socket says when to go on.
    private(set) var awaitsRoom = false
    private static let unsentBytesLimit = 1 << 20
    private var hasRoom: Bool { output.bytes.count + requests.answeredBytes < Self.unsentBytesLimit }

    // MARK: What the client says

    /// One frame without its length.
    func receive(_ frame: UnsafeRawBufferPointer) {
        noteArrival(bytes: frame.count)
        wasHeard = true
        confirmation?.onHeard(at: endpoint.now)
        var reader = JuteReader(frame)
        if case .connecting = phase { return connect(&reader) }
        guard !hasEnded, let header = try? RequestHeader(reading: &reader) else { return end() }
        do throws(RequestFault) {
            let request = try ZooKeeperRequest(opcode: header.opcode, reading: &reader)
            guard admits(request) else { throw RequestFault.throttled }
            requests.append(
                request == .ping ? RequestHeader.pingXid : header.xid, .held(request), origin(header))
        } catch {
            guard error.ending != .closesAtOnce else { return end() }
            requests.append(header.xid, .faulty(error), origin(header))
        }
        advance()
    }

    // MARK: What the service answers

    var isOver: Bool { hasEnded }

    func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
        let number = UInt32(tag)
        if number == Self.reconfiguration { return onReconfigurationAnswer(answer) }
        guard case .success(let answer) = answer else {
            // Whether it has taken effect nobody knows, and a client learns that by the end of its connection.
            return end()
        }
        switch (phase, number) {
        case (.attaching(let request), Self.catchUp): onCaughtUp(request)
        case (.attaching(let request), Self.attachment): onAttachment(answer, request)
        case (.open, Self.renewal): onRenewed()
        default: onReply(number, answer)
        }
    }

    // MARK: Getting on

    /// Begins what may begin, and tells what has its answer. What has to read waits for a view unless one is given.
    func advance(in view: TreeView? = nil) {
        guard isOpen else { return }
        begin(in: view)
        tell()
        if isDraining, requests.isEmpty, !isResponseHeld { end() }
    }

    private func begin(in view: TreeView?) {
        while reconfiguring == nil, !awaitsKerberos, let number = requests.next {
            let state = requests.stateOfNext
            renewSessionIfDue()
            guard hasRoom else {
                awaitsRoom = true
                return
            }
            if refuseWithoutQuorum(number, state) { continue }
            switch state {
            case _ where mustProveIdentity && !state.isProof:
                guard requests.isSettled else { return }
                requests.begin(.reading)
                requests.answer(
                    number, .refused(.sessionClosedForWantOfSASL), revision: 0, endsConnection: true)
            case .held(.change(let change)):
                guard pendingSyncs == 0 else { return }
                if case .setAccess(let path, _, _) = change.operation {
                    pendingACLChanges.append((number, path))
                }
                submit([change.operation], number) { .change(wantsStat: change.wantsStat, number: $0) }
            case .held(.multi(let changes)) where !changes.isEmpty:
                guard pendingSyncs == 0 else { return }
                submit(changes.map(\.operation), number) { .multi(changes, number: $0) }
            case .held(.sync(let path)):
                pendingSyncs += 1
                requests.begin(.asked(.sync(path)))
                endpoint.submit(.linearizableRead, for: self, number)
            case .held(.closeSession):
                guard pendingSyncs == 0 else { return }
                requests.begin(.asked(.close))
                let command = TreeCommand.closeSession(actor.session, attachment: actor.attachment)
                endpoint.submit(request(for: command), for: self, number)
            case .held(.ping):
                guard requests.isSettled, mayRespond else { return }
                requests.begin(.reading)
                requests.answer(number, .done, revision: 0)
            case .held(let request):
                // It is to see the changes before it.
                guard requests.isSettled, mayRespond else { return }
                guard let view else {
                    if !awaitsView { endpoint.awaitView(self) }
                    awaitsView = true
                    return
                }
                guard !mustHearFirst(request, view) else { return }
                // What it tells by itself comes behind what was asked earlier.
                tell()
                requests.begin(.reading)
                if let reply = answer(request, in: view, number) {
                    requests.answer(number, reply, revision: view.revision)
                }
            case .faulty(let fault):
                guard requests.isSettled else { return }
                requests.begin(.reading)
                requests.answer(
                    number, .refused(fault.error), revision: 0,
                    endsConnection: fault.ending == .closesAfterReply)
            case .asked, .reading, .answered: preconditionFailure("\(state) is not yet begun")
            }
            if hasEnded { return }
        }
    }

    /// Who asks after a watch, or takes it back, has heard of everything that happened until then.
    private func mustHearFirst(_ request: ZooKeeperRequest, _ view: TreeView) -> Bool {
        switch request {
        case .checkWatches, .removeWatches: break
        default: return false
        }
        let revision = revisionToHear ?? view.revision
        guard !watches.isEmpty, endpoint.told < revision else {
            revisionToHear = nil
            return false
        }
        revisionToHear = revision
        if !awaitsFeed { endpoint.awaitFeed(self) }
        awaitsFeed = true
        return true
    }

    /// The client can take more.
    func onRoom() {
        awaitsRoom = false
        advance()
    }

    func onView(_: any OrderedReader, within _: WorkAllowance) {
        awaitsView = false
        advance(in: endpoint.view)
    }

    func onNoView(_ error: any Error) {
        endpoint.note(failedReading: error)
        end()
    }

    /// It has ended already.
    func onStop() {}

    private func submit(
        _ operations: [TreeOperation], _ number: UInt32, _ question: (Int64) -> RequestQueue.Question
    ) {
        (actor.number, actor.predecessor) = changes.next()
        let operations = endpoint.settings.authentication.judged(operations)
        var request = TreeChangeRequest(operations, by: actor, at: endpoint.wallTime)
        request.enforcesQuotas = endpoint.settings.enforcesQuotas
        requests.begin(.asked(question(actor.number)))
        endpoint.submit(self.request(for: .change(request)), for: self, number)
    }

    // MARK: The end

    /// What has arrived is served, and the connection ends.
    func drain() {
        isDraining = true
        if requests.isEmpty, !isResponseHeld { end() }
    }

    /// What is written leaves if `maySend`; the session goes on, where there is one, until its time is over.
    func end() {
        guard !hasEnded else { return }
        phase = .ended
        if encryption == .begun { endpoint.traffic.failedHandshakes += 1 }
        endpoint.remove(self)
        socket?.flush(endsAfterwards: true)
    }
}

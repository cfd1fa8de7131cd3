import ChubbyProtocol
import Coordination
import Endpoints
import Listening
import NIOCore

/// What answers a cell's clients: the master's host, or a proxy. Used on the desk's event loop only.
package protocol CellBackend: AnyObject {
    /// A call, a cancellation or a renewal. Answers go to `CellDesk.deliver`.
    func take(_ input: MasterInput)
    /// All that had arrived on a connection was taken.
    func onReadComplete()
    /// Nil unless the backend knows the caller's session.
    func principal(of caller: Caller) -> String?
    /// Calls `body` with a view of the store that has every completed write, or with nil if the backend has
    /// none. If `body` throws an error of the store, it is called again with nil.
    func readLinearizably(_ body: @escaping (CellReader?) throws -> Void)
}

extension CellBackend {
    package func principal(of caller: Caller) -> String? { nil }
    package func readLinearizably(_ body: @escaping (CellReader?) throws -> Void) { try? body(nil) }
}

/// Hears what the backend says of a session.
protocol SessionLink: AnyObject {
    func send(_ update: SessionUpdate)
    func hangUp(_ refusal: CellRefusal)
}

/// How the backend responds to a call.
enum BackendReply {
    case ready(Result<CellAnswer, CellRefusal>)
    /// Reads the result from the store, which takes too long for the event loop.
    case deferred(@Sendable () -> Result<CellAnswer, CellRefusal>)

    var refusal: CellRefusal? { if case .ready(.failure(let refusal)) = self { refusal } else { nil } }
}

/// Numbers the calls and links of all connections, and finds them again for their answers.
///
/// All connections of a cell's clients are on one event loop, which is the master's: an invalidation crosses no thread.
package final class CellDesk: @unchecked Sendable {
    package let loop: any EventLoop
    /// Whether a client is who its certificate says. Otherwise the name that it gives is only a label.
    let needsCertificates: Bool
    /// Whether the backend is a proxy, whose clients all act as its own principal.
    let isProxy: Bool
    /// Where clients reach this member while it is the master; empty if that is not known.
    var ownAddress: String = ""
    let metrics: CellMetrics
    package weak var backend: (any CellBackend)?
    /// Reads and encodes large responses.
    let reads: ReadPool = ReadPool(.singleton, limit: 2)
    let traffic: ClientTraffic
    private let audit: AuditLog
    /// Who has made each call that may change a node, until it is answered.
    private var writers: [UInt64: ClientLabel] = [:]
    /// Those of these calls that no prefix quota may refuse.
    private(set) var callsPassingQuotas: Set<UInt64> = []
    private var lastNumber: UInt64 = 0
    private var calls: [UInt64: (BackendReply) -> Void] = [:]
    private var links: [UInt64: any SessionLink] = [:]
    private(set) var isStopped: Bool = false

    package init(
        on loop: any EventLoop, needsCertificates: Bool, isProxy: Bool = false,
        audit: AuditLog = AuditLog(), traffic: ClientTraffic = ClientTraffic(),
        metrics: CellMetrics = CellMetrics()
    ) {
        (self.isProxy, self.metrics) = (isProxy, metrics)
        self.traffic = traffic
        self.audit = audit
        self.loop = loop
        self.needsCertificates = needsCertificates
    }

    /// Takes a client's call, which counts toward its rate limit and the metrics.
    func call(
        _ method: CellMethod, _ request: CellRequest, from connection: ClientLabel,
        answer: @escaping (BackendReply) -> Void
    ) -> UInt64 {
        func client() -> ClientLabel {
            backend?.principal(of: request.caller).map { connection.naming($0.utf8) } ?? connection
        }
        let counted: (BackendReply) -> Void = { [metrics] reply in
            metrics.count(method.rawValue, refusal: reply.refusal)
            answer(reply)
        }
        let isAdmitted: Bool =
            isStopped || method.isExemptFromRateLimits
            || traffic.admits(
                on: .chubby, isWrite: request.mayChangeNode(by: method), key: request.targetName,
                from: client())
        return submit(
            method, request, from: connection, refusing: isAdmitted ? nil : .rateLimited, answer: counted)
    }

    /// Passes a call to the backend, unless there is a `refusal`. `connection` is nil for the desk's own calls.
    @discardableResult
    func submit(
        _ method: CellMethod, _ request: CellRequest, from connection: ClientLabel?,
        refusing refusal: CellRefusal? = nil, answer: @escaping (BackendReply) -> Void
    ) -> UInt64 {
        lastNumber += 1
        let (number, isWrite) = (lastNumber, request.mayChangeNode(by: method))
        calls[number] = { [audit, weak self] reply in
            guard let connection, method == .setAccess || reply.refusal?.kind == .denied else {
                return answer(reply)
            }
            let principal: String = self?.backend?.principal(of: request.caller) ?? ""
            Self.record(reply, to: method, request, by: connection.naming(principal.utf8), in: audit)
            answer(reply)
        }
        if let refusal: CellRefusal = isStopped ? Self.stopping : refusal {
            deliver(.answer(call: number, .failure(refusal)))
        } else {
            if isWrite { writers[number] = connection }
            backend?.take(.called(number, method, request))
        }
        return number
    }

    /// Makes a write for `synod admin undo`. `answer` receives nil if it has succeeded.
    package func restore(
        _ restoration: CellRestoration, for client: ClientLabel, answer: @escaping (CellRefusal?) -> Void
    ) {
        guard !isStopped, let backend else { return answer(.notMaster) }
        lastNumber += 1
        (calls[lastNumber], writers[lastNumber]) = ({ answer($0.refusal) }, client)
        if restoration.passesPrefixQuotas { callsPassingQuotas.insert(lastNumber) }
        backend.take(.restoring(lastNumber, restoration))
        backend.onReadComplete()
    }

    func writer(of call: UInt64) -> ClientLabel? { writers[call] }

    /// Adds a denied call, or one that sets the ACL names of a node, to the audit log.
    private static func record(
        _ reply: BackendReply, to method: CellMethod, _ request: CellRequest, by client: ClientLabel,
        in audit: AuditLog
    ) {
        guard method == .setAccess else {
            let action: String = "\(method.rawValue) \(AuditEvent.quoted(bytes: request.targetName))"
            return audit.denied(
                AuditEvent(api: "chubby", action: action, by: client), because: "permission denied")
        }
        let event = AuditEvent(
            api: "chubby", action: "set the ACL names of a node", caller: "session \(request.caller.session)",
            address: client.address)
        guard let refusal: CellRefusal = reply.refusal else { return audit.clientChanged(event) }
        audit.failed(event, because: "\(refusal.kind)")
    }

    /// Only a wait for a lock is worth ending.
    func cancel(_ call: UInt64, of method: CellMethod) {
        guard calls.removeValue(forKey: call) != nil else { return }
        metrics.countCancelled(method.rawValue)
        guard method == .acquire else { return }
        backend?.take(.cancelled(call: call))
        backend?.onReadComplete()
    }

    func open(_ link: any SessionLink) -> UInt64 {
        lastNumber += 1
        links[lastNumber] = link
        return lastNumber
    }

    func close(link: UInt64) { links[link] = nil }

    /// - Parameter certified: the name in the client's certificate.
    func keepAlive(_ message: KeepAlive, on link: UInt64, certified: String?) {
        guard !isStopped else { return deliver(.hangUp(link: link, Self.stopping)) }
        var message = message
        if needsCertificates {
            guard let certified else {
                let reason =
                    "a session requires a client certificate with a common name, over gRPC or HTTP/1.1"
                return deliver(.hangUp(link: link, CellRefusal(.denied, reason)))
            }
            message.principal = certified
        }
        backend?.take(.keptAlive(link: link, message))
    }

    /// What is for a client that has left is dropped.
    package func deliver(_ output: MasterOutput) {
        switch output {
        case .answer(let call, let result):
            writers[call] = nil
            callsPassingQuotas.remove(call)
            calls.removeValue(forKey: call)?(.ready(result))
        case .update(let link, let update): links[link]?.send(update)
        case .hangUp(let link, let refusal): links.removeValue(forKey: link)?.hangUp(refusal)
        case .confirm, .propose, .list: preconditionFailure("\(output) is for the master's host")
        }
    }

    /// Responds to a call with the result of `read`, which runs in the read pool.
    func deliver(to call: UInt64, reading read: @escaping @Sendable () -> Result<CellAnswer, CellRefusal>) {
        calls.removeValue(forKey: call)?(.deferred(read))
    }

    /// Sends every client to another member.
    package func stop() {
        isStopped = true
        for call in calls.keys { deliver(.answer(call: call, .failure(Self.stopping))) }
        for link in links.keys { deliver(.hangUp(link: link, Self.stopping)) }
    }

    private static let stopping = CellRefusal(.unavailable, "this member is stopping")
}

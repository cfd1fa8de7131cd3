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
}

/// Numbers the calls and links of all connections, and finds them again for their answers.
///
/// All connections of a cell's clients are on one event loop, which is the master's: an invalidation crosses no thread.
package final class CellDesk: @unchecked Sendable {
    package let loop: any EventLoop
    /// Whether a client is who its certificate says. Otherwise it is who it says.
    let needsCertificates: Bool
    package weak var backend: (any CellBackend)?
    /// Reads and encodes large responses.
    let reads: ReadPool = ReadPool(.singleton, limit: 2)
    private let audit: AuditLog
    private var lastNumber: UInt64 = 0
    private var calls: [UInt64: (BackendReply) -> Void] = [:]
    private var links: [UInt64: any SessionLink] = [:]
    private var isStopped = false

    package init(on loop: any EventLoop, needsCertificates: Bool, audit: AuditLog = AuditLog()) {
        self.audit = audit
        self.loop = loop
        self.needsCertificates = needsCertificates
    }

    func call(
        _ method: CellMethod, _ request: CellRequest,
        answer: @escaping (BackendReply) -> Void
    ) -> UInt64 {
        lastNumber += 1
        calls[lastNumber] = method == .setAccess ? audited(request, answer) : answer
        let number = lastNumber
        if isStopped {
            deliver(.answer(call: number, .failure(Self.stopping)))
        } else {
            backend?.take(.called(number, method, request))
        }
        return number
    }

    /// Adds an audit log entry to the answer of a call that sets the ACL names of a node.
    private func audited(
        _ request: CellRequest, _ answer: @escaping (BackendReply) -> Void
    ) -> (BackendReply) -> Void {
        let event = AuditEvent(
            api: "chubby", action: "set the ACL names of a node", caller: "session \(request.caller.session)",
            address: ClientOrigin.unknown.address)
        return { [audit] result in
            if case .ready(.failure(let refusal)) = result {
                audit.failed(event, because: "\(refusal.kind)")
            } else {
                audit.clientChanged(event)
            }
            answer(result)
        }
    }

    /// Only a wait for a lock is worth ending.
    func cancel(_ call: UInt64, of method: CellMethod) {
        guard calls.removeValue(forKey: call) != nil, method == .acquire else { return }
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
        if needsCertificates, message.caller.session == 0 {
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
        case .answer(let call, let result): calls.removeValue(forKey: call)?(.ready(result))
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

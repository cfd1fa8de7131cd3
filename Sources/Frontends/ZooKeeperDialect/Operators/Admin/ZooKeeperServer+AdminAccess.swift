import Coordination
import Endpoints
import HTTP
import NIOHTTP1

extension AdminCommand {
    /// Whether the command changes the server, or names znodes whatever their ACLs are.
    fileprivate var isPrivileged: Bool {
        switch self {
        case .connectionStatReset, .observerConnectionStatReset, .setTraceMask, .statReset, .dump, .watches,
            .watchesByPath:
            true
        case .configuration, .connections, .dirs, .environment, .getTraceMask, .hash, .initialConfiguration,
            .isReadOnly, .lastSnapshot, .leader, .monitor, .observers, .ruok, .serverStats, .stats,
            .systemProperties, .votingView, .watchSummary, .zabState:
            false
        }
    }
}

extension ZooKeeperServer {
    /// Once any API is secured, the privileged commands need an administrator. Returns nil if the command may run.
    func refusal(of command: AdminCommand, _ head: HTTPRequestHead, from origin: ClientOrigin) -> Page? {
        guard command.isPrivileged else { return nil }
        let secret: String = Self.secret(in: head.headers.first(name: "authorization")) ?? ""
        let superuser: String? = try? service.read {
            ZooKeeperAdministrators(settings).administrator(with: secret, in: $0)
        }
        guard
            case .refused(let reason) = settings.authorizer.authorize(
                .inspection, on: ZooKeeperAdministrators.name,
                standing: superuser == nil ? .unprivileged : .administrator, secret: secret, from: origin,
                service)
        else { return nil }
        let event = AuditEvent(
            api: ZooKeeperAdministrators.name, action: "run \(command.rawValue)", address: origin.address)
        settings.authorizer.audit.failed(event, because: reason)
        let remedy: String = "send the header Authorization: digest NAME:PASSWORD or Bearer TOKEN"
        return Page(
            .forbidden, type: "application/json",
            text: AdminAnswer.failure(of: command.rawValue, "permission denied: \(reason); \(remedy)")
                .apacheEncoded())
    }

    /// The credentials in an `Authorization` header of the AdminServer.
    static func secret(in authorization: String?) -> String? {
        let words: [Substring] = (authorization ?? "").split(separator: " ", maxSplits: 1)
        return words.count == 2 && ["digest", "Bearer"].contains(words[0]) ? String(words[1]) : nil
    }
}

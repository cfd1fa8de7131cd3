import Coordination

/// The one rule for cluster-wide operations, shared by all APIs of a member.
///
/// While no API is secured, every caller may perform them. As soon as one is, they require an administrator
/// of a secured API or a local administrator on a Unix socket, whichever port the request arrives on.
public struct ClusterAuthorizer: Sendable {
    /// The verdict of the API that received the request, by its own authentication.
    package enum Standing: Sendable {
        /// The API is secured and permits the operation to this caller.
        case administrator
        /// The API is open, or does not permit the operation to this caller.
        case unprivileged
    }

    package enum Decision: Sendable, Equatable {
        /// The API that received the request decides as it would alone.
        case leftToAPI
        /// The caller is the administrator described, of another API or on the local socket.
        case granted(to: String)
        /// The message says which credentials would be accepted.
        case refused(String)
    }

    private let checks: [any AdministratorCheck]
    public let audit: AuditLog
    public let traffic: ClientTraffic

    /// Without checks no API is secured.
    public init(
        checks: [any AdministratorCheck] = [], audit: AuditLog = AuditLog(),
        traffic: ClientTraffic = ClientTraffic()
    ) {
        self.traffic = traffic
        self.checks = checks
        self.audit = audit
    }

    /// - Parameters:
    ///   - api: the API that received the request.
    ///   - secret: the token in the request, which may belong to any API.
    package func authorize(
        _ operation: ClusterOperation, on api: String, standing: Standing, secret: String?,
        from origin: ClientOrigin, _ service: any CoordinationService
    ) -> Decision {
        if standing == .administrator { return .leftToAPI }
        return decide(operation, on: api, from: origin, service) { secured, view in
            try Self.administrator(with: secret, of: secured, besides: api, in: view)
        }
    }

    /// For a listener that belongs to no API and accepts a name and a password of any. Not for event loops.
    package func authorize(
        _ operation: ClusterOperation, name: String, password: String, from origin: ClientOrigin,
        _ service: any CoordinationService
    ) -> Decision {
        decide(operation, on: "", from: origin, service) { secured, view in
            for check in secured {
                if let found: String = try check.administrator(named: name, password: password, in: view) {
                    return "\(check.api) \(found)"
                }
            }
            return nil
        }
    }

    /// Whether cluster-wide operations need an administrator.
    package func isAnyAPISecured(_ service: any CoordinationService) -> Bool {
        (try? service.read { view in try checks.contains { try $0.isSecured(in: view) } }) ?? true
    }

    /// Whether an API other than `api` is secured.
    package func isAnyAPISecured(besides api: String, _ service: any CoordinationService) -> Bool {
        (try? service.read { view in try checks.contains { try $0.api != api && $0.isSecured(in: view) } })
            ?? true
    }

    private func decide(
        _ operation: ClusterOperation, on api: String, from origin: ClientOrigin,
        _ service: any CoordinationService,
        administrator: (_ secured: [any AdministratorCheck], any OrderedReader) throws -> String?
    ) -> Decision {
        // An API that is the only secured one sets up its administrators by its own rules.
        let relevant = checks.filter { operation != .administratorSetup || $0.api != api }
        guard !relevant.isEmpty else { return .leftToAPI }
        do {
            return try service.read { view in
                let secured = try relevant.filter { try $0.isSecured(in: view) }
                guard !secured.isEmpty else { return .leftToAPI }
                if let user = origin.localAdministrator { return .granted(to: "local user \(user)") }
                if let name = try administrator(secured, view) { return .granted(to: name) }
                let names = secured.map(\.api).joined(separator: ", ")
                return .refused(
                    "\(operation.rawValue) affects the whole cluster and requires an administrator of a "
                        + "secured API (\(names))")
            }
        } catch {
            return .refused("\(operation.rawValue) cannot be authorized because the store cannot be read")
        }
    }

    /// Whether a secret is that of an administrator of a secured API other than `api`. Nil if no other API
    /// is secured.
    package func recognizes(_ secret: String, on api: String, _ service: any CoordinationService) -> Bool? {
        try? service.read { view -> Bool? in
            let secured = try checks.filter { try $0.api != api && $0.isSecured(in: view) }
            guard !secured.isEmpty else { return nil }
            return try Self.administrator(with: secret, of: secured, besides: api, in: view) != nil
        }
    }

    private static func administrator(
        with secret: String?, of secured: [any AdministratorCheck], besides api: String,
        in view: any OrderedReader
    ) throws -> String? {
        guard let secret, !secret.isEmpty else { return nil }
        for check in secured where check.api != api {
            if let name = try check.administrator(with: secret, in: view) { return "\(check.api) \(name)" }
        }
        return nil
    }
}

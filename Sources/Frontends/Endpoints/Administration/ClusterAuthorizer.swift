import Coordination

/// The one rule for cluster-wide operations, shared by all APIs of a member.
///
/// While no API is secured, every caller may perform them. As soon as one is, they require an administrator
/// of a secured API or a local administrator on a Unix socket, whichever port the request arrives on.
///
/// An operation that exposes all data never shows a caller more than it could read anyway, unless it is an
/// administrator. So neither an application's certificate nor an open cluster suffices for such an operation while
/// another API is secured, or while an ACL restricts a znode or a Chubby node.
package struct ClusterAuthorizer: Sendable {
    /// The verdict of the API that received the request, by its own authentication.
    package enum Standing: Sendable {
        /// The API is secured and permits the operation to this caller.
        case administrator
        /// The API is secured by client certificates alone, so the caller may use all data of this one API.
        case certificateHolder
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
    package let audit: AuditLog
    package let traffic: ClientTraffic
    /// False with ZooKeeper's `skipACL`, under which a znode's ACL protects nothing.
    package var enforcesZnodeACLs: Bool = true

    /// Without checks no API is secured.
    package init(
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
        if standing == .administrator || standing == .certificateHolder && !operation.exposesAllData {
            return .leftToAPI
        }
        return decide(
            operation, on: api, hasCertificate: standing == .certificateHolder, from: origin, service
        ) { secured, view in
            try Self.administrator(with: secret, of: secured, besides: api, in: view)
        }
    }

    /// For a listener that belongs to no API and accepts a name and a password of any. Not for event loops.
    package func authorize(
        _ operation: ClusterOperation, name: String, password: String, from origin: ClientOrigin,
        _ service: any CoordinationService
    ) -> Decision {
        decide(operation, on: "", hasCertificate: false, from: origin, service) { secured, view in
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

    /// Whether an ACL restricts a znode or a Chubby node. It scans their metadata.
    package func holdsRestrictedNode(_ service: any CoordinationService) -> Bool {
        (try? service.read { view in try restrictedNode(in: view) != nil }) ?? true
    }

    private func decide(
        _ operation: ClusterOperation, on api: String, hasCertificate: Bool, from origin: ClientOrigin,
        _ service: any CoordinationService,
        administrator: (_ secured: [any AdministratorCheck], any OrderedReader) throws -> String?
    ) -> Decision {
        // An API that is the only secured one sets up its administrators by its own rules, and trusts its certificates.
        let isOwnAPIExempt: Bool = operation == .administratorSetup || hasCertificate
        let relevant = checks.filter { !isOwnAPIExempt || $0.api != api }
        let respectsNodeACLs: Bool = operation.exposesAllData && origin.localAdministrator == nil
        guard !relevant.isEmpty || respectsNodeACLs else { return .leftToAPI }
        do {
            return try service.read { view in
                let secured = try relevant.filter { try $0.isSecured(in: view) }
                if secured.isEmpty {
                    guard respectsNodeACLs, let node: String = try restrictedNode(in: view) else {
                        return .leftToAPI
                    }
                    return .refused(
                        "\(operation.rawValue) requires an administrator, because an ACL restricts \(node); use "
                            + "synod admin or a Unix socket on the member's machine, or configure an administrator, "
                            + "such as ZooKeeper's superuser")
                }
                if let user = origin.localAdministrator { return .granted(to: "local user \(user)") }
                if let name = try administrator(secured, view) { return .granted(to: name) }
                let names = secured.map(\.api).joined(separator: ", ")
                return .refused(
                    "\(operation.rawValue) affects the whole cluster and requires an administrator of a "
                        + "secured API (\(names))"
                        + (hasCertificate
                            ? "; a client certificate is not enough, so present such an administrator's "
                                + "credentials, or use synod admin on the member's machine" : ""))
            }
        } catch {
            return .refused("\(operation.rawValue) cannot be authorized because the store cannot be read")
        }
    }

    /// The kind of node that an ACL restricts, or nil if there is none.
    ///
    /// The store keeps no count of them, so this scans the nodes' metadata. It runs only for the rare operations that expose
    /// all data, and never for an administrator or while another API is secured.
    private func restrictedNode(in view: any OrderedReader) throws -> String? {
        if enforcesZnodeACLs, try TreeReader(view).hasRestrictedNode() { return "a znode" }
        return try CellReader(view).hasRestrictedNode() ? "a Chubby node" : nil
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

import Coordination

/// Tells `ClusterAuthorizer` whether one API is secured, and recognizes its administrators on the ports of
/// the other APIs. Called on any thread.
package protocol AdministratorCheck: Sendable {
    /// The API's name, as in `--apis`.
    var api: String { get }

    /// Whether the API restricts its clients, by the member's settings or by what the store holds.
    func isSecured(in view: any OrderedReader) throws -> Bool

    /// Describes the administrator that the secret belongs to, for the audit log. Returns nil for any other
    /// secret, and throws only if the store cannot be read.
    func administrator(with secret: String, in view: any OrderedReader) throws -> String?

    /// As `administrator(with:in:)`, for a name and a password. It may compute a slow password hash, so do not call it
    /// on an event loop.
    func administrator(named name: String, password: String, in view: any OrderedReader) throws -> String?
}

extension AdministratorCheck {
    /// An API whose secrets have no user name takes its own name for one, as in `consul:TOKEN`.
    package func administrator(named name: String, password: String, in view: any OrderedReader) throws
        -> String?
    {
        try administrator(with: name == api ? password : "\(name):\(password)", in: view)
    }
}

/// The check of an API that is secured by its settings and has no secret that works on another API's port.
package struct SecuredWithoutSecrets: AdministratorCheck {
    package let api: String

    package init(api: String) { self.api = api }

    package func isSecured(in view: any OrderedReader) -> Bool { true }
    package func administrator(with secret: String, in view: any OrderedReader) -> String? { nil }
}

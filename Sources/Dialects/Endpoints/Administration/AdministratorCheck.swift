import Coordination

/// Tells `ClusterAuthorizer` whether one API is secured, and recognizes its administrators on the ports of
/// the other APIs. Called on any thread.
public protocol AdministratorCheck: Sendable {
    /// The API's name, as in `--apis`.
    var api: String { get }

    /// Whether the API restricts its clients, by the member's settings or by what the store holds.
    func isSecured(in view: any OrderedReader) throws -> Bool

    /// Describes the administrator that the secret belongs to, for the audit log. Returns nil for any other
    /// secret, and throws only if the store cannot be read.
    func administrator(with secret: String, in view: any OrderedReader) throws -> String?
}

/// The check of an API that is secured by its settings and has no secret that works on another API's port.
public struct SecuredWithoutSecrets: AdministratorCheck {
    public let api: String

    public init(api: String) { self.api = api }

    public func isSecured(in view: any OrderedReader) -> Bool { true }
    public func administrator(with secret: String, in view: any OrderedReader) -> String? { nil }
}

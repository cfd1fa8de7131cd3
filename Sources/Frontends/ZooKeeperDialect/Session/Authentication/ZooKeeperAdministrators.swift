import Coordination
import Endpoints
import TextForms

/// Recognizes ZooKeeper's superusers by a secret of the form `NAME:PASSWORD`.
package struct ZooKeeperAdministrators: AdministratorCheck {
    static let name: String = "zookeeper"

    private let settings: ZooKeeperSettings

    package init(_ settings: ZooKeeperSettings) { self.settings = settings }

    package var api: String { Self.name }

    package func isSecured(in view: any OrderedReader) -> Bool { settings.isSecured }

    package func administrator(with secret: String, in view: any OrderedReader) -> String? {
        let bytes = Array(secret.utf8)
        guard let colon = bytes.firstIndex(of: UInt8(ascii: ":")) else { return nil }
        let name = "superuser \(AuditEvent.quoted(bytes: bytes[..<colon]))"
        let hash = settings.authentication.digestAlgorithm.hash(bytes)
        if let digest = settings.superDigest,
            MessageCode.areEqual(digest, bytes[...colon] + Base64.encode(hash))
        {
            return name
        }
        let user = String(decoding: bytes[..<colon], as: UTF8.self)
        guard settings.authentication.isSuperUser(user),
            let password = settings.authentication.passwords[user],
            MessageCode.areEqual(
                hash, settings.authentication.digestAlgorithm.hash(Array("\(user):\(password)".utf8)))
        else { return nil }
        return name
    }
}

extension ZooKeeperSettings {
    /// Whether the operator has configured any authentication. An ACL on a node does not count: any client
    /// can set one, and could lock the operator out of the cluster that way. `ClusterAuthorizer` still keeps such a
    /// node out of an anonymous backup.
    package var isSecured: Bool {
        superDigest != nil || authentication.takesCertificates || authentication.offersSASL
            || !authentication.requiredSchemes.isEmpty
    }
}

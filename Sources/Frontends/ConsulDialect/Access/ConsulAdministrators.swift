import Coordination
import Endpoints

/// Recognizes Consul's administrators, the tokens with `acl = "write"`, which can grant themselves anything.
package struct ConsulAdministrators: AdministratorCheck {
    static let name: String = "consul"

    private let access: AccessDesk
    private let requiresCertificates: Bool

    package init(_ settings: ConsulSettings) {
        access = AccessDesk(settings.access, datacenter: settings.datacenter)
        requiresCertificates = settings.requiresCertificates
    }

    package var api: String { Self.name }

    package func isSecured(in view: any OrderedReader) -> Bool {
        access.settings.isOn || requiresCertificates
    }

    package func administrator(with secret: String, in view: any OrderedReader) throws -> String? {
        guard access.settings.isOn, AccessToken.isCredential(secret) else { return nil }
        let reader = CatalogReader(view)
        // The initial management token is stored only with the first request to Consul's API.
        if MessageCode.areEqual(Array(secret.utf8), Array(access.settings.managementToken.utf8)),
            try reader.document(.policy, AccessDesk.managementPolicy) == nil
        {
            return "initial management token"
        }
        do {
            let rights = try access.rights(of: secret, in: reader)
            return rights.hasRuleAllowing(.write, .acl) ? rights.holder : nil
        } catch is ConsulFault { return nil }
    }
}

extension AccessToken {
    /// Whether the secret proves anything. Every client knows the anonymous token's.
    static func isCredential(_ secret: String) -> Bool {
        !secret.isEmpty && secret.lowercased() != anonymousSecret
    }
}

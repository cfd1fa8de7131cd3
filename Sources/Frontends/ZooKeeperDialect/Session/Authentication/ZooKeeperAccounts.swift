import Coordination
import Endpoints
import TextForms

/// Logs ZooKeeper's superusers, SASL users and `digest` identities in to the web console.
package struct ZooKeeperAccounts: AccountProvider {
    private let settings: ZooKeeperSettings

    package init(_ settings: ZooKeeperSettings) { self.settings = settings }

    package var api: ClientAPI { .zookeeper }

    package func acceptsLogins(in view: any OrderedReader) -> Bool { true }

    package func logIn(name: String, password: String, in view: any OrderedReader) -> Login? {
        let secret: String = "\(name):\(password)"
        let hash: [UInt8] = settings.authentication.digestAlgorithm.hash(Array(secret.utf8))
        let account: Account
        if ZooKeeperAdministrators(settings).administrator(with: secret, in: view) != nil {
            account = Account(principal: "super:\(name)", isAdministrator: true, rights: .zookeeper([]))
        } else if let known: String = settings.authentication.passwords[name] {
            guard
                MessageCode.areEqual(
                    hash, settings.authentication.digestAlgorithm.hash(Array("\(name):\(known)".utf8)))
            else { return nil }
            account = Account(
                principal: "sasl:\(name)", isAdministrator: false,
                rights: .zookeeper([ClientIdentity("sasl", name)]))
        } else {
            let schemes: [String] = settings.authentication.requiredSchemes
            guard schemes.isEmpty || schemes.contains("digest"), !settings.authentication.takesCertificates,
                !name.isEmpty, !name.contains(":"),
                settings.superDigest?.starts(with: "\(name):".utf8) != true
            else { return nil }
            let identity = ClientIdentity(
                scheme: Array("digest".utf8), id: "\(name):".utf8 + Base64.encode(hash))
            account = Account(
                principal: "digest:\(name)", isAdministrator: false, isVerified: false,
                rights: .zookeeper([identity]))
        }
        return Login { _ in account }
    }
}

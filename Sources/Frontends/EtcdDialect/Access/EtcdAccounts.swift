import Coordination
import Endpoints

/// Logs etcd's users in to the web console.
package struct EtcdAccounts: AccountProvider {
    package init() {}

    package var api: ClientAPI { .etcd }

    package func acceptsLogins(in view: any OrderedReader) throws -> Bool {
        try UserReader(view).rules().areEnabled
    }

    package func logIn(name: String, password: String, in view: any OrderedReader) throws -> Login? {
        let bytes: [UInt8] = Array(name.utf8)
        guard let hash: [UInt8] = try UserReader(view).user(bytes)?.passwordHash,
            PasswordHash.matches(hash, password)
        else { return nil }
        return Login { (view: any OrderedReader) in
            let users = UserReader(view)
            let rules: Coordination.AccessRules = try users.rules()
            guard rules.areEnabled, try users.user(bytes)?.passwordHash == hash else { return nil }
            let grants: KeyGrants = try users.grants(of: bytes)
            return Account(
                principal: name, isAdministrator: grants.areAdministrators,
                rights: .etcd(ActingUser(name: bytes, rulesRevision: rules.revision), grants))
        }
    }
}

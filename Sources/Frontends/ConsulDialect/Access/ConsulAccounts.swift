import Coordination
import Endpoints

/// Logs the holders of Consul's ACL tokens in to the web console. The password is the token's secret ID.
package struct ConsulAccounts: AccountProvider {
    private let access: AccessDesk
    private let administrators: ConsulAdministrators

    package init(_ settings: ConsulSettings) {
        access = AccessDesk(settings.access, datacenter: settings.datacenter)
        administrators = ConsulAdministrators(settings)
    }

    package var api: ClientAPI { .consul }

    package func acceptsLogins(in view: any OrderedReader) -> Bool { access.settings.isOn }

    package func logIn(name: String, password: String, in view: any OrderedReader) throws -> Login? {
        guard try account(of: password, in: view) != nil else { return nil }
        return Login { try account(of: password, in: $0) }
    }

    private func account(of secret: String, in view: any OrderedReader) throws -> Account? {
        guard access.settings.isOn, AccessToken.isCredential(secret) else { return nil }
        let administrator: String? = try administrators.administrator(with: secret, in: view)
        do {
            let rights: AccessRights = try access.rights(of: secret, in: CatalogReader(view))
            return Account(
                principal: rights.accessor, isAdministrator: administrator != nil,
                rights: .consul(TokenRights(rights: rights, listsNeedRight: access.settings.listsNeedRight)))
        } catch is ConsulFault {
            // The initial management token is stored only with the first request to Consul's API.
            return administrator.map {
                Account(
                    principal: $0, isAdministrator: true,
                    rights: .consul(TokenRights(rights: .unlimited, listsNeedRight: false)))
            }
        }
    }
}

private struct TokenRights: ConsulRights {
    let rights: AccessRights
    let listsNeedRight: Bool

    func mayList(key: [UInt8]) -> Bool { rights.allows(listsNeedRight ? .list : .read, .key, key) }
    func mayRead(key: [UInt8]) -> Bool { rights.allows(.read, .key, key) }
    func mayWrite(key: [UInt8]) -> Bool { rights.allows(.write, .key, key) }
    func mayWrite(below prefix: [UInt8]) -> Bool { rights.allowsWriting(below: prefix) }
    func mayRead(service name: [UInt8]) -> Bool { rights.allows(.read, .service, name) }
    func mayRead(node name: [UInt8]) -> Bool { rights.allows(.read, .node, name) }
    func mayRead(sessionsOf node: String) -> Bool { rights.allows(.read, .session, node) }
    var mayReadACLs: Bool { rights.allows(.read, .acl) }
}

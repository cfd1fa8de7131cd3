import ChubbyProtocol
import Coordination
import Endpoints

/// Who uses the console, and what the rules of each API let them do.
///
/// An administrator of a secured API may do everything, as in the admin API. Any other account reaches only its own API.
/// While no API is secured, only the ACLs of znodes and Chubby nodes restrict anybody.
struct Viewer: Sendable {
    let account: Account?
    let isClusterSecured: Bool
    let isAdministrator: Bool
    let label: ClientLabel

    init(account: Account?, origin: ClientLabel, isClusterSecured: Bool, hasTrustedCertificate: Bool = false)
    {
        (self.account, self.isClusterSecured) = (account, isClusterSecured)
        isAdministrator = hasTrustedCertificate || account?.isAdministrator == true
        label = origin.naming(
            (account?.principal ?? (hasTrustedCertificate ? "console:certificate" : "console")).utf8)
    }

    var needsLogin: Bool { isClusterSecured && !isAdministrator && account == nil }
    /// The rule for cluster-wide operations.
    var mayAdminister: Bool { isAdministrator || !isClusterSecured }

    /// Tells apart the accounts whose unsaved text a browser keeps. A name is not enough: two APIs can have the same one, and
    /// anybody can log in under a `digest` name with another password. Of that password's hash it includes only 48 bits.
    var draftOwner: String {
        switch account?.rights {
        case nil: return label.principal
        case .etcd?: return "etcd \(label.principal)"
        case .consul?: return "consul \(label.principal)"
        case .zookeeper(let identities)?:
            let hashes: [String] = identities.map {
                String(decoding: $0.id.suffix(10).dropLast(2), as: UTF8.self)
            }
            return "zookeeper \(label.principal) \(account?.isVerified == true ? "" : hashes.joined())"
        }
    }

    func mayUse(_ api: DataAPI) -> Bool {
        switch (api, account?.rights) {
        case (.etcd, .etcd?), (.zookeeper, .zookeeper?), (.consul, .consul?): true
        default: mayAdminister
        }
    }

    // MARK: etcd

    func mayRead(_ range: KeyRange) -> Bool {
        if !isAdministrator, case .etcd(_, let grants)? = account?.rights {
            grants.mayRead(range)
        } else {
            mayAdminister
        }
    }

    func mayWrite(_ range: KeyRange) -> Bool {
        if !isAdministrator, case .etcd(_, let grants)? = account?.rights {
            grants.mayWrite(range)
        } else {
            mayAdminister
        }
    }

    /// The state machine checks the rights of this user for every write.
    func etcdUser(_ rules: AccessRules) -> ActingUser? {
        if case .etcd(let user, _)? = account?.rights { return user }
        // The user root exists while authentication is enabled.
        return isAdministrator && rules.areEnabled
            ? ActingUser(name: Array("root".utf8), rulesRevision: rules.revision) : nil
    }

    // MARK: ZooKeeper

    func actor(session: SessionID = SessionID(0), attachment: Int64 = 0) -> TreeActor {
        var actor = TreeActor(session: session, attachment: attachment)
        actor.isSuperuser = isAdministrator
        if case .zookeeper(let identities)? = account?.rights { actor.identities = identities }
        if !provesNothing { actor.identities.append(ClientIdentity("ip", label.address)) }
        return actor
    }

    /// Anybody can log in with a made-up `digest` identity, which must not open a secured cluster.
    private var provesNothing: Bool { isClusterSecured && !isAdministrator && account?.isVerified != true }

    func may(_ permission: Permissions, by access: [AccessEntry]) -> Bool {
        guard mayUse(.zookeeper) else { return false }
        guard provesNothing else { return actor().may(permission, by: access) }
        let named: [AccessEntry] = access.filter { $0.identity != .anyone }
        return !named.isEmpty && actor().may(permission, by: named)
    }

    // MARK: Consul and Chubby

    func consulAllows(_ question: (any ConsulRights) -> Bool) -> Bool {
        if !isAdministrator, case .consul(let rights)? = account?.rights {
            question(rights)
        } else {
            mayAdminister
        }
    }

    /// Chubby has no passwords, so a viewer has no principal there.
    func passes(chubbyACL name: String) -> Bool {
        isAdministrator || !isClusterSecured && CellReader.isOpenToAll(acl: name)
    }
}

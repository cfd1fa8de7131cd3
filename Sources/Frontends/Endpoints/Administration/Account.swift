import Coordination

/// A principal of one API and what it may do, according to one view of the store.
package struct Account: Sendable {
    package enum Rights: Sendable {
        case etcd(ActingUser, KeyGrants)
        case zookeeper([ClientIdentity])
        case consul(any ConsulRights)
    }

    /// As the change history names it.
    package let principal: String
    /// Whether it may perform cluster-wide operations.
    package let isAdministrator: Bool
    /// False for ZooKeeper's `digest` scheme, which accepts any password.
    package let isVerified: Bool
    package let rights: Rights

    package init(principal: String, isAdministrator: Bool, isVerified: Bool = true, rights: Rights) {
        (self.principal, self.isAdministrator, self.isVerified, self.rights) = (
            principal, isAdministrator, isVerified, rights
        )
    }
}

package protocol ConsulRights: Sendable {
    func mayRead(key: [UInt8]) -> Bool
    /// With `enable_key_list_policy`, it takes more to learn the name of a key than to read it.
    func mayList(key: [UInt8]) -> Bool
    func mayWrite(key: [UInt8]) -> Bool
    func mayWrite(below prefix: [UInt8]) -> Bool
    func mayRead(service name: [UInt8]) -> Bool
    func mayRead(node name: [UInt8]) -> Bool
    func mayRead(sessionsOf node: String) -> Bool
    var mayReadACLs: Bool { get }
}

/// Credentials that have been checked once.
package struct Login: Sendable {
    /// Returns nil once the credentials are no longer valid. It is cheap enough for every request.
    package let account: @Sendable (any OrderedReader) throws -> Account?

    package init(account: @escaping @Sendable (any OrderedReader) throws -> Account?) {
        self.account = account
    }
}

/// Checks the credentials of one API for the web console. Called on any thread but an event loop.
package protocol AccountProvider: Sendable {
    var api: ClientAPI { get }
    func acceptsLogins(in view: any OrderedReader) throws -> Bool
    /// Returns nil for wrong credentials.
    func logIn(name: String, password: String, in view: any OrderedReader) throws -> Login?
}

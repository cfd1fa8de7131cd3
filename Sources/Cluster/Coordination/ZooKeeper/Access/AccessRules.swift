/// Who may do what, as ZooKeeper's schemes have it.
extension TreeActor {
    public func may(_ permission: Permissions, by access: [AccessEntry]) -> Bool {
        permissions(by: access).contains(permission)
    }

    /// What the entries let the actor do, all together. Where there are none at all everybody may do everything.
    func permissions(by access: [AccessEntry]) -> Permissions {
        if isSuperuser || access.isEmpty || access == AccessEntry.open { return .all }
        var granted: Permissions = []
        for entry in access where !granted.isSuperset(of: entry.permissions) {
            if entry.identity == .anyone || identities.contains(where: { $0.matches(entry.identity) }) {
                granted.formUnion(entry.permissions)
            }
        }
        return granted
    }

    /// A list that takes more is invalid: it goes with every change of its node.
    static let mostAccessBytes = 16 << 10

    /// The entries that a node is to have, without repetition: those of the scheme `auth` stand for everybody as whom the
    /// actor is known. Throws `TreeRefusal.invalidAccess` where none is left, one is of no known form, or they are too
    /// many.
    func settled(_ access: [AccessEntry]) throws(TreeRefusal) -> [AccessEntry] {
        if access == AccessEntry.open { return access }
        var settled: [AccessEntry] = []
        var known: Set<AccessEntry> = []
        var bytes = 0
        func add(_ entry: AccessEntry) throws(TreeRefusal) {
            guard known.insert(entry).inserted else { return }
            settled.append(entry)
            bytes += 4 + entry.identity.scheme.count + entry.identity.id.count
            if bytes > Self.mostAccessBytes { throw .invalidAccess }
        }
        for entry in access {
            if entry.identity == .anyone {
                try add(entry)
            } else if entry.identity.scheme == ClientIdentity.own {
                let proven = identities.filter { $0.isProof }
                guard !proven.isEmpty else { throw .invalidAccess }
                for identity in proven { try add(AccessEntry(entry.permissions, identity)) }
            } else {
                guard entry.identity.isWellFormed else { throw .invalidAccess }
                try add(entry)
            }
        }
        guard !settled.isEmpty else { throw .invalidAccess }
        return settled
    }
}

extension ClientIdentity {
    fileprivate static let own = Array("auth".utf8)
    private static let address = Array("ip".utf8)
    private static let digest = Array("digest".utf8)
    /// By the name in a certificate.
    public static let certificate = Array("x509".utf8)
    /// By an exchange in which the client proves that it knows a secret.
    public static let sasl = Array("sasl".utf8)
    private static let everySASLUser = Array("super".utf8)

    /// Whether it tells who somebody is, and not where or how mighty.
    fileprivate var isProof: Bool { [Self.digest, Self.certificate, Self.sasl].contains(scheme) }

    /// Whether a list of access may name it: a scheme by which nobody can be known here would shut everybody out.
    fileprivate var isWellFormed: Bool {
        switch scheme {
        case Self.address: AddressBlock(id) != nil
        case Self.digest: Self.isUserAndDigest(id)
        // Who can be known so depends on the server: it judges what its clients write.
        case Self.certificate, Self.sasl: true
        default: false
        }
    }

    /// As Apache's server takes them, which overlooks colons at the end.
    private static func isUserAndDigest(_ id: [UInt8]) -> Bool {
        var parts = id.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        while parts.last?.isEmpty == true { parts.removeLast() }
        return parts.count == 2
    }

    /// Whether who is known as this is meant by `other` in a list.
    fileprivate func matches(_ other: ClientIdentity) -> Bool {
        guard scheme == other.scheme else { return false }
        // Apache's servers let the SASL user of that name pass for any other.
        if scheme == Self.sasl, id == Self.everySASLUser { return true }
        guard scheme == Self.address else { return id == other.id }
        guard let block = AddressBlock(other.id), let address = AddressBlock(id) else { return false }
        return block.contains(address)
    }
}

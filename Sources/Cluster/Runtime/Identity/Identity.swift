import Automata
import Lifecycle
import Member
import WriteAheadLog

/// Who this process is, so that members agree on everybody's number without talking.
struct Identity: Hashable, Sendable {
    typealias Member = Roster.Entry

    var clusterID: UInt64
    var memberID: ProcessID
    /// All members of the options, in ascending order of their ids.
    var members: [Member]
    /// Whether the process joins a cluster that exists, and has not learnt its configuration.
    var isJoining: Bool

    /// Sentences about options that are passed over because the data directory says otherwise.
    var notices: [String] = []

    /// Who a data directory belongs to decides, once it belongs to somebody: then the options that describe a first
    /// start (the initial cluster, its token and state) are passed over, with a notice
    /// where they would have made another member or cluster. Refused is only a directory of one member under the
    /// address of another, unless its name shows that it has moved there.
    ///
    /// - Parameter first: what the directory says about its first start; nil where an earlier version made it.
    static func settled(
        _ options: ServerOptions, owner: DataDirectory.Identity?, first: FirstMembers?
    ) throws -> Identity {
        guard let owner else { return try Identity(options, owner: nil) }
        if owner.formation == nil { try first?.checkRestoredAlone(against: options) }
        let told = try? Identity(options, owner: owner, origin: first?.origin)
        var identity = Identity(
            clusterID: owner.clusterID, memberID: ProcessID(owner.memberID),
            members: first?.members ?? told?.members ?? [],
            isJoining: first?.isJoining ?? (options.clusterState == .existing))
        if told?.clusterID == identity.clusterID, told?.memberID == identity.memberID { return identity }
        let name = identity.ownName
        let advertised = options.advertisePeerURLs.compactMap { try? PeerURL($0).description }.sorted()
        // Who has joined was given its id, which nobody can tell from its options.
        let own = identity.members.first { $0.id == identity.memberID }
        if identity.isJoining, own?.peerURLs.sorted() == advertised { return identity }
        let confused = identity.members.first {
            $0.id != identity.memberID && $0.peerURLs.sorted() == advertised
        }
        if let confused, !mayHaveMoved(own, to: confused, options) {
            let alternative: String =
                confused.name == options.name ? "" : ", or with --join if it has moved to this address"
            throw ServerError(
                .foreignDirectory,
                """
                the data directory \(options.dataDirectory) belongs to \(name), but the advertised peer URLs \
                \(advertised.joined(separator: ", ")) belong to \(Self.label(of: confused)). Start each member with its \
                own data directory\(alternative)
                """)
        }
        if options.statesCurrentAddress, first != nil { return identity }
        let hasName: Bool = own?.name.isEmpty == false
        identity.notices.append(
            "\(options.dataDirectory) already belongs to \(hasName ? "\(name), " : "")\(owner): ignoring the different "
                + "settings for the initial cluster, its token and its state")
        return identity
    }

    /// Whether the options may be those of `own` at the first address of `other`, rather than those of `other`.
    private static func mayHaveMoved(_ own: Member?, to other: Member, _ options: ServerOptions) -> Bool {
        if own?.name == options.name { return true }
        if other.name == options.name { return false }
        // A container may get a new name with its new address.
        if options.statesCurrentAddress { return true }
        // A member that was added at run time had no name yet, so only the other's name tells them apart.
        return own?.name.isEmpty == true && !other.name.isEmpty
    }

    /// Of a directory that nobody starts a member with. An earlier release did not write down who the members were.
    init(owner: DataDirectory.Identity, first: FirstMembers?) {
        let memberID = ProcessID(owner.memberID)
        self.init(
            clusterID: owner.clusterID, memberID: memberID,
            members: first?.members ?? [Member(id: memberID, name: "", peerURLs: [])],
            isJoining: first?.isJoining ?? false)
    }

    private init(clusterID: UInt64, memberID: ProcessID, members: [Member], isJoining: Bool) {
        self.clusterID = clusterID
        self.memberID = memberID
        self.members = members
        self.isJoining = isJoining
    }

    /// What this member was called when its directory was made.
    private var ownName: String {
        members.first { $0.id == memberID }.map {
            $0.name.isEmpty ? Self.label(of: $0) : "member \"\($0.name)\""
        } ?? "a member"
    }

    /// A member that was added at run time has no name in the list from which it joins.
    private static func label(of member: Member) -> String {
        member.name.isEmpty ? "member \(hex(member.id.rawValue))" : member.name
    }

    /// A first member's number comes from its sorted peer URLs and the cluster's token, the cluster's from the
    /// numbers of its first members. Who joins an existing cluster keeps the ids that its data directory has, or is given
    /// them. Throws `ServerError.badOptions`.
    ///
    /// - Parameter origin: of a cluster that begins with a backup. It is part of the cluster's id, so that neither a
    ///   member that begins with nothing or another backup nor one of the cluster that the backup is of is ever taken
    ///   for one of its own.
    init(_ options: ServerOptions, owner: DataDirectory.Identity?, origin: UInt64? = nil) throws {
        let members = try Identity.members(options)
        let named = members.filter { $0.name == options.name }
        guard let own = named.first else {
            throw ServerError(
                .badOptions,
                "the initial cluster does not include this member, \"\(options.name)\": check "
                    + "--name and --initial-cluster")
        }
        guard named.count == 1 else {
            throw ServerError(.badOptions, "the initial cluster lists \"\(options.name)\" twice")
        }
        let advertised = try options.advertisePeerURLs.map { try PeerURL($0).description }.sorted()
        guard advertised == own.peerURLs.sorted() else {
            throw ServerError(
                .badOptions,
                "the initial cluster lists \"\(options.name)\" with the peer URLs "
                    + "\(own.peerURLs.joined(separator: ", ")), but this member advertises "
                    + advertised.joined(separator: ", "))
        }
        isJoining = options.clusterState == .existing
        if isJoining, owner == nil {
            guard let place: Discovery.Place = options.place else {
                throw ServerError(.failed, "there is no member to ask for the member list")
            }
            (clusterID, memberID, self.members) = (place.clusterID, place.own, place.members)
            return
        }
        self.members = members
        memberID = own.id
        if !isJoining {
            clusterID = Identity.clusterID(
                members: members.map(\.id), learners: members.filter(\.isLearner).map(\.id),
                token: options.clusterToken, origin: origin)
        } else {
            clusterID = owner!.clusterID
        }
    }

    private static func members(_ options: ServerOptions) throws -> [Member] {
        var initial = options.initialCluster
        if initial.isEmpty {
            initial = [.init(name: options.name, peerURLs: options.advertisePeerURLs)]
        }
        var members: [Member] = []
        for member in initial {
            guard !member.peerURLs.isEmpty else {
                throw ServerError(.badOptions, "member \"\(member.name)\" has no peer URL")
            }
            let urls = try member.peerURLs.map { try PeerURL($0).description }
            members.append(
                Member(
                    id: memberID(peerURLs: urls, token: options.clusterToken), name: member.name,
                    peerURLs: urls, isLearner: member.isLearner))
        }
        guard members.contains(where: { !$0.isLearner }) else {
            throw ServerError(.badOptions, "the initial cluster has no voting member")
        }
        members.sort { $0.id < $1.id }
        for (member, next) in zip(members, members.dropFirst()) where member.id == next.id {
            throw ServerError(
                .badOptions,
                "members \"\(member.name)\" and \"\(next.name)\" have the same peer URLs")
        }
        return members
    }

    static func memberID(peerURLs: [String], token: String) -> ProcessID {
        var hash = IdentityHash()
        for url in peerURLs.sorted() { hash.add(url) }
        hash.add(token)
        return ProcessID(hash.value)
    }

    /// `learners`: those of the members that begin without a vote. Who has been told otherwise belongs to another cluster,
    /// as two members that count other voters could both form one.
    static func clusterID(
        members: [ProcessID], learners: [ProcessID] = [], token: String, origin: UInt64? = nil
    ) -> UInt64 {
        var hash = IdentityHash()
        for member in members.sorted() { hash.add(member.rawValue) }
        hash.add(token)
        for learner in learners.sorted() { hash.add(learner.rawValue) }
        if let origin { hash.add(origin) }
        return hash.value
    }
}

/// FNV-1a with a final mix: the same on every machine and in every version. Never zero, which stands for
/// "none" where ids are shown.
struct IdentityHash {
    private var state: UInt64 = 0xcbf2_9ce4_8422_2325

    mutating func add(_ text: String) {
        for byte in text.utf8 { add(byte) }
        add(UInt8(0))
    }

    mutating func add(_ number: UInt64) {
        for shift in stride(from: UInt64(0), to: 64, by: 8) {
            add(UInt8(truncatingIfNeeded: number >> shift))
        }
    }

    private mutating func add(_ byte: UInt8) { state = (state ^ UInt64(byte)) &* 0x100_0000_01b3 }

    var value: UInt64 {
        var x = state
        x = (x ^ (x >> 33)) &* 0xff51_afd7_ed55_8ccd
        x = (x ^ (x >> 33)) &* 0xc4ce_b9fe_1a85_ec53
        x ^= x >> 33
        return x == 0 ? 1 : x
    }
}

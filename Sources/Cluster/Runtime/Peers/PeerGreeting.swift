import Automata
import Coordination
import Member
import Paxos
import Replica

/// The first frame of a connection, from the side that made it.
///
///     dialling side                    listening side
///     greeting        ────────────►    is it for this member, from a member, of this cluster?
///                     ◄────────────    greeting answer: welcome, or why not
///     then, by purpose: replica messages and requests; or one checkpoint
///
/// A greeting names the formation of the sender's cluster, so that members of clusters that were started with
/// the same flags and formed apart never take each other for their own. An inquiry asks how the cluster was
/// formed instead, and its answer says so.
struct PeerGreeting: Hashable, Sendable {
    enum Purpose: UInt8, Sendable {
        /// Messages of the replica, requests and answers.
        case messages = 1
        case checkpoint = 2
        /// Asks who the other is and to which cluster it belongs; welcomed without any id being right.
        case inquiry = 3
        /// Messages of the replica that carry entries, so that nothing waits behind them.
        case bulk = 4
        /// Asks who the members are; answered by a `Roster`, whoever asks.
        case roster = 5
        /// The listening side has asked for this connection, and greets in its turn; see `CallBackDesk`.
        case callBack = 6
        /// Asks for a checkpoint on this connection; see `CheckpointFetcher`.
        case checkpointRequest = 7
        /// A `JoinRequest` follows, from a server that need not be a member.
        case join = 8
        /// A request of the admin API follows; see `AdminRelay`.
        case administration = 9
        /// Asks whether another process is connected under the sender's ID; see `IdentityProbe`.
        case duplicateCheck = 10
        /// Asks whether the receiver has presented a key to the sender; see `PeerAuthenticator`.
        case dialback = 11

        /// Whether only a member may open such a connection. Its greeting is followed by a key.
        var isForMembers: Bool {
            switch self {
            case .messages, .checkpoint, .bulk, .callBack, .checkpointRequest, .administration: true
            case .inquiry, .roster, .join, .duplicateCheck, .dialback: false
            }
        }
    }

    static let magic: UInt32 = 0x5045_5953
    /// The version of the greeting's own layout. A peer with another one is refused.
    static let baseVersion: UInt16 = 2
    /// The peer protocol of release 0.5. A peer with an older one is refused.
    static let oldestVersion: UInt16 = 7
    /// The peer protocol of this release. A connection uses the lower version of its two sides.
    ///
    ///     8   a member sends a key after its greeting, answers dialbacks, and exchanges its status
    static let latestVersion: UInt16 = 8
    static let dialbackVersion: UInt16 = 8
    static let statusVersion: UInt16 = 8
    /// An inquiry for this receiver is followed by a `StatusMessage`, and answered by one. Release 0.5 answers it like any
    /// inquiry, whereas it would log a new purpose as an error.
    static let statusReceiver = ProcessID(.max)

    var version = PeerGreeting.baseVersion
    /// The sender's `latestVersion`. It shares its place with `disk`, so in an inquiry about the formation it is the base.
    var latest: UInt16
    /// The sender's release. It is nil in an inquiry about the formation.
    var release: Release?
    var purpose: Purpose
    var clusterID: UInt64
    var sender: ProcessID
    var receiver: ProcessID
    /// The nonce by which the sender knows its cluster. An inquiry about the formation has a hash of Consul's
    /// datacenter here, or 0, an `IdentityProbe` has the nonce of a process, and a dialback has the key.
    var formation: UInt64
    /// In an inquiry about the formation: the disk that asks.
    var disk: DiskID?
    /// The sender's key for the receiver; see `DialbackKeys`.
    var key: UInt64?

    /// Why this release cannot work with the sender, or nil if it can. An inquiry about the formation names no protocol
    /// version, and an older member is refused at its next connection.
    var incompatibility: String? {
        if version > Self.baseVersion { return Release.advice(forNewerPeer: version) }
        return disk == nil && latest < Self.oldestVersion ? Release.adviceForOlderPeer : nil
    }

    /// What the dialing side sends first. Release 0.5 allows no further field in a greeting, so the key is the body of an
    /// `alive` frame, which that release ignores.
    var frames: [UInt8] {
        let greeting: [UInt8] = PeerFrame.encoded(.greeting) { encode(into: &$0) }
        guard let key else { return greeting }
        return greeting + PeerFrame.encoded(.alive) { $0.appendLittleEndian(key) }
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.appendLittleEndian(PeerGreeting.magic)
        bytes.appendLittleEndian(version)
        bytes.append(purpose.rawValue)
        bytes.appendLittleEndian(clusterID)
        bytes.appendLittleEndian(sender.rawValue)
        bytes.appendLittleEndian(receiver.rawValue)
        bytes.appendLittleEndian(formation)
        bytes.append(disk == nil ? 0 : 1)
        bytes.appendLittleEndian(disk?.rawValue ?? UInt64(latest) | (release?.number ?? 0) << 16)
    }

    init(
        purpose: Purpose, clusterID: UInt64, sender: ProcessID, receiver: ProcessID, formation: UInt64 = 0,
        disk: DiskID? = nil, key: UInt64? = nil
    ) {
        self.key = key
        self.formation = formation
        self.disk = disk
        latest = disk == nil ? PeerGreeting.latestVersion : PeerGreeting.baseVersion
        release = disk == nil ? .current : nil
        self.purpose = purpose
        self.clusterID = clusterID
        self.sender = sender
        self.receiver = receiver
    }

    init(decoding bytes: UnsafeRawBufferPointer) throws {
        var reader = PeerBodyReader(bytes)
        guard try reader.littleEndian(UInt32.self) == PeerGreeting.magic else {
            throw PeerProtocolError("data that is not a Synod peer handshake")
        }
        version = try reader.littleEndian()
        // Of another version nothing more is known than that it is one.
        latest = PeerGreeting.baseVersion
        guard version == PeerGreeting.baseVersion else {
            purpose = .messages
            (clusterID, sender, receiver, formation) = (0, ProcessID(0), ProcessID(0), 0)
            return
        }
        guard let purpose = Purpose(rawValue: try reader.littleEndian()) else {
            throw PeerProtocolError("a handshake of an unknown type")
        }
        self.purpose = purpose
        clusterID = try reader.littleEndian()
        sender = ProcessID(try reader.littleEndian())
        receiver = ProcessID(try reader.littleEndian())
        formation = try reader.littleEndian()
        let hasDisk = try reader.byte()
        let number = try reader.littleEndian(UInt64.self)
        if hasDisk == 0 {
            latest = max(latest, UInt16(truncatingIfNeeded: number))
            release = Release(number: number >> 16)
        } else {
            disk = DiskID(number)
        }
        try reader.end()
    }
}

struct PeerGreetingAnswer: Hashable, Sendable {
    enum Verdict: UInt8, Sendable {
        case welcome = 0
        case otherVersion = 1
        case otherCluster = 2
        /// The listening side is not the member that the greeting is for.
        case otherMember = 3
        /// The sender is no member as far as the listening side knows.
        case strangeSender = 4
        /// Both belong to clusters of the same name that were formed apart.
        case otherFormation = 5
        /// The listening side does not know yet how its cluster was formed.
        case notFormed = 6
        /// The probe has the nonce of the listening process.
        case sameProcess = 7
        /// The listening side is connected to another process with the sender's ID.
        case duplicateSender = 8
        case otherDatacenter = 9
        /// The sender has not proved that it is the member that it names. Only version 8 and later get this verdict.
        case unconfirmed = 10
    }

    var verdict: Verdict
    /// The listening side's `latestVersion`.
    var version = PeerGreeting.latestVersion
    /// The listening side's own.
    var clusterID: UInt64
    var member: ProcessID
    /// The nonce by which the listening side knows its cluster, if it does.
    var formation: UInt64 = 0
    /// The answer to an inquiry about the formation, when there is one.
    var news: FormationMessage?
    /// Which commands the listening side understands; sent only with a welcome.
    var commands: CommandVersions?
    /// The listening side's disk. It follows `commands`.
    var disk: DiskID?

    /// To a peer of another version the answer ends where that of the first version did, so that it is
    /// understood.
    func encode(into bytes: inout [UInt8]) {
        bytes.append(verdict.rawValue)
        bytes.appendLittleEndian(version)
        bytes.appendLittleEndian(clusterID)
        bytes.appendLittleEndian(member.rawValue)
        guard verdict != .otherVersion else { return }
        bytes.appendLittleEndian(formation)
        var encoded: [UInt8] = []
        news?.encode(into: &encoded)
        bytes.appendCounted(encoded)
        guard let commands else { return }
        bytes += commands.encoded
        if let disk { bytes.appendLittleEndian(disk.rawValue) }
    }

    init(verdict: Verdict, clusterID: UInt64, member: ProcessID) {
        self.verdict = verdict
        self.clusterID = clusterID
        self.member = member
    }

    /// Any answer of a peer before `PeerGreeting.oldestVersion` counts as a refusal, so that no connection to it is used.
    init(decoding bytes: UnsafeRawBufferPointer) throws {
        var reader = PeerBodyReader(bytes)
        guard let verdict = Verdict(rawValue: try reader.littleEndian()) else {
            throw PeerProtocolError("a handshake response with an unknown status")
        }
        self.verdict = verdict
        version = try reader.littleEndian()
        clusterID = try reader.littleEndian()
        member = ProcessID(try reader.littleEndian())
        guard version >= PeerGreeting.oldestVersion else {
            self.verdict = .otherVersion
            return
        }
        if verdict != .otherVersion {
            formation = try reader.littleEndian()
            let encoded = try reader.counted()
            if !encoded.isEmpty {
                news = try encoded.withUnsafeBytes { try FormationMessage(decoding: $0) }
            }
            if reader.remaining > 0 {
                let count: UInt8 = try reader.byte()
                var list: [UInt8] = [count]
                for _ in 0..<2 * Int(count) { list.append(try reader.byte()) }
                commands = try list.withUnsafeBytes { try CommandVersions(decoding: $0) }
            }
            if reader.remaining > 0 { disk = DiskID(try reader.littleEndian(UInt64.self)) }
        }
        try reader.end()
    }

    /// What to tell the operator of the dialling side.
    func reason(for greeting: PeerGreeting) -> String {
        switch verdict {
        case .welcome: "the peer accepted the connection"
        case .otherVersion where version < PeerGreeting.oldestVersion: Release.adviceForOlderPeer
        case .otherVersion: Release.advice(forNewerPeer: version)
        case .otherCluster:
            "cluster ID mismatch: the peer belongs to cluster \(hex(clusterID)), this member to "
                + "cluster \(hex(greeting.clusterID))"
        case .otherMember:
            "member ID mismatch: the peer is member \(hex(member.rawValue)), not "
                + "\(hex(greeting.receiver.rawValue))"
        case .strangeSender:
            "the peer does not have \(hex(greeting.sender.rawValue)) in its member list"
        case .otherFormation:
            """
            the two clusters have the same ID but were bootstrapped separately (peer \(hex(formation)), this \
            member \(hex(greeting.formation))): they hold different data and must not be joined
            """
        case .notFormed:
            "the peer has not finished bootstrapping or starting"
        case .sameProcess: "the address leads to this process"
        case .duplicateSender: "the peer is connected to another process with this member's ID"
        case .otherDatacenter: "the peer has a different Consul datacenter; set the same one on all servers"
        case .unconfirmed:
            """
            the peer could not confirm this member's identity by connecting to its recorded peer URL. Make that URL \
            lead to this server, correct it with synod admin member update, or give all members --peer-secret-file
            """
        }
    }
}

/// Ids are shown as etcd shows them.
func hex(_ id: UInt64) -> String { String(id, radix: 16) }

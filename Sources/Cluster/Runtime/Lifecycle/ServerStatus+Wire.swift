import Automata
import Lifecycle
import Member

/// The body of a `status` frame, in both directions.
struct StatusMessage: Hashable, Sendable {
    static let bytesLimit: Int = 64 << 10
    private static let kinds: [Replacement.Kind] = [.accident, .recovery, .promotion]

    var status: ServerStatus
    /// The sender's key for the receiver, if that is or was a member; see `DialbackKeys`.
    var key: UInt64 = DialbackKeys.noKey

    var frame: [UInt8] { PeerFrame.encoded(.status) { encode(into: &$0) } }

    func encode(into bytes: inout [UInt8]) {
        for number: UInt64 in [key, status.cluster.clusterID, status.cluster.formation, status.token] {
            bytes.appendLittleEndian(number)
        }
        bytes += [status.hasQuorum ? 1 : 0, status.servesClients ? 1 : 0]
        let standbys: [UInt64] = status.standby.map { [$0] } ?? []
        for list: [UInt64] in [status.cluster.predecessors, status.confirmedAgainst, standbys] {
            bytes.appendLittleEndian(UInt32(list.count))
            for number: UInt64 in list { bytes.appendLittleEndian(number) }
        }
        bytes.append(urls: status.joinList)
        bytes.append(
            status.replacement.flatMap { Self.kinds.firstIndex(of: $0.kind) }.map { UInt8($0 + 1) } ?? 0)
        bytes.appendCounted(Array((status.replacement?.evidence ?? "").utf8))
        var roster = Roster()
        roster.members = [status.server] + status.members
        var encoded: [UInt8] = []
        roster.encode(into: &encoded)
        bytes.appendCounted(encoded)
    }
}

extension StatusMessage {
    /// A later release may append fields.
    init(decoding bytes: UnsafeRawBufferPointer) throws {
        var reader = PeerBodyReader(bytes)
        func numbers() throws -> [UInt64] {
            var list: [UInt64] = []
            for _ in 0..<(try reader.littleEndian(UInt32.self)) { list.append(try reader.littleEndian()) }
            return list
        }
        key = try reader.littleEndian()
        let (clusterID, formation, token): (UInt64, UInt64, UInt64) = try (
            reader.littleEndian(), reader.littleEndian(), reader.littleEndian()
        )
        let (hasQuorum, servesClients): (Bool, Bool) = try (reader.byte() == 1, reader.byte() == 1)
        let (predecessors, confirmed): ([UInt64], [UInt64]) = try (numbers(), numbers())
        let standbys: [UInt64] = try numbers()
        let joinList: [String] = try reader.urls()
        let (kind, evidence): (Int, String) = try (Int(reader.byte()), reader.line())
        let entries: [Roster.Entry] = try reader.counted().withUnsafeBytes { try Roster(decoding: $0) }
            .members
        guard let server: Roster.Entry = entries.first, kind <= Self.kinds.count, standbys.count <= 1 else {
            throw PeerProtocolError.malformed
        }
        status = ServerStatus(
            cluster: ClusterIdentity(clusterID: clusterID, formation: formation, predecessors: predecessors),
            server: server, members: Array(entries.dropFirst()))
        (status.token, status.joinList, status.confirmedAgainst) = (token, joinList, confirmed)
        (status.hasQuorum, status.servesClients, status.standby) = (hasQuorum, servesClients, standbys.first)
        if kind > 0 { status.replacement = Replacement(Self.kinds[kind - 1], evidence: evidence) }
    }
}

extension ServerStatus {
    /// What a handshake shows of a server of release 0.5, which sends no status.
    init(clusterID: UInt64, formation: UInt64, server: ProcessID, members: [ProcessID]) {
        func entry(_ id: ProcessID) -> Roster.Entry { Roster.Entry(id: id, name: "", peerURLs: []) }
        self.init(
            cluster: ClusterIdentity(clusterID: clusterID, formation: formation), server: entry(server),
            members: members.map(entry))
    }
}

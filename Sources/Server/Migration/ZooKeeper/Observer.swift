import CommandSupport
import Coordination
import NIOCore
import TLS
import ZooKeeperDialect

/// A connection to ZooKeeper's leader as an observer that is in no configuration, so it has no part in any quorum.
///
/// It claims to have no data, and so begins with a snapshot. After that it gets each committed transaction.
final class Observer {
    /// The types of ZooKeeper's quorum packets.
    private enum PacketType: Int32 {
        case proposal = 2
        case ack, commit, ping, revalidate
        case inform = 8
        case commitAndActivate, newLeader
        case upToDate = 12
        case diff
        case snapshot = 15
        case observerInfo, leaderInfo, ackEpoch, informAndActivate
    }

    private struct Packet {
        let type: PacketType?
        let zxid: Int64
        let data: ByteBuffer
    }

    /// Far above ZooKeeper's own limit of 1 MiB, which operators can raise.
    private static let maxFieldBytes: Int = 512 << 20
    private static let maxSnapshotBytes = Int(Int32.max)
    private static let protocolVersion: Int32 = 0x10000

    let url: ServerURL
    /// Above every real server ID.
    private let id: Int64 = .random(in: 1 << 40..<1 << 41)
    var mirror: ApacheMirror
    /// The leader's last proposal, from its latest ping.
    var proposed: Int64?
    private let socket: PeerSocket
    private var lastPacket: NIODeadline = .now()

    init(_ url: ServerURL, of source: MigrationSource, _ quorum: SourceQuorum) throws {
        self.url = url
        socket = try Self.connect(to: url, of: source, quorum)
        mirror = try ApacheMirror(snapshot: nil, zxid: 0)
        do { try synchronize() } catch is PeerSocket.Closed {
            throw MigrationFailure(
                "the server has closed the connection; --source needs the quorum ports, "
                    + "and this member's zoo.cfg needs the source's sslQuorum and quorum.auth settings"
            )
        }
    }

    /// The member's own stores apply unless the migration names certificates, or the address says `http://`.
    private static func connect(to url: ServerURL, of source: MigrationSource, _ quorum: SourceQuorum) throws
        -> PeerSocket
    {
        let isPlain: Bool = !url.isEncrypted && source.endpoints.contains("http://")
        let own: TLSDialler? =
            source.usesTLS || isPlain ? nil : try quorum.stores.map { try TLSDialler($0) { _ in } }
        let named: TLSCaller? = own == nil ? try source.encryption(for: url) : nil
        return try PeerSocket(host: url.host, port: Int(url.port)) { (channel: any Channel) in
            try quorum.security.checkOutgoing(channel, to: url.host, isEncrypted: own != nil || named != nil)
            try own?.encrypt(channel, host: url.host)
            try named?.encrypt(channel, host: url.host)
        }
    }

    private func synchronize() throws {
        var information = ByteBuffer()
        information.writeMultipleIntegers(id, Self.protocolVersion, Int64(0))
        socket.send(Self.packet(.observerInfo, data: information))
        guard try readPacket().type == .leaderInfo else {
            throw MigrationFailure("this is not a quorum port of ZooKeeper")
        }
        // The epoch -1 keeps the leader from comparing its own history with the observer's.
        socket.send(Self.packet(.ackEpoch, data: ByteBuffer(integer: Int32(-1))))
        let first: Packet = try readPacket()
        if first.type == .snapshot {
            mirror = try ApacheMirror(snapshot: try readSnapshot(), zxid: first.zxid)
        } else if first.type != .diff {
            throw MigrationFailure("the leader has sent neither a snapshot nor its transactions")
        }
        var epochStart: Int64 = 0
        // The snapshot is fuzzy until the transactions before UPTODATE are applied.
        while case let packet = try readPacket(), packet.type != .upToDate {
            try handle(packet)
            guard packet.type == .newLeader else { continue }
            epochStart = packet.zxid
            socket.send(Self.packet(.ack, zxid: packet.zxid))
            socket.repeatedlySend(Self.packet(.ping), every: .milliseconds(200))
        }
        mirror.beginEpoch(at: epochStart)
    }

    /// Handles one packet, and returns its size; nil if none has begun to arrive in time.
    @discardableResult
    func receive(within limit: TimeAmount) throws -> Int? {
        guard try socket.hasBytes(within: limit) else {
            guard NIODeadline.now() < lastPacket + .seconds(15) else {
                throw MigrationFailure("ZooKeeper's leader is silent")
            }
            return nil
        }
        let packet: Packet = try readPacket()
        try handle(packet)
        return 20 + packet.data.readableBytes
    }

    private func handle(_ packet: Packet) throws {
        switch packet.type {
        // An observer gets only those proposals that are committed already.
        case .proposal?, .inform?: try mirror.apply(transaction: Array(buffer: packet.data)[...])
        case .informAndActivate?: try mirror.apply(transaction: Array(buffer: packet.data).dropFirst(8))
        case .ping?: proposed = packet.zxid
        default: break
        }
    }

    // MARK: Jute

    private static func packet(_ type: PacketType, zxid: Int64 = 0, data: ByteBuffer = ByteBuffer())
        -> ByteBuffer
    {
        var bytes = ByteBuffer()
        bytes.writeMultipleIntegers(type.rawValue, zxid, Int32(data.readableBytes))
        bytes.writeImmutableBuffer(data)
        bytes.writeInteger(Int32(-1))
        return bytes
    }

    private func integer<Number: FixedWidthInteger>(_ type: Number.Type = Number.self) throws -> Number {
        try socket.read(MemoryLayout<Number>.size).peekInteger() ?? 0
    }

    private func bounded(_ length: Int32) throws -> Int {
        guard length <= Self.maxFieldBytes else {
            throw MigrationFailure("this is not a quorum port of ZooKeeper")
        }
        return Int(max(0, length))
    }

    private func readPacket() throws -> Packet {
        let packet = Packet(
            type: PacketType(rawValue: try integer()), zxid: try integer(),
            data: try socket.read(bounded(integer())))
        for _ in 0..<2 * (try bounded(integer())) { _ = try socket.read(bounded(integer())) }
        lastPacket = .now()
        return packet
    }

    /// A snapshot has no length, so its structure tells where it ends.
    private func readSnapshot() throws -> [UInt8] {
        var bytes: [UInt8] = []
        @discardableResult func copy(_ count: Int) throws -> ByteBuffer {
            guard bytes.count + count <= Self.maxSnapshotBytes else {
                throw MigrationFailure("the snapshot exceeds 2 GiB")
            }
            let part: ByteBuffer = try socket.read(count)
            part.withUnsafeReadableBytes { bytes.append(contentsOf: $0) }
            return part
        }
        func count() throws -> Int { try bounded(copy(4).peekInteger() ?? 0) }
        try copy(12 * count())
        for _ in 0..<(try count()) {
            try copy(8)
            for _ in 0..<(try count()) {
                try copy(4)
                try copy(count())
                try copy(count())
            }
        }
        // Each znode has its path, its data, the number of its ACL and 60 bytes of stat.
        while try copy(count()) != ByteBuffer(string: "/") { try copy(count() + 68) }
        guard try socket.read(bounded(integer())) == ByteBuffer(string: "BenWasHere") else {
            throw MigrationFailure("the leader's snapshot has no valid end")
        }
        return bytes
    }
}

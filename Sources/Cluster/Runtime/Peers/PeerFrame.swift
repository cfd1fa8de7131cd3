import Automata
import Member
import NIOCore

// What peers say to each other on a connection is a sequence of frames:
//
//     length (4 bytes)   CRC32C (4)   kind (1)   body (length - 1)
//
// Numbers are little-endian; `length` counts kind and body, the checksum covers them. A frame that breaks
// these rules ends the connection: nothing after it can be trusted.

enum PeerFrameKind: UInt8, Sendable {
    case greeting = 1
    case greetingAnswer = 2
    /// One `ReplicaMessage`.
    case replica = 3
    /// One `PeerRequest` or `PeerAnswer`.
    case request = 4
    case answer = 5
    case checkpointHead = 6
    case checkpointRows = 7
    case checkpointEnd = 8
    case checkpointAnswer = 9
    /// Says that its sender is there. The body is empty, except in `PeerFrame.aliveWithoutVote` and
    /// `PeerGreeting.frames`.
    case alive = 10
    /// Without a body: the sender has led and stops, and wants to know when nothing more comes to it to be
    /// proposed; and that this is so.
    case farewell = 11
    case farewellAnswer = 12
    /// One `PeerRenewals`. Only members that know families beside the key-value space have such leases, so that nobody is
    /// sent it who does not know it.
    case renewals = 13
    /// One `Roster`, to whoever has asked for it.
    case roster = 14
    /// Asks for a connection, and says why in UTF-8; see `CallBackDesk`.
    case callBack = 15
    /// One `JoinRequest` or `JoinAnswer`.
    case joinRequest = 16
    case joinAnswer = 17
    /// See `AdminRelay`.
    case adminRequest = 18
    case adminResponse = 19
    /// One `VoteReport`, to a member of peer protocol version 6 or later.
    case votes = 24
    /// One `StatusMessage`; see `PeerGreeting.statusReceiver`.
    case status = 30
}

/// How a peer broke the protocol.
struct PeerProtocolError: Error, Equatable, CustomStringConvertible {
    static let unexpectedTLS = PeerProtocolError("TLS data, but the peer URL uses http")

    var description: String
    init(_ description: String) { self.description = description }
}

enum PeerFrame {
    static let headerBytes = 9

    static let alive = encoded(.alive) { _ in }
    /// Tells the member that has dialed of `MemberHealth.disclaimsVote`.
    static let aliveWithoutVote: [UInt8] = encoded(.alive) { $0.append(1) }

    /// Replaces `frame` by a frame of this kind whose body `write` appends.
    @inline(__always)
    static func encode(
        _ kind: PeerFrameKind, into frame: inout [UInt8], _ write: (inout [UInt8]) -> Void
    ) {
        frame.removeAll(keepingCapacity: true)
        for _ in 0..<8 { frame.append(0) }
        frame.append(kind.rawValue)
        write(&frame)
        frame.withUnsafeMutableBytes { bytes in
            let covered = UnsafeRawBufferPointer(rebasing: bytes[8...])
            bytes.storeBytes(of: UInt32(covered.count).littleEndian, toByteOffset: 0, as: UInt32.self)
            bytes.storeBytes(of: CRC32C.check(covered).littleEndian, toByteOffset: 4, as: UInt32.self)
        }
    }

    static func encoded(_ kind: PeerFrameKind, _ write: (inout [UInt8]) -> Void) -> [UInt8] {
        var frame: [UInt8] = []
        encode(kind, into: &frame, write)
        return frame
    }
}

/// Cuts a stream of bytes into frames.
struct PeerFrameReader {
    private var buffer: ByteBuffer? = nil

    var allocatedBytes: Int { buffer?.capacity ?? 0 }

    mutating func receive(_ bytes: ByteBuffer) {
        if buffer == nil || buffer!.readableBytes == 0 {
            buffer = bytes
        } else {
            // On a busy connection no read ends with a frame, so the buffer is never empty and would grow for ever.
            buffer!.discardReadBytes()
            buffer!.writeImmutableBuffer(bytes)
        }
    }

    /// Hands the next whole frame to `body`; false when there is none yet. Throws `PeerProtocolError`, also for
    /// a frame whose kind and body are longer than `limit`.
    mutating func next(
        limit: Int, _ body: (PeerFrameKind, UnsafeRawBufferPointer) throws -> Void
    ) throws -> Bool {
        guard var bytes = buffer else { return false }
        // An alert or a handshake of TLS 1.0 to 1.3 (RFC 8446, section 5.1) where only a greeting or its answer may be.
        if limit < 1 << 16, let start: UInt32 = bytes.getInteger(at: bytes.readerIndex),
            (0x15...0x16).contains(start >> 24), (0x0301...0x0304).contains(start >> 8 & 0xFFFF)
        {
            throw PeerProtocolError.unexpectedTLS
        }
        guard bytes.readableBytes >= 8,
            let length: UInt32 = bytes.getInteger(at: bytes.readerIndex, endianness: .little),
            let checksum: UInt32 = bytes.getInteger(at: bytes.readerIndex + 4, endianness: .little)
        else { return false }
        guard length >= 1, length <= limit else {
            throw PeerProtocolError("a frame of \(length) bytes, which exceeds the limit of \(limit)")
        }
        guard bytes.readableBytes >= 8 + Int(length) else {
            // Grow once instead of with every read.
            if buffer!.writableBytes < 8 + Int(length) - bytes.readableBytes {
                buffer = nil
                bytes.discardReadBytes()
                bytes.reserveCapacity(minimumWritableBytes: min(8 + Int(length), 1 << 20))
                buffer = bytes
            }
            return false
        }
        bytes.moveReaderIndex(forwardBy: 8)
        defer {
            bytes.moveReaderIndex(forwardBy: Int(length))
            // Whoever made it may use it again, unless somebody holds it.
            buffer = bytes.readableBytes > 0 ? bytes : nil
        }
        try bytes.withUnsafeReadableBytes { readable in
            let covered = UnsafeRawBufferPointer(rebasing: readable[..<Int(length)])
            guard CRC32C.check(covered) == checksum else {
                throw PeerProtocolError("a frame whose checksum does not match")
            }
            guard let kind = PeerFrameKind(rawValue: covered[0]) else {
                throw PeerProtocolError("a frame of unknown kind \(covered[0])")
            }
            try body(kind, UnsafeRawBufferPointer(rebasing: covered[1...]))
        }
        return true
    }
}

// MARK: What is in a body

/// Reads little-endian numbers and counted bytes.
typealias PeerBodyReader = ByteReader<PeerProtocolError>

extension PeerProtocolError: ByteReadingError {
    static let truncated = PeerProtocolError("a truncated message")
    static let malformed = PeerProtocolError("a malformed message")

    static func trailingBytes(_ count: Int) -> PeerProtocolError {
        PeerProtocolError("a message with \(count) trailing bytes")
    }
}

extension PeerBodyReader {
    /// A count of 4 bytes and that many bytes.
    mutating func counted() throws(PeerProtocolError) -> [UInt8] {
        try string(of: UInt64(try littleEndian(UInt32.self)))
    }
}

extension [UInt8] {
    mutating func appendCounted(_ bytes: [UInt8]) {
        appendLittleEndian(UInt32(bytes.count))
        append(contentsOf: bytes)
    }
}

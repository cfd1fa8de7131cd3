import NIOCore

/// A message of ZooKeeper's SASL exchange between servers. Synod's members use the same format.
struct QuorumAuthPacket: Sendable {
    enum Status: Int32 {
        case failed = -1
        case inProgress, succeeded
    }

    static let magic: UInt64 = 0x5f24_3501_3501_edcc

    let status: Status
    var token: [UInt8] = []

    var encoded: ByteBuffer {
        var bytes = ByteBuffer()
        bytes.writeMultipleIntegers(Self.magic, status.rawValue, Int32(token.count))
        bytes.writeBytes(token)
        return bytes
    }

    /// Nil until the whole packet has arrived.
    static func take(from bytes: inout ByteBuffer) throws -> QuorumAuthPacket? {
        var rest: ByteBuffer = bytes
        guard let (first, code, length) = rest.readMultipleIntegers(as: (UInt64, Int32, Int32).self) else {
            return nil
        }
        guard first == magic, let status = Status(rawValue: code), length <= SASLMechanism.maxTokenBytes
        else {
            throw SASLFailure("the other side does not use quorum SASL")
        }
        guard let token: [UInt8] = rest.readBytes(length: max(0, Int(length))) else { return nil }
        bytes = rest
        return QuorumAuthPacket(status: status, token: token)
    }
}

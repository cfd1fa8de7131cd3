import MessagePack
import NIOCore

/// The first value of a call in Go's net/rpc. The arguments follow it.
struct RPCHeader {
    let method: String
    let sequence: UInt64

    /// A response has two values as well, even after an error.
    func response(_ result: Result<[ByteBuffer], RPCFailure>) -> [ByteBuffer] {
        var error: String = ""
        if case .failure(let failure) = result { error = failure.description }
        let header: MessagePackValue = .record([
            "ServiceMethod": .string(method), "Seq": .unsigned(sequence), "Error": .string(error),
        ])
        return [header.buffer] + ((try? result.get()) ?? [MessagePackValue.map([]).buffer])
    }
}

/// Splits the bytes of a stream into calls.
struct RPCRequestReader {
    typealias Call = (header: RPCHeader, arguments: MessagePackValue)

    /// A request may be this much larger than the largest body of the HTTP API. It is all that a connection may send
    /// if it is refused, or has come for a certificate.
    static let overheadBytes: Int = 64 << 10

    private let maxBytes: Int
    private var framer: MessagePackFramer
    private(set) var unread: ArraySlice<UInt8> = []
    /// Of the call whose arguments are being read.
    private(set) var header: RPCHeader?

    init(maxBodyBytes: Int = 0) {
        maxBytes = maxBodyBytes + Self.overheadBytes
        framer = MessagePackFramer(maxBytes: maxBytes)
    }

    var isEmpty: Bool { unread.isEmpty && header == nil }

    mutating func append(_ bytes: ByteBuffer) { bytes.withUnsafeReadableBytes { unread += $0 } }

    /// Nil until a call is complete. Nothing can be read after an error.
    mutating func next() throws(RPCFailure) -> Call? {
        if header == nil, let value: MessagePackValue = try nextValue() {
            guard let method: String = value["ServiceMethod"].string,
                let sequence: UInt64 = value["Seq"].unsigned
            else { throw RPCFailure("the request has no ServiceMethod or Seq") }
            header = RPCHeader(
                method: String(decoding: method.utf8.prefix(128), as: UTF8.self), sequence: sequence)
        }
        guard let known: RPCHeader = header, let arguments: MessagePackValue = try nextValue() else {
            return nil
        }
        header = nil
        return (known, arguments)
    }

    mutating func nextValue() throws(RPCFailure) -> MessagePackValue? {
        do throws(MessagePackError) {
            guard try framer.length(in: unread) != nil else { return nil }
            var decoder = MessagePackDecoder(unread)
            let value: MessagePackValue = try decoder.next()
            unread = decoder.rest.isEmpty ? [] : decoder.rest
            framer = MessagePackFramer(maxBytes: maxBytes)
            return value
        } catch {
            unread = []
            // Vault matches "is too large".
            throw RPCFailure(
                "the request \(error == .invalid ? "cannot be decoded" : "is too large"): \(error)")
        }
    }
}

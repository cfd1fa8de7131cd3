import Automata
import Coordination

/// The first thing that a client says on a connection, without a header. One that cannot be read is not answered: the
/// connection closes.
struct ConnectRequest: Hashable {
    /// 0 from every client; nobody looks at it.
    var protocolVersion: Int32 = 0
    /// The latest revision of which the client knows: a server that is behind it may not serve the client.
    var lastZxidSeen: Int64 = 0
    /// In milliseconds, as the client would like it.
    var timeout: Int32
    /// Nil asks for a new session.
    var session: SessionID?
    var password: [UInt8] = []
    /// Whether a server without a quorum will do. Nil where the client does not know the question, as old ones and the
    /// one in C do not; it is not to be sent the answer either.
    var readOnly: Bool?
}

extension ConnectRequest {
    init(reading reader: inout JuteReader) throws(RequestFault) {
        protocolVersion = try reader.int()
        lastZxidSeen = try reader.long()
        timeout = try reader.int()
        let id = try reader.long()
        session = id == 0 ? nil : SessionID(id)
        password = try reader.buffer() ?? []
        readOnly = reader.remaining > 0 ? try reader.boolean() : nil
    }
}

struct ConnectResponse: Hashable {
    /// In milliseconds, as the server will have it; 0 refuses.
    var timeout: Int32
    var session: SessionID
    /// With which the session may be taken up again on another connection: 16 bytes.
    var password: [UInt8]
    /// Whether the server only reads at the moment; nil where the client has not sent its byte.
    var readOnly: Bool?

    /// The session is none any more, or the password is not its own. The connection closes afterwards.
    static func refusal(to request: ConnectRequest) -> ConnectResponse {
        ConnectResponse(
            timeout: 0, session: SessionID(0), password: [UInt8](repeating: 0, count: 16),
            readOnly: request.readOnly.map { _ in false })
    }
}

extension JuteWriter {
    mutating func connected(_ response: ConnectResponse) {
        frame {
            // The version of the protocol.
            $0.int(0)
            $0.int(response.timeout)
            $0.long(response.session.rawValue)
            $0.buffer(response.password)
            if let readOnly = response.readOnly { $0.boolean(readOnly) }
        }
    }
}

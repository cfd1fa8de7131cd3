import ConsulDialect
import MessagePack
import NIOCore

/// Serves the calls of the connections that have been admitted.
struct RPCBackend: Sendable {
    /// A refused connection is kept for a moment, so that each of its calls can tell the agent why.
    typealias Admission = Result<RPCBackend, RPCFailure>

    let server: ConsulServer
    let context: RPCTranslation.Context
    let converter: ResponseConverter
    /// Whether agents have a certificate that an operator has issued.
    let authenticatesAgents: Bool

    /// Returns the exchange, which the caller starts.
    ///
    /// - Parameter onResponse: gets the number of bytes that are held until `completion` is called.
    func exchange(
        for method: String, _ arguments: MessagePackValue, from channel: any Channel,
        onResponse: @escaping (Int) -> Void = { _ in },
        completion: @escaping (Result<[ByteBuffer], RPCFailure>) -> Void
    ) throws(RPCFailure) -> APIExchange {
        var call = try RPCTranslation(method: method, arguments, in: context)
        if authenticatesAgents { call.request.privilege = nil }
        return APIExchange(call.request, from: channel, to: server) {
            [format = call.reply] (response: APIResponse) in
            onResponse(response.sharedBody == nil ? response.encodedByteCount : 0)
            converter.convert(response, key: format.cacheKey, for: channel) { (response: APIResponse) in
                Result { () throws(RPCFailure) -> [ByteBuffer] in
                    try format.check(response)
                    return try format.prefix(for: response)
                }
            } completion: { (prefix: Result<[ByteBuffer], RPCFailure>) in
                completion(prefix.map { $0 + format.suffix(for: response) })
            }
        }
    }
}

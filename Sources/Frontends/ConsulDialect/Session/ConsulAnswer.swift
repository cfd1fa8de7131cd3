import HTTP
import NIOCore
import NIOHTTP1

/// What a request is answered.
struct ConsulAnswer: Sendable {
    enum Body: Sendable {
        /// Neither a body nor a type of one.
        case none
        case json(JSONValue)
        case text(String)
        case raw([UInt8])
        /// A long list; see `ListResponse`.
        case pieces([ByteBuffer])
        /// Encoded once for identical blocking queries.
        case shared(SharedBody)
    }

    var status = HTTPResponseStatus.ok
    var body = Body.none
    /// Of bytes as they are.
    var type = "text/plain"
    var headers: [(String, String)] = []
    /// See `ConsulFault`.
    var tellsNoPolicy = false

    static func json(_ value: JSONValue) -> ConsulAnswer { ConsulAnswer(body: .json(value)) }
    static let nothingThere = ConsulAnswer(status: .notFound)
}

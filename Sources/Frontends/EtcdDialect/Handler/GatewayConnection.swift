import Listening
import NIOCore
import NIOHTTP1

/// What a call that came as JSON needs of the connection on which it came.
protocol GatewayConnection: AnyObject {
    var maxMessageBytes: Int { get }
    var background: ReadPool { get }
    var meter: ConnectionMeter? { get }
    var eventLoop: any EventLoop { get }
    /// Written and not yet taken by the kernel.
    var unwrittenBytes: Int { get }

    /// The whole response at once.
    func respond(_ status: HTTPResponseStatus, _ body: [UInt8], type: String?, extra: [(String, String)])
    /// Begins a response of unknown length; `endResponse` ends it.
    func beginStream(_ status: HTTPResponseStatus, type: String, extra: [(String, String)])
    /// A message, and the line's end behind it.
    func writeStream(_ bytes: [UInt8])
    func endResponse()
}

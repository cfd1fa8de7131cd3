import Listening
import NIOCore
import NIOHTTP1

/// What serves the requests of one connection. Told on the connection's event loop, which also answers there.
package protocol HTTPRequests: AnyObject {
    /// A request begins. It can be answered at once; what follows of it is then read and dropped.
    func onHead(_ head: HTTPRequestHead)
    func onBody(_ bytes: ByteBuffer)
    /// The request is complete and has no answer yet.
    func onEnd(of head: HTTPRequestHead)
    /// Everything that had arrived on the connection was read.
    func onReadComplete()
    /// The client has taken most of what was written.
    func onRoom()
    /// The response has ended.
    func onResponseEnd()
    /// The server is about to end.
    func onDraining()
    /// Nobody reads an answer any more.
    func onAbandon()
    /// For every response to the request, in front of its other headers.
    func headers(for request: HTTPRequestHead) -> HTTPHeaders
    /// Whether the request is for the web console, to which other sites may link. See `BrowserPolicy`.
    func isForPage(_ request: HTTPRequestHead) -> Bool
}

extension HTTPRequests {
    package func onBody(_ bytes: ByteBuffer) {}
    package func onReadComplete() {}
    package func onRoom() {}
    package func onResponseEnd() {}
    package func onDraining() {}
    package func onAbandon() {}
    package func headers(for request: HTTPRequestHead) -> HTTPHeaders { HTTPHeaders() }
    package func isForPage(_ request: HTTPRequestHead) -> Bool { false }
}

extension HTTPRequestHead {
    /// Of a client that knows neither chunks nor connections that stay open unless that is said.
    package var isOld: Bool { version == .http1_0 || version.major < 1 }

    /// Whether another request can follow on the connection. NIO's decoder parses nothing after a request
    /// that offers another protocol, as Java's `HttpClient` does by default, so that connection must close.
    package var allowsNextRequest: Bool {
        isKeepAlive && method != .CONNECT && !headers.contains(name: "upgrade")
    }
}

import HTTP
import NIOCore
import NIOHTTP1

/// Pages that a listener serves below a path of its choice: the web console.
package protocol WebApplication: Sendable {
    func respond(to request: WebRequest) async -> WebResponse
    /// How large a body the listener may buffer for this request, which has none yet. It depends on the credentials.
    func maxBodyBytes(of request: WebRequest) -> Int
}

package struct WebRequest: Sendable {
    package let head: HTTPRequestHead
    /// Relative to where the application is served, and without the query.
    package let path: String
    package let body: [UInt8]
    package let origin: ClientOrigin
    /// The listener has verified the client's certificate, and that makes it an administrator.
    package var hasTrustedCertificate: Bool = false

    package init(_ head: HTTPRequestHead, path: String, body: [UInt8], from origin: ClientOrigin) {
        (self.head, self.path, self.body, self.origin) = (head, path, body, origin)
    }
}

package struct WebResponse: Sendable {
    package let status: Int
    package let body: [UInt8]
    package let type: String
    package var headers: [(String, String)] = []

    package init(status: Int, _ body: [UInt8], type: String) {
        (self.status, self.body, self.type) = (status, body, type)
    }
}

extension HTTPConnection {
    /// Answers the current request with the application's response.
    package func serve(_ request: WebRequest, with application: any WebApplication) {
        channel?.eventLoop.makeFutureWithTask { await application.respond(to: request) }
            .assumeIsolated().whenSuccess { [self] (response: WebResponse) in
                respond(
                    HTTPResponseStatus(statusCode: response.status), response.body, type: response.type,
                    extra: response.headers)
            }
    }
}

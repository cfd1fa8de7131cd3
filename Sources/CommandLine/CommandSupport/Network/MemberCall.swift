import NIOHTTP1
import TLS

/// An HTTP call that a command makes to a member, and waits for.
package struct MemberCall {
    /// How long a member may be silent.
    package var patienceSeconds: Int64 = 60

    package let url: ServerURL
    /// Needed where the URL says `https` or `unixs`.
    package let encryption: TLSCaller?
    /// Whose certificate the member shows, where that is not the host of the URL.
    package var certifiedName: String?
    /// If set, the call takes over this socket instead of connecting to `url`.
    package var connectedSocket: Int32?

    package init(url: ServerURL, encryption: TLSCaller?) { (self.url, self.encryption) = (url, encryption) }

    /// Why there is no answer, or that it is none of success.
    package struct Failure: Error {
        /// Nil where there was no answer.
        package var status: Int?
        package var reason: String
        package var headers = HTTPHeaders()

        package init(status: Int? = nil, reason: String, headers: HTTPHeaders = HTTPHeaders()) {
            (self.status, self.reason, self.headers) = (status, reason, headers)
        }
    }

    /// Of the text that a refusal brings.
    private static let reasonLimit = 500

    /// Calls `write` with the body of the answer, in order. Throws what that throws, and `Failure`. Returns the headers of the
    /// answer.
    @discardableResult package func send(
        _ method: HTTPMethod, _ path: String, headers: [(String, String)] = [], body: [UInt8] = [],
        into write: ([UInt8]) throws -> Void
    ) throws -> HTTPHeaders {
        let host: String =
            url.host.isEmpty ? "localhost" : url.host.contains(":") ? "[\(url.host)]" : url.host
        let hasHost: Bool = headers.contains { $0.0.lowercased() == "host" }
        let connection = try HTTPClientConnection(self)
        let head: HTTPResponseHead = try connection.send(
            method, path, headers: headers + [("Connection", "close")] + (hasHost ? [] : [("Host", host)]),
            body: body)
        var reason: [UInt8] = []
        while let bytes: [UInt8] = try connection.readBody() {
            if head.status == .ok {
                try write(bytes)
            } else {
                reason += bytes.prefix(Self.reasonLimit - reason.count)
            }
        }
        guard head.status != .ok else { return head.headers }
        let text: String = trimmed(String(decoding: reason, as: UTF8.self))
        throw Failure(
            status: Int(head.status.code),
            reason: text.isEmpty ? "\(head.status.code) \(head.status.reasonPhrase)" : text,
            headers: head.headers)
    }
}

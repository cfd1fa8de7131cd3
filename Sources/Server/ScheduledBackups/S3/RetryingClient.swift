import CommandSupport
import NIOCore
import NIOHTTP1
import Synchronization
import TLS

/// Sends HTTP requests to one server over reused connections, and repeats those that fail for a passing reason.
package final class RetryingClient: Sendable {
    /// A response whose status is not one of success.
    struct Refusal: Error {
        let status: UInt
        let document: XMLText

        var isTemporary: Bool {
            [408, 429].contains(status) || status >= 500 && status != 501
                || document.first("Code") == "RequestTimeout"
        }

        /// Only the code and the message, because an error's other fields repeat parts of the signed request.
        var reason: String {
            let parts: [String] = document.elements("Code") + document.elements("Message")
            return parts.isEmpty
                ? trimmed("HTTP status \(status) \(document.beginning)") : parts.joined(separator: ": ")
        }
    }

    /// A connection is used by one thread at a time: the one that has taken it from the pool.
    private struct Idle: @unchecked Sendable { let connection: HTTPClientConnection }

    private static let maxDocumentBytes: Int = 8 << 20
    private static let silenceLimitSeconds: Int64 = 60
    private static let maxRetryTime: Duration = .seconds(180)
    /// A server that has never answered is more likely misnamed than busy.
    private static let attemptsBeforeFirstResponse: Int = 3

    let endpoint: ServerURL
    private let caFile: String?
    private let attempts: Int
    private let pool: Mutex<[Idle]> = Mutex([])
    private let hasResponded: Atomic<Bool> = Atomic(false)

    package init(_ endpoint: ServerURL, caFile: String?, attempts: Int) {
        (self.endpoint, self.caFile, self.attempts) = (endpoint, caFile, attempts)
    }

    /// The value of the `Host` header.
    var host: String {
        let authority = String(endpoint.text.split(separator: "://")[1])
        let defaultPort: String = endpoint.isEncrypted ? ":443" : ":80"
        return authority.hasSuffix(defaultPort) ? String(authority.dropLast(defaultPort.count)) : authority
    }

    /// Calls `exchange` until it returns, with exponential backoff. Throws a `Refusal` that is final, and `UsageError`.
    func perform<Result>(_ exchange: (HTTPClientConnection) throws -> Result) throws -> Result {
        var firstFailure: ContinuousClock.Instant?
        for attempt in 1... {
            let reason: String
            do {
                return try withConnection(exchange)
            } catch let refusal as Refusal where refusal.isTemporary {
                reason = refusal.reason
            } catch let failure as MemberCall.Failure {
                reason = failure.reason
            }
            let limit: Int =
                hasResponded.load(ordering: .relaxed) ? attempts : Self.attemptsBeforeFirstResponse
            let since: ContinuousClock.Instant = firstFailure ?? .now
            guard attempt < limit, .now - since < Self.maxRetryTime else {
                throw failure("\(reason) (after \(attempt) attempts)")
            }
            firstFailure = since
            let ceiling: Int64 = min(50 << Int64(attempt), 10_000)
            pause(.milliseconds(Int64.random(in: ceiling / 2...ceiling)))
        }
        preconditionFailure("the loop has no end")
    }

    /// Returns the head of a successful response, and throws `Refusal` for any other.
    func send(
        _ method: HTTPMethod, _ target: String, headers: [(String, String)], body: [UInt8],
        on connection: HTTPClientConnection
    ) throws -> HTTPResponseHead {
        let head: HTTPResponseHead = try connection.send(
            method, target, headers: [("Host", host)] + headers, body: body)
        hasResponded.store(true, ordering: .relaxed)
        guard (200..<300).contains(head.status.code) else {
            throw Refusal(status: head.status.code, document: try readDocument(from: connection))
        }
        return head
    }

    func readDocument(from connection: HTTPClientConnection) throws -> XMLText {
        var bytes: [UInt8] = []
        while let piece: [UInt8] = try connection.readBody() {
            bytes += piece
            guard bytes.count <= Self.maxDocumentBytes else { throw failure("the response is too large") }
        }
        return XMLText(bytes: bytes)
    }

    func failure(_ reason: String) -> UsageError { UsageError(message: "\(endpoint.text): \(reason)") }

    private func withConnection<Result>(_ body: (HTTPClientConnection) throws -> Result) throws -> Result {
        var idle: Idle?
        repeat { idle = pool.withLock { $0.popLast() } } while idle?.connection.isReusable == false
        let used = try idle ?? Idle(connection: connect())
        defer { if used.connection.isReusable { pool.withLock { $0.append(used) } } }
        return try body(used.connection)
    }

    private func connect() throws -> HTTPClientConnection {
        let encryption: TLSCaller? =
            endpoint.isEncrypted ? try TLSCaller(authorities: caFile, certificate: nil, key: nil) : nil
        var call = MemberCall(url: endpoint, encryption: encryption)
        call.patienceSeconds = Self.silenceLimitSeconds
        return try HTTPClientConnection(call)
    }
}

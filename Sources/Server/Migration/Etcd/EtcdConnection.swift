import CommandSupport
import Coordination
import EtcdProtobuf
import FoundationEssentials
import NIOCore
import SwiftProtobuf
import SynodClient
import TLS

extension MvccKeyValue {
    var keyValue: KeyValue {
        KeyValue(
            key: Array(key), value: Array(value), createRevision: createRevision, modRevision: modRevision,
            version: version, lease: lease)
    }
}

/// gRPC calls to one member of an etcd cluster. All go to the same member, so each sees what the earlier ones have seen.
final class EtcdConnection: Sendable {
    struct Failure: Error, CustomStringConvertible {
        let code: CallStatus.Code?
        let description: String

        init(_ failure: AttemptFailure) {
            code = if case .status(let status) = failure { status.code } else { nil }
            description = failure.reason
        }
    }

    private let transport: any CallTransport
    private let metadata: [(name: String, value: String)]

    init(_ url: ServerURL, of source: MigrationSource) throws {
        var settings = ClientSettings(endpoints: [url.text])
        settings.answerBytesLimit = Int(Int32.max)
        settings.encryption = try source.encryption(for: url, protocols: ["h2"]).map { (caller: TLSCaller) in
            ClientEncryption { try caller.encrypt($0, host: $1) }
        }
        let transport: any CallTransport = try settings.makeTransport(defaultPort: 2379)
        do { metadata = [("hasleader", "true")] + (try Self.logIn(transport, source)) } catch {
            transport.close()
            throw error
        }
        self.transport = transport
    }

    deinit { transport.close() }

    private static func logIn(_ transport: any CallTransport, _ source: MigrationSource) throws -> [(
        String, String
    )] {
        guard !source.user.isEmpty else { return [] }
        let request = try EtcdAuthenticateRequest.with {
            ($0.name, $0.password) = (source.user, try source.password())
        }
        do {
            let response: EtcdAuthenticateResponse = try blocking {
                try await call("Auth/Authenticate", request, [], transport, seconds: 3)
            }
            return [("token", response.token)]
        } catch let failure as Failure where failure.description.contains("authentication is not enabled") {
            return []
        }
    }

    private static func call<Response: SwiftProtobuf.Message>(
        _ method: String, _ request: some SwiftProtobuf.Message, _ metadata: [(name: String, value: String)],
        _ transport: any CallTransport, seconds: Int64
    ) async throws -> Response {
        let head = CallHead(once: "/etcdserverpb." + method, metadata: metadata)
        var bytes: [UInt8] = try request.serializedBytes()
        do { bytes = try await transport.attempt(head, bytes, until: .now() + .seconds(seconds)) } catch {
            throw Failure(error)
        }
        return try Response(serializedBytes: bytes)
    }

    func call<Response: SwiftProtobuf.Message>(
        _ method: String, _ request: some SwiftProtobuf.Message, seconds: Int64 = 3
    ) throws
        -> Response
    {
        try call(method, all: [request], seconds: seconds)[0]
    }

    /// Makes the calls concurrently. The responses come in any order.
    func call<Response: SwiftProtobuf.Message>(
        _ method: String, all requests: [some SwiftProtobuf.Message], seconds: Int64
    ) throws -> [Response] {
        try blocking { [self] in
            try await withThrowingTaskGroup(of: Response.self) {
                (group: inout ThrowingTaskGroup<Response, any Error>) in
                for request in requests {
                    group.addTask {
                        try await Self.call(method, request, self.metadata, self.transport, seconds: seconds)
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
        }
    }

    func stream(_ method: String, _ request: some SwiftProtobuf.Message, hasOneRequest: Bool = false) throws
        -> TimedReader<[[UInt8]]>
    {
        var head = CallHead(once: "/etcdserverpb." + method, metadata: metadata)
        head.hasOneRequest = hasOneRequest
        let stream: any CallStream = transport.openStream(head, first: try request.serializedBytes())
        return TimedReader(cancel: stream.cancel) {
            do throws(AttemptFailure) { return try await stream.next() } catch { throw Failure(error) }
        }
    }
}

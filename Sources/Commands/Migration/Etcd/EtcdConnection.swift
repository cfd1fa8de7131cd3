import CommandSupport
import Coordination
import NIOCore
import ProtobufWire
import SynodClient
import TLS

/// A decoded message whose fields are looked up by number.
struct ProtobufFields {
    private var fields: [ProtobufReader.Field] = []

    init(_ bytes: ArraySlice<UInt8>) throws {
        var reader: ProtobufReader = ProtobufReader(bytes)
        while let field: ProtobufReader.Field = try reader.next() { fields.append(field) }
    }

    func number(_ field: Int) -> Int64 { fields.last { $0.number == field }?.signed ?? 0 }
    func bytes(_ field: Int) -> ArraySlice<UInt8> { fields.last { $0.number == field }?.contents ?? [] }
    func list(_ field: Int) -> [ArraySlice<UInt8>] { fields.filter { $0.number == field }.map(\.contents) }
    func message(_ field: Int) throws -> ProtobufFields { try ProtobufFields(bytes(field)) }
    func messages(_ field: Int) throws -> [ProtobufFields] { try list(field).map(ProtobufFields.init) }

    /// As `mvccpb.KeyValue`.
    var keyValue: KeyValue {
        KeyValue(
            key: Array(bytes(1)), value: Array(bytes(5)), createRevision: number(2), modRevision: number(3),
            version: number(4), lease: number(6))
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
        var settings: ClientSettings = ClientSettings(endpoints: [url.text])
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
        let password: String = try source.password()
        let request: [UInt8] = ProtobufWriter.message {
            $0.write(source.user, as: 1)
            $0.write(password, as: 2)
        }
        do {
            let response: [UInt8] = try blocking {
                try await call("Auth/Authenticate", request, [], transport, seconds: 3)
            }
            return [("token", String(decoding: try ProtobufFields(response[...]).bytes(2), as: UTF8.self))]
        } catch let failure as Failure where failure.description.contains("authentication is not enabled") {
            return []
        }
    }

    private static func call(
        _ method: String, _ request: [UInt8], _ metadata: [(name: String, value: String)],
        _ transport: any CallTransport,
        seconds: Int64
    ) async throws -> [UInt8] {
        do {
            let head: CallHead = CallHead(once: "/etcdserverpb." + method, metadata: metadata)
            return try await transport.attempt(head, request, until: .now() + .seconds(seconds))
        } catch { throw Failure(error) }
    }

    func call(_ method: String, seconds: Int64 = 3, _ write: (inout ProtobufWriter) -> Void = { _ in }) throws
        -> ProtobufFields
    {
        try call(method, all: [ProtobufWriter.message(write)], seconds: seconds)[0]
    }

    /// Makes the calls concurrently. The responses come in any order.
    func call(_ method: String, all requests: [[UInt8]], seconds: Int64) throws -> [ProtobufFields] {
        try blocking { [self] in
            try await withThrowingTaskGroup(of: [UInt8].self) {
                (group: inout ThrowingTaskGroup<[UInt8], any Error>) in
                for request in requests {
                    group.addTask {
                        try await Self.call(method, request, self.metadata, self.transport, seconds: seconds)
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
        }.map { try ProtobufFields($0[...]) }
    }

    func stream(_ method: String, hasOneRequest: Bool = false, _ write: (inout ProtobufWriter) -> Void)
        -> TimedReader<[[UInt8]]>
    {
        var head: CallHead = CallHead(once: "/etcdserverpb." + method, metadata: metadata)
        head.hasOneRequest = hasOneRequest
        let stream: any CallStream = transport.openStream(head, first: ProtobufWriter.message(write))
        return TimedReader(cancel: stream.cancel) {
            do throws(AttemptFailure) { return try await stream.next() } catch { throw Failure(error) }
        }
    }
}

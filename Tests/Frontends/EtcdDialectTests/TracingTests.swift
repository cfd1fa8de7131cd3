import GRPC
import GRPCTestSupport
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import EtcdDialect

/// What a collector of OpenTelemetry is told of calls.
@Suite("Traces") struct TracingTests {
    /// Takes what is exported; where it says no, what comes is lost.
    private final class Collector: GRPCService, GRPCReceiver {
        private let requests: RequestBox
        private let answer: GRPCStatus
        private var call: (any GRPCCall)?

        init(_ requests: RequestBox, _ answer: GRPCStatus) {
            self.requests = requests
            self.answer = answer
        }

        func open(_ call: any GRPCCall, path: String, metadata: GRPCMetadata) -> (any GRPCReceiver)? {
            guard path == "/opentelemetry.proto.collector.trace.v1.TraceService/Export" else { return nil }
            self.call = call
            return self
        }

        func received(_ message: UnsafeRawBufferPointer) {
            requests.list.withLock { $0.append([UInt8](message)) }
        }

        func halfClosed() {
            call?.send(UnsafeRawBufferPointer(start: nil, count: 0))
            call?.finish(answer)
        }

        func readComplete() {}
        func closed() {}
        func cancelled() {}
        func drained() {}
    }

    private final class RequestBox: Sendable {
        let list = Mutex([[UInt8]]())
        let notices = Mutex([String]())
    }

    /// The contents of a field of a message, wherever it stands.
    private func contents(_ field: Int, of message: [UInt8]) throws -> [[UInt8]] {
        try message.withUnsafeBytes { bytes in
            var (reader, found) = (ProtobufReader(bytes), [[UInt8]]())
            while let next = try reader.nextField() {
                if next == field, reader.wireType == .bytes {
                    found.append(try reader.bytes())
                } else {
                    try reader.skip()
                }
            }
            return found
        }
    }

    /// The spans that the collector hears of when these calls were made.
    private func spans(
        _ settings: SpanRecorder.Settings = .init(), answer: GRPCStatus = .ok,
        _ box: RequestBox = RequestBox(),
        _ body: (ServerHarness) async throws -> Void
    ) async throws -> [[UInt8]] {
        let collector = try await GRPCServer.bind(
            to: [SocketAddress(ipAddress: "127.0.0.1", port: 0)],
            group: MultiThreadedEventLoopGroup.singleton,
            options: GRPCServer.Options(), makeService: { _ in Collector(box, answer) })
        var settings = settings
        settings.port = collector.localAddresses[0].port!
        settings.host = "127.0.0.1"
        let tracer = SpanRecorder(settings) { notice in box.notices.withLock { $0.append(notice) } }
        // What is left is sent when the server ends.
        try await withServer(tracer: tracer, body)
        await collector.stop(grace: .zero)
        return try box.list.withLock { $0 }.flatMap { request in
            try contents(1, of: request).flatMap { try contents(2, of: $0) }.flatMap {
                try contents(2, of: $0)
            }
        }
    }

    /// A `RangeRequest` for the key `a`.
    private static let range: [UInt8] = [10, 1, 97]
    private static let parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

    @Test(
        "a call whose client traces it is a span beneath the client's, with its name and its end; others are none"
    )
    func call() async throws {
        let found = try await spans { server in
            _ = try await server.client.unary("/etcdserverpb.KV/Range", Self.range)
            let traced = [("traceparent", Self.parent)]
            _ = try await server.client.unary("/etcdserverpb.KV/Range", Self.range, metadata: traced)
            _ = try await server.client.unary("/etcdserverpb.Lease/LeaseRevoke", [8, 1], metadata: traced)
            try await HTTPTestClient.with(port: server.port) { client in
                try await client.request(
                    "POST", "/v3/kv/put", #"{"key":"YQ=="}"#, headers: "Traceparent: \(Self.parent)\r\n")
                #expect(try await client.response().status == 200)
            }
        }
        let names = try found.map {
            String(decoding: try #require(try contents(5, of: $0).first), as: UTF8.self)
        }
        #expect(names == ["etcdserverpb.KV/Range", "etcdserverpb.Lease/LeaseRevoke", "etcdserverpb.KV/Put"])
        for span in found {
            #expect(try contents(1, of: span).first?.starts(with: [0x0a, 0xf7, 0x65]) == true)
            #expect(try contents(4, of: span).first == [0xb7, 0xad, 0x6b, 0x71, 0x69, 0x20, 0x33, 0x31])
            #expect(try contents(2, of: span).first?.count == 8)
        }
        let statuses = try found.map { try contents(15, of: $0).flatMap { try contents(2, of: $0) } }
        #expect(statuses.map(\.isEmpty) == [true, false, true])
        #expect(String(decoding: statuses[1][0], as: UTF8.self) == "etcdserver: requested lease not found")
    }

    @Test(
        "of calls that nobody traces as many are sampled as is wanted, and a collector that refuses is told of"
    )
    func sampled() async throws {
        var settings = SpanRecorder.Settings()
        settings.samplesPerMillion = 1_000_000
        let box = RequestBox()
        let found = try await spans(settings, answer: GRPCStatus(.unavailable, "full"), box) { server in
            for _ in 1...50 { _ = try await server.client.unary("/etcdserverpb.KV/Range", Self.range) }
        }
        #expect(found.count == 50)
        // In one notice or several, as they left.
        let lost = box.notices.withLock { $0.map { notice in Int(notice.prefix { $0.isNumber }) ?? 0 } }
        #expect(lost.reduce(0, +) == 50)
    }

    @Test("a trace's parent is read as it is written, and what is none is passed over")
    func parent() {
        let text = Self.parent
        #expect(TraceParent(text)?.text == text && TraceParent(text)?.isSampled == true)
        #expect(
            TraceParent("cc-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00-more")?.isSampled == false)
        for wrong in [
            "", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331", text + "-more",
            text.replacing("00-", with: "ff-"),
            "00-00000000000000000000000000000000-b7ad6b7169203331-01", text.replacing("b7", with: "xx"),
        ] { #expect(TraceParent(wrong) == nil) }
    }
}

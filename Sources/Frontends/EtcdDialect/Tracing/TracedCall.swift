import GRPC
import Tracing

/// A call that is a span in a trace, from its headers to its status.
final class TracedCall: GRPCCall {
    private let call: any GRPCCall
    private let span: RecordedSpan

    /// The call itself where nobody wants to know of it.
    static func follow(
        _ call: any GRPCCall, _ method: EtcdMethod, _ metadata: GRPCMetadata, by tracer: SpanRecorder?
    ) -> any GRPCCall {
        guard let tracer else { return call }
        var context = ServiceContext.topLevel
        tracer.extract(metadata, into: &context, using: MetadataReader())
        let (service, name) = (method.description.service, method.description.name)
        let span = tracer.startSpan("\(service)/\(name)", context: context, ofKind: .server)
        guard span.isRecording else { return call }
        span.attributes = [
            "rpc.system": "grpc", "rpc.service": .string(service), "rpc.method": .string(name),
        ]
        return TracedCall(call, span)
    }

    private init(_ call: any GRPCCall, _ span: RecordedSpan) {
        self.call = call
        self.span = span
    }

    /// Whoever answers lets go of a call whose client is gone.
    deinit { end(GRPCStatus(.cancelled, "the client disconnected")) }

    private func end(_ status: GRPCStatus) {
        span.attributes["rpc.grpc.status_code"] = status.code.rawValue
        if status.code != .ok { span.setStatus(SpanStatus(code: .error, message: status.message)) }
        span.end()
    }

    func finish(_ status: GRPCStatus) {
        end(status)
        call.finish(status)
    }

    func send(_ message: UnsafeRawBufferPointer) { call.send(message) }
    func send(byteCount: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
        call.send(byteCount: byteCount, fill)
    }
    func begin(byteCount: Int) { call.begin(byteCount: byteCount) }
    func append(_ piece: [UInt8]) { call.append(piece) }
    var queuedBytes: Int { call.queuedBytes }
    var connection: ObjectIdentifier { call.connection }
    var timeoutNanoseconds: Int64? { call.timeoutNanoseconds }
}

private struct MetadataReader: Extractor {
    func extract(key: String, from metadata: GRPCMetadata) -> String? { metadata[key] }
}

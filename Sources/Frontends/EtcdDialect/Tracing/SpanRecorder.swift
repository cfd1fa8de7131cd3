import GRPC
import Glibc
import NIOCore
import NIOPosix
import Synchronization
import Tracing

/// Has spans sent to an OpenTelemetry collector (OTLP over gRPC), some at a time.
package final class SpanRecorder: Tracer {
    package struct Settings: Sendable {
        package var host = "localhost"
        package var port = 4317
        /// What the collector is told of this process.
        package var service = "etcd"
        package var instance = ""
        /// Of a million calls whose client says nothing of a trace; one that does decides for its own.
        package var samplesPerMillion: UInt32 = 0

        package init() {}
    }

    private static let path = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
    private static let interval = TimeAmount.seconds(5)
    private static let patience = TimeAmount.seconds(10)
    private static let lastPatience = TimeAmount.seconds(1)
    /// Of one request; and what is kept while the collector takes nothing. What comes beyond it is lost.
    private static let batchBytes = 512 << 10
    private static let keptBytes = 4 << 20

    private struct State {
        var spans: [[UInt8]] = []
        var bytes = 0
        var isSending = false
        var isDue = false
        var lost = 0
        /// Waits until nothing is left to be sent.
        var ending: CheckedContinuation<Void, Never>?
    }

    private let settings: Settings
    private let resource: [UInt8]
    private let group: any EventLoopGroup
    private let notice: @Sendable (String) -> Void
    private let state = Mutex(State())

    /// - Parameter notice: takes a sentence when spans are lost, once for each stretch of time in which some are.
    package init(
        _ settings: Settings, on group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
        notice: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.settings = settings
        self.group = group
        self.notice = notice
        var writer = ProtobufWriter()
        var attributes: SpanAttributes = ["service.name": .string(settings.service)]
        if !settings.instance.isEmpty { attributes["service.instance.id"] = settings.instance }
        writer.message(field: 1) { $0.attributes(attributes, field: 1) }
        resource = writer.bytes
    }

    // MARK: Tracer

    package func startSpan<Instant: TracerInstant>(
        _ operationName: String, context: @autoclosure () -> ServiceContext, ofKind kind: SpanKind,
        at instant: @autoclosure () -> Instant, function: String, file fileID: String, line: UInt
    ) -> RecordedSpan {
        let context = context()
        let parent = context.traceParent
        let own = TraceParent(
            traceID: parent?.traceID ?? (.random(in: 1 ... .max), .random(in: 0 ... .max)),
            spanID: .random(in: 1 ... .max),
            isSampled: parent?.isSampled ?? (.random(in: 0..<1_000_000) < settings.samplesPerMillion))
        return RecordedSpan(operationName, own, in: context, kind, at: instant().nanosecondsSinceEpoch) {
            [weak self] span in self?.add(span)
        }
    }

    package func extract<Carrier, Extract: Extractor>(
        _ carrier: Carrier, into context: inout ServiceContext, using extractor: Extract
    ) where Extract.Carrier == Carrier {
        context.traceParent = extractor.extract(key: TraceParent.header, from: carrier).flatMap {
            TraceParent($0)
        }
    }

    package func inject<Carrier, Inject: Injector>(
        _ context: ServiceContext, into carrier: inout Carrier, using injector: Inject
    ) where Inject.Carrier == Carrier {
        guard let parent = context.traceParent else { return }
        injector.inject(parent.text, forKey: TraceParent.header, into: &carrier)
    }

    package func forceFlush() { send() }

    /// Sends what is left, as long as the collector is quick to take it.
    func finish() async {
        await withCheckedContinuation { continuation in
            let isIdle = state.withLock { state in
                if state.spans.isEmpty, !state.isSending { return true }
                state.ending = continuation
                return false
            }
            isIdle ? continuation.resume() : send()
        }
    }

    // MARK: Sending

    private func add(_ span: [UInt8]) {
        let (isFirst, isMuch) = state.withLock { state in
            guard state.bytes + span.count <= Self.keptBytes else {
                state.lost += 1
                return (false, false)
            }
            state.spans.append(span)
            state.bytes += span.count
            defer { state.isDue = true }
            return (!state.isDue, state.bytes >= Self.batchBytes)
        }
        if isMuch { return send() }
        if isFirst { group.next().scheduleTask(in: Self.interval) { [weak self] in self?.send() } }
    }

    /// One request at a time; the next follows where something is left.
    private func send() {
        let (spans, isLast) = state.withLock { state -> ([[UInt8]], Bool) in
            guard !state.isSending else { return ([], false) }
            state.isDue = false
            var (count, bytes) = (0, 0)
            while count < state.spans.count, count == 0 || bytes + state.spans[count].count <= Self.batchBytes
            {
                bytes += state.spans[count].count
                count += 1
            }
            defer {
                state.spans.removeFirst(count)
                state.bytes -= bytes
                state.isSending = count > 0
            }
            return (Array(state.spans[..<count]), state.ending != nil)
        }
        guard !spans.isEmpty else { return }
        GRPCRequest.send(
            request(spans), to: Self.path, host: settings.host, port: settings.port, on: group,
            within: isLast ? Self.lastPatience : Self.patience
        ).whenComplete { [weak self] in self?.onSent(spans.count, $0) }
    }

    /// The cause of a failed export in the system's words, without the names of NIO's error types.
    private static func reason(of error: any Error) -> String {
        switch error {
        case let error as NIOConnectionError:
            error.connectionErrors.first.map { reason(of: $0.error) } ?? "cannot resolve the host name"
        case let error as IOError: String(cString: strerror(error.errnoCode))
        default: "\(error)"
        }
    }

    private func onSent(_ count: Int, _ result: Result<GRPCStatus, any Error>) {
        let reason: String? =
            switch result {
            case .success(let status): status.code == .ok ? nil : "\(status.code) \(status.message)"
            case .failure(let error): Self.reason(of: error)
            }
        let (lost, isLeft, ending) = state.withLock { state in
            state.isSending = false
            // Whoever waits does not wait for a collector that takes nothing.
            let isOver = state.spans.isEmpty || reason != nil
            defer {
                state.lost = 0
                if isOver { state.ending = nil }
            }
            return (
                state.lost + (reason == nil ? 0 : count), !state.spans.isEmpty, isOver ? state.ending : nil
            )
        }
        ending?.resume()
        if lost > 0 {
            notice(
                "\(lost) spans could not be exported to the collector at \(settings.host):\(settings.port)"
                    + (reason.map { ": \($0)" } ?? " in time"))
        }
        if isLeft { send() }
    }

    /// An `ExportTraceServiceRequest`.
    private func request(_ spans: [[UInt8]]) -> [UInt8] {
        var writer = ProtobufWriter()
        writer.message(field: 1) {
            $0.append(resource)
            $0.message(field: 2) {
                $0.message(field: 1) { $0.string("synod", field: 1) }
                for span in spans { $0.element(span, field: 2) }
            }
        }
        return writer.bytes
    }
}

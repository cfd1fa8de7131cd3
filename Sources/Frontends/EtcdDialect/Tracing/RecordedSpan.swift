import Synchronization
import Tracing

/// What somebody did, from when to when, in the form in which OpenTelemetry has it (opentelemetry-proto, trace/v1).
package final class RecordedSpan: Span {
    private struct State {
        var name: String
        var attributes = SpanAttributes()
        var status: SpanStatus?
        var events: [SpanEvent] = []
        var links: [SpanLink] = []
        var hasEnded = false
    }

    package let context: ServiceContext
    private let own: TraceParent
    private let parent: TraceParent?
    private let kind: SpanKind
    private let start: UInt64
    private let state: Mutex<State>
    /// Takes what is encoded; nil where nobody wants to know.
    private let finish: (@Sendable ([UInt8]) -> Void)?

    init(
        _ name: String, _ own: TraceParent, in context: ServiceContext, _ kind: SpanKind, at start: UInt64,
        _ finish: @escaping @Sendable ([UInt8]) -> Void
    ) {
        self.own = own
        parent = context.traceParent
        var context = context
        context.traceParent = own
        self.context = context
        self.kind = kind
        self.start = start
        self.finish = own.isSampled ? finish : nil
        state = Mutex(State(name: name))
    }

    package var isRecording: Bool { finish != nil }

    package var operationName: String {
        get { state.withLock { $0.name } }
        set { state.withLock { $0.name = newValue } }
    }

    package var attributes: SpanAttributes {
        get { state.withLock { $0.attributes } }
        set { state.withLock { $0.attributes = newValue } }
    }

    package func setStatus(_ status: SpanStatus) { state.withLock { $0.status = status } }
    package func addEvent(_ event: SpanEvent) { state.withLock { $0.events.append(event) } }
    package func addLink(_ link: SpanLink) { state.withLock { $0.links.append(link) } }

    package func recordError<Instant: TracerInstant>(
        _ error: any Error, attributes: SpanAttributes, at instant: @autoclosure () -> Instant
    ) {
        var attributes = attributes
        attributes["exception.message"] = "\(error)"
        addEvent(SpanEvent(name: "exception", at: instant(), attributes: attributes))
    }

    package func end<Instant: TracerInstant>(at instant: @autoclosure () -> Instant) {
        guard let finish else { return }
        let state = state.withLock { state in
            defer { state.hasEnded = true }
            return state
        }
        if !state.hasEnded { finish(encoded(state, end: instant().nanosecondsSinceEpoch)) }
    }

    // MARK: Its form

    private func encoded(_ state: State, end: UInt64) -> [UInt8] {
        var writer = ProtobufWriter()
        writer.bytes(own.traceIDBytes, field: 1)
        writer.bytes(own.spanIDBytes, field: 2)
        if let parent { writer.bytes(parent.spanIDBytes, field: 4) }
        writer.string(state.name, field: 5)
        writer.uint64(kind.number, field: 6)
        writer.fixed64(start, field: 7)
        writer.fixed64(end, field: 8)
        writer.attributes(state.attributes, field: 9)
        for event in state.events {
            writer.message(field: 11) {
                $0.fixed64(event.nanosecondsSinceEpoch, field: 1)
                $0.string(event.name, field: 2)
                $0.attributes(event.attributes, field: 3)
            }
        }
        for link in state.links {
            guard let linked = link.context.traceParent else { continue }
            writer.message(field: 13) {
                $0.bytes(linked.traceIDBytes, field: 1)
                $0.bytes(linked.spanIDBytes, field: 2)
                $0.attributes(link.attributes, field: 4)
            }
        }
        if let status = state.status {
            writer.message(field: 15) {
                $0.string(status.message ?? "", field: 2)
                $0.uint64(status.code == .ok ? 1 : 2, field: 3)
            }
        }
        return writer.bytes
    }
}

extension TraceParent {
    fileprivate var traceIDBytes: [UInt8] { Self.bytes(of: traceID.high) + Self.bytes(of: traceID.low) }
    fileprivate var spanIDBytes: [UInt8] { Self.bytes(of: spanID) }
    private static func bytes(of number: UInt64) -> [UInt8] {
        withUnsafeBytes(of: number.bigEndian) { Array($0) }
    }
}

extension SpanKind {
    fileprivate var number: UInt64 {
        switch self {
        case .internal: 1
        case .server: 2
        case .client: 3
        case .producer: 4
        case .consumer: 5
        }
    }
}

extension ProtobufWriter {
    /// Each a `KeyValue`, in no order.
    mutating func attributes(_ attributes: SpanAttributes, field: Int) {
        func add(_ name: String, _ value: SpanAttribute) {
            message(field: field) {
                $0.string(name, field: 1)
                $0.message(field: 2) { $0.value(value) }
            }
        }
        attributes.forEach(add)
    }

    /// An `AnyValue`, whose field stands also where it has the value that absence would mean.
    private mutating func value(_ value: SpanAttribute) {
        func list(_ elements: [SpanAttribute]) {
            message(field: 5) { list in
                for element in elements { list.message(field: 1) { $0.value(element) } }
            }
        }
        switch value {
        case .string(let text): element(Array(text.utf8), field: 1)
        case .bool(let truth): number(truth ? 1 : 0, field: 2)
        case .int32(let number): self.number(UInt64(bitPattern: Int64(number)), field: 3)
        case .int64(let number): self.number(UInt64(bitPattern: number), field: 3)
        case .double(let number): fixed64(number.bitPattern, field: 4)
        case .stringConvertible(let value): element(Array("\(value)".utf8), field: 1)
        case .int32Array(let values): list(values.map { .int32($0) })
        case .int64Array(let values): list(values.map { .int64($0) })
        case .doubleArray(let values): list(values.map { .double($0) })
        case .boolArray(let values): list(values.map { .bool($0) })
        case .stringArray(let values): list(values.map { .string($0) })
        case .stringConvertibleArray(let values): list(values.map { .stringConvertible($0) })
        default: break
        }
    }
}

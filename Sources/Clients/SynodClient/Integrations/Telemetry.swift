#if Logging
    import Logging
#endif
#if Metrics
    import Automata
    import CoreMetrics
#endif
#if Tracing
    import Tracing
#endif

/// A client's log, metrics and spans. Each exists only with its package trait. None contains a value or a password.
struct Telemetry: Sendable {
    enum Event {
        case connected(endpoint: String)
        /// `isFirst` is false while the failures go on.
        case connectionFailed(reason: String, isFirst: Bool)
        case retrying(path: String, reason: String)
        case leaseLost(reason: String)
        case registrationLost(key: String)
        case standingAgain(election: String, reason: String)
        case session(SessionState)
    }

    private let settings: ClientSettings

    init(_ settings: ClientSettings) { self.settings = settings }

    func report(_ event: Event) {
        #if Logging
            log(event, to: settings.logger)
        #endif
        #if Metrics
            if let name: String = event.counterName { Counter(label: name, factory: metrics).increment() }
        #endif
    }

    /// Runs a call with all its attempts.
    nonisolated(nonsending) func measure<Result>(
        _ path: String, _ call: nonisolated(nonsending) () async throws -> Result
    )
        async throws -> Result
    {
        #if Metrics || Tracing
            let measurement = Measurement(of: path, by: self)
            do {
                #if Tracing
                    let result: Result = try await ServiceContext.$current.withValue(measurement.span.context)
                    { try await call() }
                #else
                    let result: Result = try await call()
                #endif
                measurement.finish(nil)
                return result
            } catch {
                measurement.finish(error)
                throw error
            }
        #else
            try await call()
        #endif
    }

    /// Lets the server continue the caller's trace.
    func addTraceContext(to head: inout CallHead) {
        #if Tracing
            guard let context: ServiceContext = .current else { return }
            (settings.tracer ?? InstrumentationSystem.instrument).inject(
                context, into: &head, using: MetadataInjector())
        #endif
    }

    #if Metrics
        fileprivate var metrics: any MetricsFactory { settings.metricsFactory ?? MetricsSystem.factory }
    #endif
    #if Tracing
        fileprivate var tracer: any Tracer { settings.tracer ?? InstrumentationSystem.tracer }
    #endif

    #if Logging
        private func log(_ event: Event, to logger: Logger) {
            switch event {
            case .connected(let endpoint): logger.debug("Connected", metadata: ["endpoint": "\(endpoint)"])
            case .connectionFailed(let reason, let isFirst):
                logger.log(
                    level: isFirst ? .warning : .debug, "Cannot connect", metadata: ["reason": "\(reason)"])
            case .retrying(let path, let reason):
                logger.debug(
                    "Retrying a call", metadata: ["method": "\(path.dropFirst())", "reason": "\(reason)"])
            case .leaseLost(let reason): logger.warning("Lost a lease", metadata: ["reason": "\(reason)"])
            case .registrationLost(let key): logger.notice("Registering again", metadata: ["key": "\(key)"])
            case .standingAgain(let election, let reason):
                logger.info(
                    "Standing for election again",
                    metadata: ["election": "\(election)", "reason": "\(reason)"])
            case .session(.safe): logger.debug("The Chubby session is safe")
            case .session(.jeopardy): logger.warning("The Chubby session is in jeopardy")
            case .session(.expired): logger.warning("The Chubby session has expired")
            }
        }
    #endif
}

extension Telemetry.Event {
    fileprivate var counterName: String? {
        switch self {
        case .connectionFailed: "synod_client_connection_failures_total"
        case .retrying: "synod_client_retries_total"
        case .leaseLost: "synod_client_leases_lost_total"
        case .session(.expired): "synod_client_sessions_expired_total"
        case .connected, .registrationLost, .standingAgain, .session: nil
        }
    }
}

#if Metrics || Tracing
    /// The span and the duration of one call.
    private struct Measurement {
        private let method: String
        private let telemetry: Telemetry
        private let start: ContinuousClock.Instant = .now
        #if Tracing
            let span: any Span
        #endif

        init(of path: String, by telemetry: Telemetry) {
            (method, self.telemetry) = (String(path.dropFirst()), telemetry)
            #if Tracing
                span = telemetry.tracer.startSpan(method, ofKind: .client)
            #endif
        }

        func finish(_ error: (any Error)?) {
            let result: String = error.map { ($0 as? ClientError)?.code.description ?? "cancelled" } ?? "ok"
            #if Metrics
                Timer(
                    label: "synod_client_call_duration_seconds",
                    dimensions: [("method", method), ("result", result)],
                    factory: telemetry.metrics
                ).recordNanoseconds(TimeSpan(.now - start).nanoseconds)
            #endif
            #if Tracing
                span.attributes["rpc.system"] = "grpc"
                span.attributes["rpc.method"] = method
                if let error, !(error is CancellationError) {
                    span.attributes["error.type"] = result
                    span.recordError(error)
                    span.setStatus(SpanStatus(code: .error))
                }
                span.end()
            #endif
        }
    }
#endif

#if Tracing
    private struct MetadataInjector: Injector {
        func inject(_ value: String, forKey key: String, into head: inout CallHead) {
            head.metadata.append((key.lowercased(), value))
        }
    }
#endif

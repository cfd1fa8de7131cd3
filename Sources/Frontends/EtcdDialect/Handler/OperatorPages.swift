import Coordination
import Endpoints
import HTTP
import NIOCore
import NIOHTTP1

/// Serves the pages for operators.
enum OperatorPages {
    static func serve(
        _ page: OperatorPage, _ query: QueryParameters, _ endpoint: EtcdEndpoint, _ connection: HTTPConnection
    ) {
        switch page {
        case .version:
            let versions =
                "{\"etcdserver\":\"\(EtcdServer.version)\",\"etcdcluster\":\"\(EtcdServer.clusterVersion)\","
                + "\"storage\":\"\(EtcdServer.clusterVersion)\"}"
            connection.respond(.ok, Array(versions.utf8), type: "application/json")
        case .metrics:
            let page = MetricsPage.render(endpoint.service, endpoint.server.allCounters)
            connection.respond(.ok, Array(page.utf8), type: "text/plain; version=0.0.4; charset=utf-8")
        case .health: health(query, endpoint, connection)
        // Its bytes come as a download; who asks only for the head learns that it is there.
        case .backup: connection.respond(.ok, [], type: BackupDownload.contentType)
        case .logLevel: preconditionFailure("who asks for it is to be known")
        case .live(let check):
            checks([.serializableRead], only: check, query, endpoint, connection)
        case .ready(let check):
            checks(
                [.dataCorruption, .serializableRead, .linearizableRead, .nonLearner], only: check, query,
                endpoint, connection)
        }
    }

    // MARK: /config/local/log

    /// Of a request to a page; what is beyond it is not looked at.
    static let bodyLimit = 4096

    /// - Parameter body: `{"Level":"DEBUG"}` where the level is to be another.
    static func logLevel(
        _ body: [UInt8]?, by credential: Credential?, from origin: ClientOrigin, _ endpoint: EtcdEndpoint,
        _ connection: HTTPConnection
    ) {
        let log = endpoint.server.log
        guard let body else {
            let level = GatewayError.quoted(log.level().uppercased())
            return connection.respond(.ok, Array("{\"Level\":\(level)}\n".utf8), type: "application/json")
        }
        var event: AuditEvent
        do throws(EtcdFault) {
            event = try endpoint.authorizePage(
                .logLevel, action: "set the log level", credential, from: origin)
        } catch {
            return connection.respondText(GatewayError.httpStatus(error.code), error.message + "\n")
        }
        let text = String(decoding: body, as: UTF8.self)
        guard let wanted = text.firstMatch(of: #/"level"\s*:\s*"([^"]*)"/#.ignoresCase())?.1 else {
            return connection.respondText(.badRequest, "Invalid json body\n")
        }
        let before = log.level()
        guard log.change(wanted.lowercased()) else {
            return connection.respondText(.badRequest, "Invalid log level \(wanted)\n")
        }
        event.action += " from \(before) to \(log.level())"
        endpoint.server.authorizer.audit.succeeded(event)
        connection.respond(.noContent, [])
    }

    // MARK: /health

    private static func health(
        _ query: QueryParameters, _ endpoint: EtcdEndpoint, _ connection: HTTPConnection
    ) {
        let isSerializable = query.values("serializable").first == "true"
        let excluded = Set(query.values("exclude"))
        let status = endpoint.refreshStatus()
        if let alarm = status.alarms.first(where: { $0.kind.concernsAll && !excluded.contains($0.kind.name) })
        {
            return respondHealth("ALARM \(alarm.kind.name)", endpoint, connection)
        }
        if status.isStalledByFullDisk, !excluded.contains("NOSPACE") {
            return respondHealth("DISK FULL", endpoint, connection)
        }
        if status.isReadOnly, !excluded.contains("MIGRATION") {
            return respondHealth("MIGRATION", endpoint, connection)
        }
        if !isSerializable, status.leaderID == 0 {
            return respondHealth("RAFT NO LEADER", endpoint, connection)
        }
        HealthCheck.run(isSerializable ? .serializableRead : .linearizableRead, on: endpoint) { failure in
            respondHealth(failure.map { "RANGE ERROR:\($0)" }, endpoint, connection)
        }
    }

    /// `reason` is nil when all is well.
    private static func respondHealth(
        _ reason: String?, _ endpoint: EtcdEndpoint, _ connection: HTTPConnection
    ) {
        reason == nil ? endpoint.counters.healthSucceeded() : endpoint.counters.healthFailed()
        let body = "{\"health\":\"\(reason == nil)\",\"reason\":\(GatewayError.quoted(reason ?? ""))}"
        guard reason != nil else {
            return connection.respond(.ok, Array(body.utf8), type: "text/plain; charset=utf-8")
        }
        connection.respondText(.serviceUnavailable, body + "\n")
    }

    // MARK: /livez and /readyz

    private static func checks(
        _ checks: [HealthCheck], only: String?, _ query: QueryParameters, _ endpoint: EtcdEndpoint,
        _ connection: HTTPConnection
    ) {
        var wanted = checks
        if let only {
            wanted = checks.filter { $0.rawValue == only }
            guard !wanted.isEmpty else { return connection.respondText(.notFound, "404 page not found\n") }
        }
        let report = CheckReport(excluded: Set(query.values("exclude")), isVerbose: query.contains("verbose"))
        run(wanted[...], report, endpoint, connection)
    }

    /// One check after the other, as each may have to wait for the service.
    private static func run(
        _ checks: ArraySlice<HealthCheck>, _ report: CheckReport, _ endpoint: EtcdEndpoint,
        _ connection: HTTPConnection
    ) {
        guard let check = checks.first else {
            let (isHealthy, text) = report.text
            return connection.respondText(isHealthy ? .ok : .serviceUnavailable, text)
        }
        var report = report
        guard !report.excluded.contains(check.rawValue) else {
            report.lines.append("[+]\(check.rawValue) excluded: ok")
            return run(checks.dropFirst(), report, endpoint, connection)
        }
        HealthCheck.run(check, on: endpoint) { failure in
            if let failure {
                report.isHealthy = false
                report.lines.append("[-]\(check.rawValue) failed: \(failure)")
            } else {
                report.lines.append("[+]\(check.rawValue) ok")
            }
            run(checks.dropFirst(), report, endpoint, connection)
        }
    }

    private struct CheckReport {
        let excluded: Set<String>
        let isVerbose: Bool
        var lines: [String] = []
        var isHealthy = true

        /// A failure is always told at length.
        var text: (isHealthy: Bool, text: String) {
            let verdict = isHealthy ? "ok\n" : "failed\n"
            guard isVerbose || !isHealthy else { return (isHealthy, verdict) }
            return (isHealthy, lines.map { $0 + "\n" }.joined() + verdict)
        }
    }
}

/// One thing that can be well or not.
enum HealthCheck: String {
    case dataCorruption = "data_corruption"
    case serializableRead = "serializable_read"
    case linearizableRead = "linearizable_read"
    case nonLearner = "non_learner"

    /// Calls `done` with what is wrong, or nil, on the event loop; at once where nothing has to be waited for.
    static func run(_ check: HealthCheck, on endpoint: EtcdEndpoint, _ done: @escaping (String?) -> Void) {
        switch check {
        case .dataCorruption:
            let status: ServiceStatus = endpoint.refreshStatus()
            if status.alarms.contains(where: { $0.kind == .corrupt }) {
                return done("alarm activated: CORRUPT")
            }
            let reason: String =
                "this member is catching up after damage to its WAL or a copy of its data directory"
            done(status.isRepairingWAL ? reason : nil)
        case .nonLearner: done(endpoint.refreshStatus().isLearner ? "member is a learner" : nil)
        case .serializableRead:
            do {
                _ = try endpoint.service.read { try KeyValueReader($0).revision() }
                done(nil)
            } catch { done(EtcdFault(reading: error).message) }
        case .linearizableRead:
            let probe = LinearizableProbe(done)
            let status: ServiceStatus = endpoint.refreshStatus()
            if status.membersWithoutVote.contains(status.memberID) {
                probe.blameMissingVote(on: endpoint.eventLoop)
            }
            endpoint.submit(.linearizableRead, for: probe)
            endpoint.flush()
        }
    }
}

/// Asks whether a read that sees everything is possible.
private final class LinearizableProbe: ServiceCaller {
    private var done: ((String?) -> Void)?

    init(_ done: @escaping (String?) -> Void) { self.done = done }

    var isOver: Bool { done == nil }

    func receive(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) {
        switch answer {
        case .success: end(nil)
        case .failure(let error): end(EtcdFault(error).message)
        }
    }

    /// A member that has lost its vote holds reads until they time out, which is longer than a prober waits. One that
    /// only abstains, such as with a full disk, still serves them, so the read gets a moment to succeed.
    func blameMissingVote(on eventLoop: any EventLoop) {
        eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(500)) { [self] in
            end("this member has no vote; run synod admin doctor")
        }
    }

    func onStop() { end(EtcdFault.stopped.message) }

    private func end(_ failure: String?) {
        let done = done
        self.done = nil
        done?(failure)
    }
}

import Coordination
import Endpoints
import Runtime
import ServerConfiguration

extension ServerProcess {
    /// The rule for cluster-wide operations, with the audit log. All listeners share one.
    func makeAuthorizer(auditFile: AuditFileWriter?) -> ClusterAuthorizer {
        let audit = AuditLog(
            write: { [log] entry in
                log(entry.failure == nil ? .info : .warning, Self.line(for: entry))
                auditFile?.write(entry, isDenial: false)
            },
            writeDenial: auditFile.map { file in { @Sendable in file.write($0, isDenial: true) } })
        var authorizer = ClusterAuthorizer(
            checks: settings.frontends.compactMap(\.administrators), audit: audit,
            traffic: ClientTraffic(recordsOrigins: settings.history.isRecording, limits: settings.rateLimits))
        authorizer.enforcesZnodeACLs = settings.zooKeeperFrontend?.server.skipsACLs != true
        return authorizer
    }

    func frontends(securedBy authorizer: ClusterAuthorizer, console: any WebApplication) -> [any Frontend] {
        settings.frontends.map { frontend in
            var frontend = frontend
            frontend.use(authorizer)
            frontend.offer(console)
            frontend.logEvents(to: { [log] (event: String) in log(.info, LogLine(event)) })
            return frontend
        }
    }

    private static func line(for entry: AuditLog.Entry) -> LogLine {
        let event = entry.event
        var line: LogLine =
            "audit: \(event.action, as: "action") by \(event.caller, as: "principal") from "
            + "\(event.address, as: "remote-address") over the \(event.api, as: "api") API: "
        if let failure = entry.failure {
            line = line + "\("failed", as: "outcome"): \(failure, as: "error")"
        } else {
            line = line + "\("succeeded", as: "outcome")"
        }
        guard entry.omitted > 0 else { return line }
        return line + " (\(entry.omitted, as: "omitted") similar entries were left out)"
    }

    func peerListeners(of server: Server) -> [ListenerSummary] {
        let requiresCertificates =
            settings.peerEncryption?.listening.clientCertificates == .need && !settings.acceptsPlaintextPeers
        let sasl: [String] = settings.zooKeeperFrontend?.quorum?.security.requiresSASL == true ? ["sasl"] : []
        return settings.server.listenPeerURLs.map { url in
            let isEncrypted = url.hasPrefix("https://") || settings.hasPeerSecret
            let required: [String] =
                isEncrypted && requiresCertificates ? [ListenerSummary.certificate] + sasl : sasl
            return ListenerSummary(
                name: "peers", address: String(url.split(separator: "://").last ?? ""),
                encryption: !isEncrypted ? .off : settings.acceptsPlaintextPeers ? .optional : .on,
                authentication: required.isEmpty && server.restrictsPeers ? ["dialback"] : required,
                servesData: false)
        }
    }

    /// Logs every open port with its encryption and authentication.
    func logListeners(_ listeners: [ListenerSummary]) {
        let table = ListenerTable(rows: listeners)
        for line in table.lines { log(.info, line) }
        if let warning = table.warning { log(.warning, LogLine(warning)) }
    }
}

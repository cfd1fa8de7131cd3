import Glibc
import HTTP
import Listening
import NIOCore
import NIOHTTP1
import NIOPosix
import Runtime

/// The resource limits of the Consul client agent and the Chubby proxy, which have no peers and no metrics
/// page in their own API.
package enum RelayLimits {
    package static let metricsFlag: String = "listen-metrics"
    package static let metricsHelp: String =
        "IP:PORT on which to serve Prometheus metrics at /metrics. Off by default."

    package static let agentFlags: [ServerFlag] =
        ResourceLimit.allCases.filter { $0 != .peerConnections }.map(\.flag) + [
            .option(metricsFlag, .text, metricsHelp)
        ]

    /// Installs the limits and the host names in `SYNOD_HOST_WHITELIST`, and serves the metrics until the process exits if an address is given.
    ///
    /// - Parameter flags: the given values by the name of their flag.
    /// - Parameter hostNames: the names in the addresses on which the process listens.
    package static func install(
        _ flags: [String: String], descriptorsPerConnection: Int, hostNames: [String] = [],
        log: @escaping @Sendable (String) -> Void
    ) async throws(UsageError) {
        try ResourceLimits.Settings(flags: { flags[$0] })
            .install(descriptorsPerConnection: descriptorsPerConnection, log: log)
        let listed: String = getenv("SYNOD_HOST_WHITELIST").map { String(cString: $0) } ?? ""
        BrowserCheck.allow(hostNames: hostNames + SettingList.items(listed))
        guard let address = flags[metricsFlag], !address.isEmpty else { return }
        let url = try ServerURL("http://" + address)
        guard url.canBeBound else {
            throw UsageError(message: "--\(metricsFlag): expected an IP address (\(address))")
        }
        do {
            _ = try await ClientListener.bind(
                to: [try url.address], group: MultiThreadedEventLoopGroup.singleton
            ) { channel in
                let (pipeline, loop) = (channel.pipeline.syncOperations, channel.eventLoop)
                try pipeline.configureHTTPServerPipeline(withErrorHandling: true)
                try pipeline.addHandler(
                    HTTPConnection { Pages(on: $0) { loop.makeSucceededFuture(page(for: $0.uri)) } })
            }
        } catch {
            let cause = (error as? ClientListener.ListenError)?.cause ?? error
            throw UsageError(message: "cannot listen for metrics on \(address): \(reason(of: cause))")
        }
    }

    private static func page(for uri: String) -> Page {
        guard uri.prefix(while: { $0 != "?" }) == "/metrics" else {
            return Page(.notFound, text: "The metrics are at /metrics.\n")
        }
        var metrics = MetricsText()
        metrics.process()
        return Page(type: "text/plain; version=0.0.4; charset=utf-8", text: metrics.text)
    }
}

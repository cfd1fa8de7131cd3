import GroupService
import HTTP
import Hosting
import NIOCore
import NIOHTTP1
import NIOPosix

/// The numbers of all members of a `synod group`, for Prometheus.
enum GroupMetrics {
    /// Returns the address, with a real port.
    static func serve(_ server: GroupServer, at address: HostAddress) throws -> HostAddress {
        BrowserCheck.allow(hostNames: [address.host])
        let listener = try ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline(withErrorHandling: true)
                    let loop = channel.eventLoop
                    try channel.pipeline.syncOperations.addHandler(
                        HTTPConnection {
                            Pages(on: $0) { head in
                                loop.makeFutureWithTask { await page(head.uri, server) }
                            }
                        })
                }
            }
            .bind(host: address.host, port: address.port).wait()
        return HostAddress(address.host, listener.localAddress?.port ?? address.port)
    }

    private static func page(_ uri: String, _ server: GroupServer) async -> Page {
        guard uri.prefix(while: { $0 != "?" }) == "/metrics" else {
            return Page(.notFound, text: "Not found. Metrics are served at /metrics.\n")
        }
        let rows = await server.numbers().flatMap { group, member, numbers in
            numbers.samples.map { (sample: $0, labels: [("group", group), ("member", member)]) }
        }
        let help = Dictionary(rows.map { ($0.sample.name, $0.sample.help) }) { first, _ in first }
        var text = MetricsText { help[$0] ?? $0 }
        // Samples of one name must stand together.
        for (sample, labels) in rows.sorted(by: { $0.sample.name < $1.sample.name }) {
            let labels = labels + (sample.peer.map { [("peer", $0)] } ?? [])
            if sample.name.hasSuffix("_total") {
                text.counter(sample.name, sample.value, labels)
            } else {
                text.gauge(sample.name, sample.value, labels)
            }
        }
        text.process()
        return Page(type: "text/plain; version=0.0.4; charset=utf-8", text: text.text)
    }
}

import ConsulDialect
import Listening
import NIOCore

/// Answers a client agent's DNS queries through its servers and recursors. Used on the agent's event loop only.
struct AgentResolver: Sendable {
    /// A resolver waits 5 s by default, so there is time for the next servers.
    private static let serverTimeout: TimeAmount = .milliseconds(1200)

    let directory: ServerDirectory
    let tokens: AgentTokens
    let recursors: [SocketAddress]
    /// Nil if the agent has no DNS settings of its own, so that those of the servers apply.
    let settings: DNSSettings?
    /// On which servers of release 0.3 answer DNS queries.
    let release03Port: Int

    func answer(_ packet: [UInt8], isOverTCP: Bool) -> EventLoopFuture<[UInt8]?> {
        let loop: any EventLoop = directory.loop
        let query = AgentDNSQuery(packet, isOverTCP: isOverTCP, settings: settings)
        let own: DNSSettings =
            settings ?? directory.latestReport.map { DNSSettings(domain: $0.domain) } ?? DNSSettings()
        let upstream = NameRelay(recursors: recursors, own)
        if !recursors.isEmpty, own.isForeign(query: packet) {
            return upstream.ask(packet, isWhole: isOverTCP, on: loop).map { $0 ?? query.failure }
        }
        let servers: [RemoteServer] = directory.candidates.filter(\.responds)
        guard servers.contains(where: { $0.report != nil }) else {
            // They take DNS queries only without encryption.
            let addresses: [SocketAddress] = servers.filter(\.route.isPlainHTTP).compactMap {
                try? SocketAddress.makeAddressResolvingHost($0.route.host, port: release03Port)
            }
            return NameRelay(servers: addresses).ask(packet, isWhole: isOverTCP, on: loop).map {
                $0 ?? query.failure
            }
        }
        // Each query has a connection to a server while it waits.
        let limiter: ResourceLimiter? = ResourceLimiter.current
        guard limiter?.beginRecursorQuery() ?? true else { return loop.makeSucceededFuture(query.failure) }
        return ask(servers.filter { $0.report != nil }[...], query).always { _ in limiter?.endRecursorQuery()
        }
        .flatMap { (response: [UInt8]) -> EventLoopFuture<[UInt8]?> in
            guard !recursors.isEmpty, query.isUnknownAddress(response: response) else {
                return loop.makeSucceededFuture(response.isEmpty ? nil : response)
            }
            return upstream.ask(packet, isWhole: isOverTCP, on: loop).map { $0 ?? response }
        }.recover { _ in query.failure }
    }

    private func ask(_ servers: ArraySlice<RemoteServer>, _ query: AgentDNSQuery) -> EventLoopFuture<[UInt8]>
    {
        guard let server: RemoteServer = servers.first else {
            return directory.loop.makeFailedFuture(ServerFailure.noServers)
        }
        var request = ServerRequest(
            .PUT, AgentProtocolRoute.dns.path, token: tokens.dns, body: query.json)
        if servers.count > 1 { request.timeout = Self.serverTimeout }
        return directory.send(request, to: server).flatMapError { _ in ask(servers.dropFirst(), query) }
    }
}

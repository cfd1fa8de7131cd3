import ConsulDialect
import Listening
import NIOCore

/// Answers a client agent's DNS queries through its servers and recursors. Used on the agent's event loop only.
struct AgentResolver: Sendable {
    /// A resolver waits 5 s by default, so there is time for the next servers.
    private static let serverTimeout: TimeAmount = .milliseconds(1200)
    /// After this time, a query gets the last known answer if there is one (RFC 8767, section 5).
    private static let staleTimeout: TimeAmount = .milliseconds(1800)

    let directory: ServerDirectory
    let tokens: AgentTokens
    let recursors: [SocketAddress]
    /// Nil if the agent has no DNS settings of its own, so that those of the servers apply.
    let settings: DNSSettings?
    let cache: ResponseCache?

    func answer(_ packet: [UInt8], isOverTCP: Bool) -> EventLoopFuture<[UInt8]?> {
        let loop: any EventLoop = directory.loop
        let query = AgentDNSQuery(packet, isOverTCP: isOverTCP, settings: settings)
        let own: DNSSettings =
            settings ?? directory.latestReport.map { DNSSettings(domain: $0.domain) } ?? DNSSettings()
        let upstream = NameRelay(recursors: recursors, own)
        if !recursors.isEmpty, own.isForeign(query: packet) {
            return upstream.ask(packet, isWhole: isOverTCP, on: loop).map { $0 ?? query.failure }
        }
        let fresh: EventLoopFuture<[UInt8]?> = askServers(packet, isOverTCP: isOverTCP, query, upstream)
        guard let cache, !own.isForeign(query: packet),
            let stale = StaleDNSResponse(to: packet, isOverTCP: isOverTCP)
        else {
            return fresh.recover { _ in query.failure }
        }
        return fallingBack(from: fresh, to: cache, stale).recover { _ in query.failure }
    }

    private func fallingBack(
        from fresh: EventLoopFuture<[UInt8]?>, to cache: ResponseCache, _ stale: StaleDNSResponse
    ) -> EventLoopFuture<[UInt8]?> {
        let key = ResponseCache.Key(token: Array(tokens.dns.utf8), request: stale.key)
        // Only the first completion of a promise counts.
        let result: EventLoopPromise<[UInt8]?> = directory.loop.makePromise()
        @Sendable func serveLastKnown() {
            guard let entry: ResponseCache.Entry = cache[key],
                let response: [UInt8] = stale.encoded(
                    from: Array(buffer: entry.body), ageSeconds: entry.ageSeconds)
            else { return }
            result.succeed(response)
        }
        let timer: Scheduled<Void> = directory.loop.scheduleTask(in: Self.staleTimeout, serveLastKnown)
        fresh.whenComplete { (outcome: Result<[UInt8]?, any Error>) in
            timer.cancel()
            switch outcome {
            case .success(let response?) where StaleDNSResponse.isReusable(response):
                cache[key] = ResponseCache.Entry(body: ByteBuffer(bytes: response))
            // A server also responds with SERVFAIL to a deleted token, which must get no answer from the cache.
            case .success: cache[key] = nil
            case .failure: serveLastKnown()
            }
            result.completeWith(outcome)
        }
        return result.futureResult
    }

    /// Fails if no server has responded.
    private func askServers(_ packet: [UInt8], isOverTCP: Bool, _ query: AgentDNSQuery, _ upstream: NameRelay)
        -> EventLoopFuture<[UInt8]?>
    {
        let loop: any EventLoop = directory.loop
        let servers: [RemoteServer] = directory.candidates.filter(\.responds)
        // Each query has a connection to a server while it waits.
        let limiter: ResourceLimiter? = ResourceLimiter.current
        guard limiter?.beginRecursorQuery() ?? true else {
            return loop.makeFailedFuture(ServerFailure.noServers)
        }
        return ask(servers[...], query).always { _ in limiter?.endRecursorQuery()
        }
        .flatMap { (response: [UInt8]) -> EventLoopFuture<[UInt8]?> in
            guard !recursors.isEmpty, query.isUnknownAddress(response: response) else {
                return loop.makeSucceededFuture(response.isEmpty ? nil : response)
            }
            return upstream.ask(packet, isWhole: isOverTCP, on: loop).map { $0 ?? response }
        }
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

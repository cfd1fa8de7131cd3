import Automata
import TextForms

/// A Consul client, with the two ways in which programs rely on a Consul lock.
@Simulated final class ConsulWireClient: KeyClient {
    private let client: ClientProcess
    private let http: HTTPClient

    init(_ client: ClientProcess) {
        (self.client, http) = (client, HTTPClient(client, port: API.consul.port))
    }

    func read(_ key: String) async throws -> Versioned {
        if World.oneIn(10) { http.server = nil }
        let mode: String = World.random.element(["", "?consistent"])
        return try Self.entry(in: await http.send("GET /v1/kv/\(key)\(mode)", accepting: [200, 404]))
    }

    func write(_ key: String, _ value: String, ifVersion version: UInt64) async throws -> Bool {
        try await http.send("PUT /v1/kv/\(key)?cas=\(version)", value).body.hasPrefix("true")
    }

    /// Follows the key with blocking queries until one fails.
    func watch(_ watch: KeyWatch) async throws {
        var index: String = "0"
        while true {
            let response: HTTPClient.Response = try await http.send(
                "GET /v1/kv/\(watch.key)?index=\(index)&wait=10s", accepting: [200, 404],
                timeout: .seconds(12))
            watch.onValue(try Self.entry(in: response).value)
            index = response.headers["x-consul-index"] ?? "0"
        }
    }

    /// Starts a blocking query that no write ends, and gives the server time to read the key.
    ///
    /// - Returns: A function that waits for the query to end.
    func openIdleQuery() async -> @Simulated () async -> Void {
        var hasEnded: Bool = false
        let end = Condition()
        Simulated.start { [http] in
            _ = try? await http.send("GET /v1/kv/idle?consistent&index=\(1 << 53)", timeout: .seconds(60))
            hasEnded = true
            end.signal()
        }
        await client.wait(.milliseconds(500))
        return { _ = await end.wait(until: World.now + .seconds(60)) { hasEnded } }
    }

    /// As Patroni does: no health check and no lock-delay, and a renewal counts for twice the TTL.
    func contendByRenewing(for lock: LockChecker) async throws {
        try await http.send("PUT /v1/catalog/register", #"{"Node": "database", "Address": "127.0.0.1"}"#)
        let session = RenewedSession(of: client, lock, guarantee: .seconds(20))
        defer { session.stop() }
        let id: String = try await createSession(
            #"{"Node": "database", "TTL": "10s", "LockDelay": "1ms", "Checks": []}"#)
        let renewals = HTTPClient(client, port: API.consul.port)
        session.renew(every: .seconds(World.random.element([2, 4, 10]))) {
            try await renewals.send("PUT /v1/session/renew/\(id)", accepting: [200, 404]).status == 200
        }
        try await session.hold { try await acquire("leader", id) }
        try await http.send("PUT /v1/session/destroy/\(id)")
    }

    /// As HashiCorp's `consul lock` does: it uses one agent, and holds the lock until a blocking query says otherwise.
    func contendByMonitoring(for lock: LockChecker) async throws {
        let agent: Machine = client.anyServer()
        http.server = agent
        let id: String = try await createSession(#"{"TTL": "15s"}"#)
        let renewer = ClientProcess(client.name, on: client.machine) { [agent] }
        client.onCrash.append { renewer.crash() }
        defer { renewer.crash() }
        renewer.loop {
            await renewer.wait(.milliseconds(7500))
            try await HTTPClient(renewer, port: API.consul.port).send("PUT /v1/session/renew/\(id)")
        }
        while lock.holder !== client {
            await client.wait(Workload.retryPause())
            if let token: UInt64 = try await acquire("lock", id) { lock.onAcquired(by: client, token: token) }
        }
        let observer = ConsulWireClient(renewer)
        Simulated.start { [self] in
            await observer.monitor("lock", id)
            lock.onGivenUp(by: client)
        }
        // An agent that cannot respond at all leaves the query silent, as in Consul. Only a fencing token covers that.
        let end: Instant = World.now + Workload.holdingTime()
        while lock.holder === client, World.now < end, !lock.isReleaseRequested, agent.hasPower,
            !agent.isFrozen, agent.reaches(client.machine), observer.http.latestConnection?.isHalfOpen != true
        {
            await client.wait(.milliseconds(50))
        }
        lock.onGivenUp(by: client)
        try await http.send("PUT /v1/kv/lock?release=\(id)")
        try await http.send("PUT /v1/session/destroy/\(id)")
    }

    /// Returns when the key has another session, or after a query has failed four times in a row.
    private func monitor(_ key: String, _ session: String) async {
        var (index, retries): (String, Int) = ("0", 3)
        while true {
            let response: HTTPClient.Response? = try? await http.send(
                "GET /v1/kv/\(key)?consistent&index=\(index)", accepting: [200, 404], timeout: .seconds(600))
            if let response {
                guard response["Session"] == session else { return }
                (index, retries) = (response.headers["x-consul-index"] ?? "0", 3)
            } else {
                guard retries > 0 else { return }
                (index, retries) = ("0", retries - 1)
                await client.wait(.seconds(2))
            }
        }
    }

    private func createSession(_ settings: String) async throws -> String {
        try await http.send("PUT /v1/session/create", settings)["ID"] ?? ""
    }

    /// Returns the fencing token, or nil if the lock is taken.
    private func acquire(_ key: String, _ session: String) async throws -> UInt64? {
        guard try await http.send("PUT /v1/kv/\(key)?acquire=\(session)").body.hasPrefix("true") else {
            return nil
        }
        let entry: HTTPClient.Response = try await http.send("GET /v1/kv/\(key)?consistent")
        return entry["Session"] == session ? entry.number("LockIndex") : nil
    }

    private static func entry(in response: HTTPClient.Response) throws -> Versioned {
        let value = String(decoding: try Base64.decode(response["Value"] ?? ""), as: UTF8.self)
        return Versioned(value: value, version: response.number("ModifyIndex"))
    }
}

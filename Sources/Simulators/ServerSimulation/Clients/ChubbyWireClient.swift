/// Reads and writes Chubby files over HTTP. `LibraryContender` covers sessions and locks.
@Simulated final class ChubbyWireClient: KeyClient {
    private let http: HTTPClient

    init(_ client: ClientProcess) { http = HTTPClient(client, port: API.chubby.port) }

    func read(_ key: String) async throws -> Versioned {
        let response: HTTPClient.Response = try await post(
            "/v1/read/ls/local/\(key)", "", accepting: [200, 404])
        guard response.status == 200 else { return Versioned() }
        return Versioned(
            value: response.body, version: UInt64(response.headers["x-chubby-generation"] ?? "") ?? 0)
    }

    func write(_ key: String, _ value: String, ifVersion version: UInt64) async throws -> Bool {
        try await post("/v1/write/ls/local/\(key)?generation=\(version)", value, accepting: [200, 400, 409])
            .status == 200
    }

    /// Follows one redirect to the master.
    private func post(_ target: String, _ body: String, accepting statuses: [Int]) async throws
        -> HTTPClient.Response
    {
        do {
            let response: HTTPClient.Response = try await http.send(
                "POST \(target)", body, accepting: statuses + [307])
            guard response.status == 307 else { return response }
            http.server = Machine.all.last {
                response.headers["x-chubby-master"] == "\($0.host):\(API.chubby.port)"
            }
            return try await http.send("POST \(target)", body, accepting: statuses)
        } catch {
            http.server = nil
            throw error
        }
    }
}

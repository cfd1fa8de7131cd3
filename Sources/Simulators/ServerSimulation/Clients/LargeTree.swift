import Automata
import TextForms

/// Enough etcd or Consul keys that the servers stage their deletion.
@Simulated final class LargeTree: LargeDeletion {
    private static let (transactions, keysPerTransaction): (Int, Int) = (80, 64)
    static let ttlSeconds: UInt64 = 8

    let expires: Bool
    private var lease: Int = 0
    private(set) var isDeleted: Bool = false
    private let name: String
    private let isInEtcd: Bool
    private let client: ClientProcess

    init(_ name: String, isInEtcd: Bool, _ client: ClientProcess) {
        (self.name, self.isInEtcd, self.client) = (name, isInEtcd, client)
        expires = isInEtcd && World.random.coin()
    }

    func fill() async {
        let http: HTTPClient = connection()
        if expires {
            await World.expect("a large tree gets its lease", within: .seconds(60)) {
                lease = World.random.number(in: 1...1_000_000_000)
                return
                    (try? await http.send(
                        "POST /v3/lease/grant", #"{"ID":\#(lease),"TTL":\#(Self.ttlSeconds)}"#)) != nil
            }
        }
        for number: Int in 0..<Self.transactions {
            let puts: String = (0..<Self.keysPerTransaction).map { "\(name)/\(number)/\($0)" }.map {
                isInEtcd
                    ? #"{"request_put":{"key":"\#(base64($0))","lease":\#(lease)}}"#
                    : #"{"KV":{"Verb":"set","Key":"\#($0)"}}"#
            }.joined(separator: ",")
            let (line, body): (String, String) =
                isInEtcd ? ("POST /v3/kv/txn", #"{"success":[\#(puts)]}"#) : ("PUT /v1/txn", "[\(puts)]")
            await World.expect("a large tree is filled", within: .seconds(60)) {
                (try? await http.send(line, body)) != nil
            }
            if expires { _ = try? await http.send("POST /v3/lease/keepalive", #"{"ID":\#(lease)}"#) }
        }
    }

    /// Repeats the request until it succeeds, or waits for the expiry.
    func delete() async {
        while expires, !isDeleted {
            isDeleted = (try? await read(from: nil)) == 0
            await client.wait(World.span(milliseconds: 10...200))
        }
        let (line, body): (String, String) =
            isInEtcd ? ("POST /v3/kv/deleterange", "{\(range)}") : ("DELETE /v1/kv/\(name)/?recurse", "")
        while !isDeleted {
            Simulated.start { [self] in
                await client.wait(World.span(milliseconds: 0...50))
                _ = try? await read(from: nil)
            }
            isDeleted = (try? await connection().send(line, body, timeout: .seconds(20))) != nil
            await client.wait(Workload.retryPause())
        }
    }

    func expectAbsence(at server: Machine) async {
        await World.expect("\(server.name) lists a deleted tree", within: .seconds(60)) {
            (try? await read(from: server)) != nil
        }
    }

    /// Returns the number of keys.
    private func read(from server: Machine?) async throws -> Int {
        let (http, wasDeleted): (HTTPClient, Bool) = (connection(to: server), isDeleted)
        let response: HTTPClient.Response =
            isInEtcd
            ? try await http.send("POST /v3/kv/range", #"{\#(range),"count_only":true}"#)
            : try await http.send("GET /v1/kv/\(name)/?keys", accepting: [200, 404])
        let count: Int =
            isInEtcd
            ? Int(response.number("count")) : response.body.utf8.count { $0 == UInt8(ascii: "\"") } / 2
        if count != 0, wasDeleted || count != Self.transactions * Self.keysPerTransaction {
            World.fail(
                "a reader finds \(count) keys of a tree \(wasDeleted ? "after" : "during") its deletion")
        }
        return count
    }

    private var range: String { #""key":"\#(base64(name + "/"))","range_end":"\#(base64(name + "0"))""# }

    private func base64(_ text: String) -> String {
        String(decoding: Base64.encode(Array(text.utf8)), as: UTF8.self)
    }

    private func connection(to server: Machine? = nil) -> HTTPClient {
        HTTPClient(client, port: (isInEtcd ? API.etcd : .consul).port, server: server)
    }
}

import CommandSupport
import ConsulCLI
import ConsulDialect
import Coordination
import NIOHTTP1
import TextForms

/// HTTP calls to one server of a Consul source.
struct ConsulConnection {
    struct Key {
        let name: [UInt8]
        let value: [UInt8]
        let flags: UInt64
        let indexes: KeyIndexImport.Key

        var modified: Int64 { indexes.modified }
    }

    /// Of a response that is held in memory, and of one key in a listing.
    private static let maxResponseBytes: Int = 256 << 20

    let url: ServerURL
    private let source: MigrationSource
    private let token: String

    init(_ url: ServerURL, of source: MigrationSource) throws {
        (self.url, self.source, token) = (url, source, try source.password())
    }

    /// Returns the response's index.
    @discardableResult
    func send(
        _ method: HTTPMethod = .GET, _ path: String, seconds: Int64 = 10, into write: ([UInt8]) throws -> Void
    ) throws -> Int64 {
        var call = MemberCall(url: url, encryption: try source.encryption(for: url))
        call.patienceSeconds = seconds
        let headers: HTTPHeaders
        do {
            headers = try call.send(
                method, "/v1/" + path, headers: token.isEmpty ? [] : [("X-Consul-Token", token)], into: write)
        } catch let failure as MemberCall.Failure
            where failure.status == 404 && path.hasPrefix("kv/")
            && failure.headers.contains(name: "X-Consul-Index")
        {
            headers = failure.headers
        }
        return headers.first(name: "X-Consul-Index").flatMap { Int64($0) } ?? 0
    }

    func index(of path: String) throws -> Int64 { try send(.GET, path) { _ in } }

    func json(_ path: String, seconds: Int64 = 10) throws -> JSONValue {
        var body: [UInt8] = []
        try send(.GET, path, seconds: seconds) { (bytes: [UInt8]) in
            body += bytes
            guard body.count <= Self.maxResponseBytes else { throw Self.tooLarge }
        }
        return try JSONReader.value(in: body)
    }

    private static var tooLarge: MigrationFailure { MigrationFailure("Consul's response exceeds 256 MiB") }

    /// What the server says about itself. It needs no leader.
    func describe() throws -> JSONValue { try json("agent/self", seconds: 2) }

    /// Changes whenever the ACLs do; nil if they are disabled.
    func accessVersion() throws -> String? {
        do {
            return
                "\(try ["tokens", "policies", "roles", "binding-rules", "auth-methods"].map { try index(of: "acl/" + $0) })"
        } catch let failure as MemberCall.Failure where failure.status == 401 { return nil }
    }

    /// The running client agents, with their gossip addresses.
    func clientAgents() throws -> [(name: String, address: String)] {
        try json("agent/members").elements.filter {
            $0["Tags"]?.string("role") == "node" && $0.string("Status") == "1"
        }
        .map { ($0.string("Name"), "[\($0.string("Addr"))]:\($0.string("Port"))") }
    }

    func ensemble() throws -> SourceEnsemble {
        var ensemble = SourceEnsemble()
        for listed in try json("operator/raft/configuration")["Servers"]?.elements ?? [] {
            var server = SourceServer()
            (server.name, server.id) = (listed.string("Node"), listed.string("ID"))
            (server.address, server.isVoter) = (listed.string("Address"), listed.string("Voter") == "true")
            // A server that has left the gossip pool has no name.
            if server.name == "(unknown)" { server.name = server.id }
            ensemble.servers.append(server)
        }
        ensemble.servers.sort { $0.name < $1.name }
        return ensemble
    }

    /// Visits all keys at one index, which it returns. Only one key is in memory at a time.
    func visitKeys(_ body: (Key) throws -> Void) throws -> Int64 {
        var splitter = JSONArraySplitter()
        let index: Int64 = try send(.GET, "kv/?recurse&consistent", seconds: 60) { (bytes: [UInt8]) in
            try splitter.add(bytes) { (element: [UInt8]) in
                let entry: JSONValue = try JSONReader.value(in: element)
                let name = Array(entry.string("Key").utf8)
                func number(_ field: String) -> UInt64 { UInt64(entry.string(field)) ?? 0 }
                // Sessions arrive only at the cutover, so every key is free until then.
                guard
                    let indexes = KeyIndexImport.Key(
                        name, .free, created: number("CreateIndex"), modified: number("ModifyIndex"),
                        lockIndex: number("LockIndex"))
                else {
                    throw MigrationFailure("an index of Consul's key \(entry.string("Key")) is out of range")
                }
                try body(
                    Key(
                        name: name, value: try Base64.decode(entry.string("Value")), flags: number("Flags"),
                        indexes: indexes))
            }
            guard splitter.pendingBytes <= Self.maxResponseBytes else { throw Self.tooLarge }
        }
        guard splitter.isComplete else { throw MigrationFailure("Consul's list of keys is truncated") }
        return max(1, index)
    }
}

/// Finds the objects of a JSON array that arrives in pieces.
struct JSONArraySplitter {
    private var element: [UInt8] = []
    private var depth: Int = 0
    private var isInString: Bool = false
    private var isEscaped: Bool = false

    var pendingBytes: Int { element.count }
    var isComplete: Bool { depth == 0 }

    mutating func add(_ bytes: [UInt8], _ body: ([UInt8]) throws -> Void) rethrows {
        var start: Int = 0
        for (index, byte) in bytes.enumerated() {
            if isInString {
                isInString = isEscaped || byte != UInt8(ascii: "\"")
                isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
                continue
            }
            switch byte {
            case UInt8(ascii: "\""): isInString = true
            case UInt8(ascii: "["), UInt8(ascii: "{"):
                depth += 1
                if depth == 2 { start = index }
            case UInt8(ascii: "]"), UInt8(ascii: "}"):
                depth -= 1
                if depth == 1 { try body(exchange(&element, with: []) + bytes[start...index]) }
            default: break
            }
        }
        if depth >= 2 { element += bytes[start...] }
    }
}

import Endpoints
import EtcdProtobuf
import Foundation
import GRPC
import GRPCTestSupport
import SwiftProtobuf
import Testing

@testable import Coordination
@testable import EtcdDialect

@Suite("Who clients are") struct AccessTests {
    @Test("a password is hashed as etcd hashes it, and only its own is right")
    func passwords() throws {
        // As Go's bcrypt has it.
        let known = Array("$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga".utf8)
        #expect(PasswordHash.matches(known, "allmine") && !PasswordHash.matches(known, "allmin"))
        let own = try #require(PasswordHash.make("secret", cost: 4))
        #expect(own.starts(with: Array("$2a$04$".utf8)) && own.count == 60)
        #expect(PasswordHash.matches(own, "secret") && !PasswordHash.matches(own, "Secret"))
        #expect(PasswordHash.make("secret", cost: 4) != own)
        #expect(PasswordHash.make("se\0cret", cost: 4) == nil && !PasswordHash.matches([], ""))
    }

    @Test("a browser's page reads answers where its origin may")
    func browsers() {
        var settings = AccessSettings()
        #expect(settings.allowedOrigin(for: "http://a:1") == nil)
        settings.origins = ["http://a:1"]
        #expect(settings.allowedOrigin(for: "http://a:1") == "http://a:1")
        #expect(settings.allowedOrigin(for: "http://b:1") == nil && settings.allowedOrigin(for: nil) == nil)
    }

    private let rules = {
        var rules = AccessRules()
        rules.tokenKey = [1, 2, 3]
        return rules
    }()

    @Test("a token is known by every member that has the key, and by nobody else")
    func tokens() throws {
        let user = UserRecord(passwordHash: nil, passwordRevision: 5)
        let (one, other) = (TokenKeeper(.own(seconds: 60)), TokenKeeper(.own(seconds: 60)))
        let token = try #require(one.make(for: Array("ann.b".utf8), user, rules))
        for keeper in [one, other] {
            #expect(keeper.bearer(of: token, rules) == .init(name: Array("ann.b".utf8), passwordRevision: 5))
        }
        var changed = rules
        changed.tokenKey = [9]
        #expect(other.bearer(of: token, changed) == nil && other.bearer(of: "", rules) == nil)
        for index in token.indices {
            var forged = token
            forged.replaceSubrange(index...index, with: token[index] == "A" ? "B" : "A")
            // The last character has bits that say nothing.
            if index != token.indices.last { #expect(other.bearer(of: forged, rules) == nil, "\(forged)") }
        }
    }

    @Test("JSON Web Tokens are signed and judged by each method, and no other signature is taken")
    func webTokens() throws {
        let folder = NSTemporaryDirectory() + "synod-jwt-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        func key(_ arguments: String) throws -> (own: [UInt8], other: [UInt8]) {
            for line in ["genpkey \(arguments) -out own", "pkey -in own -pubout -out other"] {
                let process = Process()
                process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
                process.arguments = ["openssl"] + line.split(separator: " ").map(String.init)
                process.currentDirectoryURL = URL(fileURLWithPath: folder)
                process.standardError = FileHandle.nullDevice
                try process.run()
                process.waitUntilExit()
            }
            return (
                [UInt8](try Data(contentsOf: URL(fileURLWithPath: folder + "/own"))),
                [UInt8](try Data(contentsOf: URL(fileURLWithPath: folder + "/other")))
            )
        }
        let claims = WebTokenClaims(username: "ann", revision: 7, exp: 4_000_000_000)
        let secret = (own: Array("secret".utf8), other: [UInt8]())
        let rsa = try key("-algorithm RSA -pkeyopt rsa_keygen_bits:2048")
        let curves = try [("ES256", "P-256"), ("ES384", "P-384"), ("ES512", "P-521")].map { name, curve in
            (name, try key("-algorithm EC -pkeyopt ec_paramgen_curve:\(curve)"))
        }
        let edwards = try key("-algorithm ed25519")
        var keys = Dictionary(uniqueKeysWithValues: curves)
        for method in WebTokenKey.methods where keys[method] == nil {
            keys[method] = method.hasPrefix("HS") ? secret : method == "EdDSA" ? edwards : rsa
        }
        var tokens: [String: String] = [:]
        for (method, pair) in keys {
            let signer = try WebTokenKey(
                method: method, publicKey: pair.other.isEmpty ? nil : pair.other, privateKey: pair.own)
            let token = try #require(signer.token(claims), "\(method)")
            tokens[method] = token
            #expect(signer.etcdClaims(of: token) == claims, "\(method)")
            let forged = token.replacingOccurrences(of: ".ey", with: ".ez")
            #expect(signer.etcdClaims(of: forged) == nil, "\(method)")
            guard !pair.other.isEmpty else { continue }
            let judge = try WebTokenKey(method: method, publicKey: pair.other, privateKey: nil)
            #expect(judge.etcdClaims(of: token) == claims && judge.token(claims) == nil, "\(method)")
        }
        let judge = try WebTokenKey(method: "RS256", publicKey: rsa.other, privateKey: nil)
        for (method, token) in tokens where method != "RS256" {
            #expect(judge.etcdClaims(of: token) == nil, "\(method)")
        }
        #expect(throws: WebTokenKey.Failure.self) {
            try WebTokenKey(method: "RS256", publicKey: edwards.other, privateKey: rsa.own)
        }
        #expect(throws: WebTokenKey.Failure.self) {
            try WebTokenKey(method: "none", publicKey: nil, privateKey: secret.own)
        }
    }

    private struct Client {
        let server: ServerHarness

        func call<Response: Message>(
            _ path: String, _ request: some Message, as token: String = "", _: Response.Type = Response.self
        ) async throws -> Response {
            let reply = try await server.client.unary(
                "/etcdserverpb.\(path)", try request.serializedBytes(),
                metadata: token.isEmpty ? [] : [("token", token)])
            #expect(reply.code == 0, "\(path): \(reply.message)")
            return try Response(serializedBytes: try #require(reply.messages.first))
        }

        func token(_ name: String) async throws -> String {
            let request = EtcdAuthenticateRequest.with {
                $0.name = name
                $0.password = name
            }
            return try await call("Auth/Authenticate", request, EtcdAuthenticateResponse.self).token
        }

        /// Users whose password is their name: `root`, and `ann`, who may read `a`.
        func prepare() async throws {
            for name in ["root", "ann"] {
                let user = EtcdAuthUserAddRequest.with {
                    $0.name = name
                    $0.password = name
                }
                _ = try await call("Auth/UserAdd", user, EtcdAuthUserAddResponse.self)
                _ = try await call(
                    "Auth/RoleAdd", EtcdAuthRoleAddRequest.with { $0.name = name },
                    EtcdAuthRoleAddResponse.self)
                let grant = EtcdAuthUserGrantRoleRequest.with {
                    $0.user = name
                    $0.role = name
                }
                _ = try await call("Auth/UserGrantRole", grant, EtcdAuthUserGrantRoleResponse.self)
            }
            let permission = EtcdAuthRoleGrantPermissionRequest.with {
                $0.name = "ann"
                $0.perm.key = Data("a".utf8)
            }
            _ = try await call(
                "Auth/RoleGrantPermission", permission, EtcdAuthRoleGrantPermissionResponse.self)
            _ = try await call("Auth/AuthEnable", EtcdAuthEnableRequest(), EtcdAuthEnableResponse.self)
        }
    }

    @Test("a watch ends when who watches may not read the keys any more, and says so")
    func withdrawal() async throws {
        try await withServer { server in
            let client = Client(server: server)
            try await client.prepare()
            let (root, ann) = (try await client.token("root"), try await client.token("ann"))
            let watch = try await server.client.open("/etcdserverpb.Watch/Watch", metadata: [("token", ann)])
            watch.send(try EtcdWatchRequest.with { $0.createRequest.key = Data("a".utf8) }.serializedBytes())
            func next() async throws -> EtcdWatchResponse {
                try EtcdWatchResponse(serializedBytes: try #require(try await watch.next()))
            }
            #expect(try await next().created)
            let put = EtcdPutRequest.with { $0.key = Data("a".utf8) }
            _ = try await client.call("KV/Put", put, as: root, EtcdPutResponse.self)
            #expect(try await next().events.count == 1)
            // Rules that leave it alone leave it going.
            _ = try await client.call(
                "Auth/RoleAdd", EtcdAuthRoleAddRequest.with { $0.name = "new" }, as: root,
                EtcdAuthRoleAddResponse.self)
            _ = try await client.call("KV/Put", put, as: root, EtcdPutResponse.self)
            #expect(try await next().events.count == 1)
            let revocation = EtcdAuthRoleRevokePermissionRequest.with {
                $0.role = "ann"
                $0.key = Data("a".utf8)
            }
            _ = try await client.call(
                "Auth/RoleRevokePermission", revocation, as: root, EtcdAuthRoleRevokePermissionResponse.self)
            _ = try await client.call("KV/Put", put, as: root, EtcdPutResponse.self)
            let end = try await next()
            #expect(end.canceled && end.events.isEmpty && end.cancelReason.contains("permission denied"))
        }
    }

    @Test("a token counts no more once its user has another password")
    func newPassword() async throws {
        try await withServer { server in
            let client = Client(server: server)
            try await client.prepare()
            let (root, ann) = (try await client.token("root"), try await client.token("ann"))
            let range = try EtcdRangeRequest.with { $0.key = Data("a".utf8) }.serializedBytes() as [UInt8]
            func code() async throws -> Int? {
                try await server.client.unary("/etcdserverpb.KV/Range", range, metadata: [("token", ann)])
                    .code
            }
            #expect(try await code() == 0)
            let change = EtcdAuthUserChangePasswordRequest.with {
                $0.name = "ann"
                $0.password = "new"
            }
            _ = try await client.call(
                "Auth/UserChangePassword", change, as: root, EtcdAuthUserChangePasswordResponse.self)
            #expect(try await code() == GRPCStatus.Code.unauthenticated.rawValue)
        }
    }

    @Test("who gives up waiting for a lock leaves no place behind")
    func abandonedLock() async throws {
        try await withServer { server in
            func request(_ lease: Int64) throws -> [UInt8] {
                try EtcdLockRequest.with {
                    $0.name = Data("l".utf8)
                    $0.lease = lease
                }.serializedBytes()
            }
            let client = Client(server: server)
            for lease: Int64 in [1, 2] {
                let grant = EtcdLeaseGrantRequest.with {
                    $0.id = lease
                    $0.ttl = 60
                }
                _ = try await client.call("Lease/LeaseGrant", grant, EtcdLeaseGrantResponse.self)
            }
            func places() async throws -> Int64 {
                let range = EtcdRangeRequest.with {
                    $0.key = Data("l/".utf8)
                    $0.rangeEnd = Data("l0".utf8)
                }
                return try await client.call("KV/Range", range, EtcdRangeResponse.self).count
            }
            let held = try await server.client.unary("/v3lockpb.Lock/Lock", try request(1))
            #expect(held.code == 0)
            let waiting = try await server.client.unary("/v3lockpb.Lock/Lock", try request(2), timeout: "50m")
            #expect(waiting.code == GRPCStatus.Code.deadlineExceeded.rawValue)
            while try await places() > 1 { await Task.yield() }
            let answer = try EtcdLockResponse(serializedBytes: try #require(held.messages.first))
            #expect(answer.key == Data("l/1".utf8) && answer.rev == answer.header.revision)
        }
    }
}

import Automata

extension Site {
    /// An administrator takes a Consul token's permission away while a server lags. No later write may succeed on any server.
    func revokePermissions() async {
        guard plan.hasConsulACLs else { return }
        for _ in 0..<World.random.number(in: 2...5) {
            var granted: Grant?
            await World.expect("a token is created", within: .seconds(90)) {
                granted = try? await grantPermission()
                return granted != nil
            }
            guard let grant: Grant = granted else { return }
            let lagging: ServerUnit = anyServer()
            faults.inject(
                World.random.element([.freeze, .cannotReceive, .slowDisk, .busyCPU]), at: lagging, in: self,
                for: World.span(milliseconds: 100...1500))
            await revoke(grant, avoiding: lagging)
            for server: ServerUnit in [lagging, anyServer()] { await expectRefusal(of: grant, at: server) }
            await awaitHealth()
        }
    }

    /// A token whose only policy lets it write one key.
    private struct Grant {
        let key: String
        let policy: String
        let accessor: String
        let secret: String

        static func policyBody(for key: String, level: String) -> String {
            #"{"Name":"\#(key)","Rules":"key \"\#(key)\" { policy = \"\#(level)\" }"}"#
        }
    }

    @discardableResult
    private func askConsul(
        _ line: String, _ body: String = "", at server: ServerUnit, as secret: String = SitePlan.consulToken,
        accepting statuses: [Int]? = [200]
    ) async throws -> HTTPClient.Response {
        let client = ClientProcess("token holder", on: workload.operatorMachine) { [server.machine] }
        return try await HTTPClient(client, port: API.consul.port).send(
            line, body, headers: ["X-Consul-Token: \(secret)"], accepting: statuses)
    }

    private func grantPermission() async throws -> Grant {
        let key: String = "granted-\(World.now.nanoseconds)"
        let policy: HTTPClient.Response = try await askConsul(
            "PUT /v1/acl/policy", Grant.policyBody(for: key, level: "write"), at: anyServer())
        let token: HTTPClient.Response = try await askConsul(
            "PUT /v1/acl/token", #"{"Policies":[{"Name":"\#(key)"}]}"#, at: anyServer())
        let grant = Grant(
            key: key, policy: policy["ID"] ?? "", accessor: token["AccessorID"] ?? "",
            secret: token["SecretID"] ?? "")
        try await askConsul("PUT /v1/kv/\(key)", "allowed", at: anyServer(), as: grant.secret)
        return grant
    }

    private func revoke(_ grant: Grant, avoiding lagging: ServerUnit) async {
        let deletesToken: Bool = World.random.coin()
        await World.expect("the permission is revoked", within: .seconds(90)) {
            let server: ServerUnit = servers.count > 1 ? anyServer(except: lagging) : lagging
            guard deletesToken else {
                let body: String = Grant.policyBody(for: grant.key, level: "deny")
                return (try? await askConsul("PUT /v1/acl/policy/\(grant.policy)", body, at: server)) != nil
            }
            // An earlier attempt may have deleted it.
            return
                (try? await askConsul(
                    "DELETE /v1/acl/token/\(grant.accessor)", at: server, accepting: [200, 404]))
                != nil
        }
    }

    private func expectRefusal(of grant: Grant, at server: ServerUnit) async {
        let (line, body): (String, String) = World.random.element([
            ("PUT /v1/kv/\(grant.key)", "revoked"), ("DELETE /v1/kv/\(grant.key)", ""),
            ("PUT /v1/txn", #"[{"KV":{"Verb":"delete","Key":"\#(grant.key)"}}]"#),
        ])
        if (try? await askConsul(line, body, at: server, as: grant.secret)) != nil {
            World.fail("\(line) has succeeded on \(server.name) after its permission was revoked")
        }
        var stored: HTTPClient.Response?
        await World.expect("\(grant.key) can be read", within: .seconds(90)) {
            stored = try? await askConsul("GET /v1/kv/\(grant.key)?raw", at: server, accepting: [200, 404])
            return stored != nil
        }
        if stored?.body != "allowed" { World.fail("\(line) has taken effect although it was refused") }
    }
}

import CommandSupport
import ConsulDialect
import Coordination
import Glibc
import TLS
import TextForms

// The settings of the agent itself, which servers and client agents read in the same way.
extension AgentConfiguration {
    var joinEntries: [String] {
        (texts("retry_join") + texts("start_join")).map(trimmed).filter { !$0.isEmpty }
    }

    /// Leaves out the gossip port that an entry of `retry_join` may have.
    static func host(ofJoinEntry text: String) -> String {
        if text.hasPrefix("[") { return String(text.dropFirst().prefix { $0 != "]" }) }
        return text.count { $0 == ":" } == 1 ? String(text.prefix { $0 != ":" }) : text
    }

    func serverPort() throws(UsageError) -> Int {
        let port: Int = text("ports.server").flatMap { Int($0) } ?? 8300
        guard (1...65_535).contains(port) else {
            throw UsageError(message: "ports.server must be from 1 to 65535")
        }
        return port
    }

    /// By their keys below `acl.tokens`.
    var tokens: [String: String] {
        [
            "default": nonEmptyText("acl.tokens.default", "acl_token"),
            "agent": nonEmptyText("acl.tokens.agent", "acl_agent_token"),
            "agent_recovery": nonEmptyText(
                "acl.tokens.agent_recovery", "acl.tokens.agent_master", "acl_agent_master_token"),
            "config_file_service_registration": nonEmptyText("acl.tokens.config_file_service_registration"),
            "dns": nonEmptyText("acl.tokens.dns"),
        ].compactMapValues(\.self).mapValues(Secrets.token)
    }

    /// Warns of tokens that only Consul's legacy ACL API could create. It does not show their secrets.
    var tokenNotices: [String] {
        let management: String? = nonEmptyText(
            "acl.tokens.initial_management", "acl.tokens.master", "acl_master_token"
        ).map(Secrets.token)
        return tokens.sorted { $0.key < $1.key }.filter { (name: String, secret: String) in
            usesACLs && name != "agent_recovery" && ![management, "anonymous"].contains(secret)
                && UniqueID(secret) == nil
        }.map {
            "acl.tokens.\($0.key) is not a UUID, so it works only if it is the servers' initial management token or "
                + "comes from a snapshot; Consul's legacy ACL API, which creates such tokens, is not supported"
        }
    }

    /// Checks go on with the system's CA certificates alone, as they do in Consul.
    static var certificateFileNotices: [String] {
        guard let path: String = getenv("SSL_CERT_FILE").map({ String(cString: $0) }), !path.isEmpty else {
            return []
        }
        do {
            _ = try TLSCaller(authorities: path, certificate: nil, key: nil)
            return []
        } catch {
            return ["SSL_CERT_FILE has no effect on health checks: \(error)"]
        }
    }

    var usesACLs: Bool { isTrue("acl.enabled") || nonEmptyText("acl_datacenter") != nil }

    var scripts: ScriptPolicy {
        isTrue("enable_script_checks") ? .all : isTrue("enable_local_script_checks") ? .fromFiles : .none
    }

    /// One of the values of `--log-level`.
    var logLevel: String? {
        let levels: [String: String] = [
            "trace": "debug", "debug": "debug", "warn": "warn", "err": "error", "error": "error",
        ]
        return text("log_level").map { levels[$0.lowercased()] ?? "info" }
    }

    /// The signals after which the agent leaves the cluster before it stops.
    func leaveSignals(isServer: Bool) -> [Int32] {
        let onTerminate: Bool = text("leave_on_terminate").map { $0 == "true" } ?? !isServer
        let onInterrupt: Bool = text("skip_leave_on_interrupt").map { $0 != "true" } ?? !isServer
        return (onTerminate ? [SIGTERM] : []) + (onInterrupt ? [SIGINT] : [])
    }

    package func localSettings(node: String) -> LocalAgent.Settings {
        var settings = LocalAgent.Settings(node: node)
        (settings.directory, settings.scripts) = (nonEmptyText("data_dir"), scripts)
        settings.persistsTokens = isTrue("acl.enable_token_persistence")
        settings.syncsOutputAtOnce = text("check_update_interval").flatMap(GoDuration.nanoseconds) == 0
        return settings
    }

    func tokenResolution() throws(UsageError) -> TokenResolver.Settings {
        var settings = TokenResolver.Settings()
        settings.expectsACLs = usesACLs
        if let ttl: String = nonEmptyText("acl.token_ttl", "acl_ttl") {
            guard let nanoseconds: Int64 = GoDuration.nanoseconds(ttl) else {
                throw UsageError(
                    message: "acl.token_ttl has an invalid value: expected a duration such as \"30s\"")
            }
            settings.ttl = .nanoseconds(nanoseconds)
        }
        switch nonEmptyText("acl.down_policy", "acl_down_policy") {
        case "allow": settings.downPolicy = .allow
        case "deny": settings.downPolicy = .deny
        default: settings.downPolicy = .extendCache
        }
        return settings
    }
}

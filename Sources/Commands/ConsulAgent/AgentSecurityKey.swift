/// A security setting in the configuration of a Consul agent, with the form of its value and what Synod does
/// with it.
///
/// Servers and client agents share this table. `AgentSecurity` checks every configuration against it before
/// anything starts, so a key that is missing here stops the start if it lies in one of the table's blocks.
struct AgentSecurityKey: Sendable {
    enum Form: Sendable {
        case bool, integer, text, textList
        case choice([String])
        /// A block whose keys the operator chooses and whose values are strings.
        case textMap
        /// Synod does not read the value, so any form is accepted.
        case unread
    }

    enum Support: Sendable {
        case enforced
        /// The setting governs something that Synod does not have, so ignoring it allows nothing more.
        case notNeeded
        /// The start stops unless the value is false, empty or one of `unless`.
        case refused(unless: [String] = [], remedy: String)
    }

    let path: String
    let form: Form
    let onServer: Support
    let onClient: Support

    /// Every key, by its dotted path.
    static let all: [String: AgentSecurityKey] = Dictionary(
        uniqueKeysWithValues: (acl + tls + listeners + limits + others).joined().map { ($0.path, $0) })

    /// The paths of the blocks that contain keys, such as `acl` and `acl.tokens`.
    static let blocks: Set<String> = Set(
        all.keys.flatMap { path -> [String] in
            let parts = path.split(separator: ".")
            return (1..<parts.count).map { parts[..<$0].joined(separator: ".") }
        })

    private static func keys(
        _ paths: [String], _ form: Form, _ support: Support, onClient: Support? = nil
    ) -> [AgentSecurityKey] {
        paths.map { AgentSecurityKey(path: $0, form: form, onServer: support, onClient: onClient ?? support) }
    }

    private static func inBlock(_ block: String, _ names: String...) -> [String] {
        names.map { "\(block).\($0)" }
    }

    // A client agent forwards every request with its token, and the servers authorize it.
    private static let acl: [[AgentSecurityKey]] = [
        keys(["acl.enabled", "acl.enable_key_list_policy", "acl_enable_key_list_policy"], .bool, .enforced),
        keys(["acl.default_policy", "acl_default_policy"], .choice(["allow", "deny"]), .enforced),
        keys(
            inBlock("acl.tokens", "initial_management", "master", "default", "agent")
                + ["acl.tokens.config_file_service_registration"], .text, .enforced),
        keys(["acl_datacenter", "acl_master_token", "acl_token", "acl_agent_token"], .text, .enforced),
        // Tokens are resolved from the replicated state. There is no cache and no second datacenter.
        keys(
            ["acl.down_policy", "acl_down_policy"],
            .choice(["allow", "deny", "extend-cache", "async-cache"]),
            .notNeeded),
        keys(
            inBlock("acl", "policy_ttl", "role_ttl", "token_ttl", "disabled_ttl") + ["acl_ttl"], .text,
            .notNeeded),
        keys(
            inBlock("acl", "enable_token_replication", "enable_token_persistence")
                + ["enable_acl_replication", "acl_enforce_version_8"], .bool, .notNeeded),
        keys(
            inBlock("acl.tokens", "agent_recovery", "agent_master", "replication")
                + ["acl_agent_master_token", "acl_replication_token"], .text, .notNeeded),
        keys(
            ["acl.tokens.dns"], .text,
            .refused(remedy: "DNS queries use the servers' acl.tokens.default; remove this token")),
        keys(
            ["acl.msp_disable_bootstrap", "acl.tokens.managed_service_provider"], .unread,
            .refused(remedy: "remove it, and set acl.tokens.initial_management to disable bootstrapping")),
    ]

    /// The paths of a TLS setting in its legacy form and in each block that Synod has a listener for.
    static func tlsPaths(_ name: String) -> [String] {
        [name] + ["defaults", "https", "internal_rpc"].map { "tls.\($0).\(name)" }
    }

    private static let tls: [[AgentSecurityKey]] = [
        keys(["ca_file", "ca_path", "cert_file", "key_file"].flatMap(tlsPaths), .text, .enforced),
        keys(
            ["verify_incoming", "verify_outgoing", "verify_server_hostname"].flatMap(tlsPaths)
                + ["verify_incoming_https", "verify_incoming_rpc"], .bool, .enforced),
        keys(
            tlsPaths("tls_min_version"),
            .choice([
                "TLS_AUTO", "TLSv1_0", "TLSv1_1", "TLSv1_2", "TLSv1_3", "tls10", "tls11", "tls12", "tls13",
            ]), .enforced),
        keys(tlsPaths("tls_cipher_suites"), .text, .enforced),
        keys(["tls.grpc", "tls_prefer_server_cipher_suites", "server_name"], .unread, .notNeeded),
        keys(["encrypt"], .text, .enforced),
        keys(["encrypt_verify_incoming", "encrypt_verify_outgoing"], .bool, .notNeeded),
        keys(
            ["auto_encrypt.tls", "auto_encrypt.allow_tls"], .bool,
            .refused(remedy: "remove it, and give each agent its own cert_file and key_file")),
        keys(inBlock("auto_encrypt", "dns_san", "ip_san"), .textList, .notNeeded),
        keys(
            ["auto_config.enabled", "auto_config.authorization.enabled"], .bool,
            .refused(remedy: "remove it, and put each agent's certificates and tokens in its own files")),
        keys(
            inBlock(
                "auto_config", "intro_token", "intro_token_file", "server_addresses", "dns_sans", "ip_sans",
                "authorization.static"), .unread, .notNeeded),
        keys(
            ["enable_agent_tls_for_checks"], .bool,
            .refused(remedy: "remove it, and add your CA certificate to the system's trust store")),
    ]

    private static let listeners: [[AgentSecurityKey]] = [
        keys(["bind_addr", "client_addr"] + inBlock("addresses", "http", "https", "dns"), .text, .enforced),
        keys(inBlock("addresses", "grpc", "grpc_tls") + ["serf_lan", "serf_wan"], .text, .notNeeded),
        keys(inBlock("ports", "http", "https", "dns", "server"), .integer, .enforced),
        keys(
            inBlock(
                "ports", "grpc", "grpc_tls", "serf_lan", "serf_wan", "sidecar_min_port", "sidecar_max_port",
                "expose_min_port", "expose_max_port", "proxy_min_port", "proxy_max_port"), .integer,
            .notNeeded),
        keys(
            inBlock("unix_sockets", "user", "group", "mode"), .text,
            .refused(remedy: "remove it, and restrict the directory that contains the socket")),
        keys(inBlock("http_config", "block_endpoints", "allow_write_http_from"), .textList, .enforced),
        keys(["http_config.response_headers"], .textMap, .enforced),
        keys(["http_config.use_cache"], .bool, .notNeeded),
        keys(
            ["http_config.max_header_bytes"], .integer,
            .refused(unless: ["0", "1048576"], remedy: "the limit on headers is fixed; remove the setting")),
        keys(
            ["serf_lan_allowed_cidrs", "serf_wan_allowed_cidrs"], .textList,
            .refused(remedy: "remove it, and restrict who can join with verify_incoming or a firewall")),
    ]

    private static let noRateLimit: String = "there is no rate limit; remove the setting"
    private static let fixedTimeout: String = "the handshake timeout is fixed; remove the setting"

    private static let limits: [[AgentSecurityKey]] = [
        keys(
            inBlock("limits", "http_max_conns_per_client", "kv_max_value_size", "txn_max_req_len"), .integer,
            .enforced),
        keys(["limits.rpc_rate"], .unread, .refused(unless: ["-1"], remedy: noRateLimit)),
        keys(
            ["limits.request_limits.mode"], .choice(["disabled", "permissive", "enforcing"]),
            .refused(unless: ["disabled", "permissive"], remedy: noRateLimit)),
        // The rates count only together with one of the two settings above.
        keys(
            inBlock(
                "limits", "rpc_max_burst", "request_limits.read_rate", "request_limits.write_rate",
                "rpc_client_timeout"), .unread, .notNeeded),
        keys(
            ["limits.rpc_max_conns_per_client"], .integer,
            .refused(
                unless: ["0", "100"],
                remedy: "client agents connect over HTTP; use limits.http_max_conns_per_client"),
            onClient: .notNeeded),
        keys(
            inBlock("limits", "https_handshake_timeout", "rpc_handshake_timeout"), .text,
            .refused(unless: ["5s"], remedy: fixedTimeout), onClient: .notNeeded),
    ]

    private static let others: [[AgentSecurityKey]] = [
        keys(["enable_script_checks", "enable_local_script_checks"], .bool, .enforced),
        keys(["disable_remote_exec"], .bool, .notNeeded),
        keys(["audit.enabled"], .bool, .refused(remedy: "requests are not audited; remove the audit block")),
        keys(inBlock("audit", "sink", "rpc_enabled"), .unread, .notNeeded),
    ]
}

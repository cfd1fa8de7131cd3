// The keys for ACLs and encryption. A key is refused if ignoring it would allow more than the configuration does.
extension AgentKeys {
    private static let uncached: AgentKey.Support = .noEffect(reason: "servers do not cache tokens")

    static let acl: [AgentKey] = [
        .init(
            ["acl.enabled"], .bool, .obeyed, "Enables ACLs. The servers' value applies to client agents too."),
        .init(
            ["acl_datacenter"], .datacenter, .obeyed, "Enables ACLs. It must be the server's own datacenter."),
        .init(
            ["acl.default_policy", "acl_default_policy"], .choice("allow", "deny"), .obeyed,
            "Decides a request that no rule covers. The servers' value applies to client agents too."),
        .init(
            ["acl.enable_key_list_policy", "acl_enable_key_list_policy"], .bool, .obeyed,
            "Requires the `list` permission to list keys. The servers' value applies to client agents too."),
        .init(
            ["acl.token_ttl", "acl_ttl"], .duration, uncached, onClient: .obeyed,
            "How long a client agent caches the permissions of a token."),
        .init(
            ["acl.down_policy", "acl_down_policy"], .choice("allow", "deny", "extend-cache", "async-cache"),
            uncached, onClient: .obeyed, "How a client agent authorizes a request while no server responds."),
        .init(
            ["acl.enable_token_persistence"], .bool, .obeyed,
            "Keeps the tokens that `consul acl set-agent-token` sets in `data_dir`."),
        .init(
            ["acl.tokens.initial_management", "acl.tokens.master", "acl_master_token"], .text, .obeyed,
            onClient: serversOnly, "The secret of the first management token."),
        .init(["acl.tokens.default", "acl_token"], .text, .obeyed, "The token for requests that have none."),
        .init(
            ["acl.tokens.agent", "acl_agent_token"], .text, .obeyed, "The token for the agent's own requests."
        ),
        .init(
            ["acl.tokens.agent_recovery", "acl.tokens.agent_master", "acl_agent_master_token"], .text,
            .obeyed,
            "A token for this agent's endpoints that also works while no server responds."),
        .init(
            ["acl.tokens.config_file_service_registration"], .text, .obeyed,
            "The token for the services and checks in configuration files that have none."),
        .init(
            ["acl.tokens.dns"], .text, .obeyed,
            "The token for DNS queries. Without it, they use the default token."),
        .init(
            ["acl.msp_disable_bootstrap"], .bool, noServiceProvider, "Synod has no managed service providers."
        ),
        .init(
            ["acl.tokens.managed_service_provider"], .block, noServiceProvider,
            "Synod has no managed service providers."),
        .init(
            AgentKey.inBlock("acl", "policy_ttl", "role_ttl", "disabled_ttl") + ["acl_disabled_ttl"],
            .duration, .noEffect()),
        .init(["acl.enable_token_replication", "enable_acl_replication"], .bool, .noEffect()),
        .init(["acl.tokens.replication", "acl_replication_token"], .text, .noEffect()),
        .init(["acl_enforce_version_8"], .bool, .noEffect(unless: ["true"])),
    ]

    private static let noServiceProvider: AgentKey.Support = .refused(
        remedy: "remove it, and set acl.tokens.initial_management to disable bootstrapping")

    static let encryption: [AgentKey] = [
        .init(
            ["encrypt"], .encryptionKey, .obeyed,
            "The gossip key, from which Synod's agents also derive mutual TLS."),
        .init(
            ["encrypt_secondary_keys"], .textList, .obeyed,
            "Up to 8 more keys that are accepted while `encrypt` is rotated. Only Synod has this key."),
        .init(
            ["encrypt_verify_incoming"], .bool, .obeyed,
            "With `false`, agents without the key are accepted too."),
        .init(
            ["encrypt_verify_outgoing"], .bool, .obeyed,
            "With `false` here and in `encrypt_verify_incoming`, the agent also connects to servers without the key."
        ),
        .init(
            ["encrypt_verify_rpc"], .bool, .obeyed, onClient: serversOnly,
            "Synod only. With `false`, HashiCorp's client agents may use the server port, although their RPC cannot prove the `encrypt` key."
        ),
        .init(
            ["disable_keyring_file"], .bool, .obeyed, onClient: .noEffect(unless: ["true"]),
            "Keeps no gossip keys in `data_dir`."),
        .init(AgentSecurityKey.tlsPaths("ca_file"), .text, .obeyed, "The CA certificates, in PEM."),
        .init(
            AgentSecurityKey.tlsPaths("ca_path"), .text, .obeyed,
            "A directory of CA certificates, or one file. `ca_file` takes precedence."),
        .init(AgentSecurityKey.tlsPaths("cert_file"), .text, .obeyed, "The agent's certificate, in PEM."),
        .init(AgentSecurityKey.tlsPaths("key_file"), .text, .obeyed, "The agent's private key, in PEM."),
        .init(
            AgentSecurityKey.tlsPaths("verify_incoming") + ["verify_incoming_https", "verify_incoming_rpc"],
            .bool,
            .obeyed, "Requires a client certificate that the CA has signed."),
        .init(
            AgentSecurityKey.tlsPaths("verify_outgoing"), .bool, .obeyed,
            "Requires TLS to the servers, and verifies their certificates."),
        .init(
            AgentSecurityKey.tlsPaths("verify_server_hostname"), .bool, .obeyed,
            "Requires the name `server.DATACENTER.DOMAIN` in a server's certificate."),
        .init(
            AgentSecurityKey.tlsPaths("tls_min_version"),
            .choice(
                "TLS_AUTO", "TLSv1_0", "TLSv1_1", "TLSv1_2", "TLSv1_3", "tls10", "tls11", "tls12", "tls13"),
            .obeyed, "The lowest TLS version. The strictest value of all blocks applies."),
        .init(
            AgentSecurityKey.tlsPaths("tls_cipher_suites"), .text, .obeyed,
            "The cipher suites for TLS 1.2, separated by commas. Only those that all blocks allow are used."),
        .init(
            AgentKey.inBlock("auto_encrypt", "tls", "allow_tls"), .bool, .obeyed,
            "A client agent authenticates with its agent token, and gets its HTTPS certificate from the servers."
        ),
        .init(
            ["auto_config.enabled", "auto_config.authorization.enabled"], .bool,
            .refused(remedy: "remove it, and put each agent's keys and tokens in its own files"),
            "Servers do not distribute configuration."),
        .init(
            AgentKey.inBlock("auto_encrypt", "dns_san", "ip_san"), .textList, .noEffect(), onClient: .obeyed,
            "Further names and addresses in that certificate."),
        .init(
            AgentKey.inBlock("auto_config", "dns_sans", "ip_sans", "server_addresses"), .textList, .noEffect()
        ),
        .init(
            AgentKey.inBlock("auto_config", "intro_token", "intro_token_file") + ["server_name"], .text,
            .noEffect()),
        .init(["auto_config.authorization.static", "tls.grpc"], .block, .noEffect()),
        .init(["tls_prefer_server_cipher_suites"], .bool, .noEffect()),
    ]
}

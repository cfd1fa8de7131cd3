// The keys for addresses, ports, and limits on clients.
extension AgentKeys {
    static let listeners: [AgentKey] = [
        .init(
            ["bind_addr"], .text, .obeyed, "The address for traffic between agents, or an address template."),
        .init(
            ["advertise_addr"], .text, .obeyed,
            "The address at which other nodes reach this node, or an address template."),
        .init(
            ["client_addr"], .text, .obeyed,
            "The addresses of the HTTP, HTTPS and DNS listeners, separated by spaces. The default is `127.0.0.1`."
        ),
        .init(
            AgentKey.inBlock("addresses", "http", "https", "dns"), .text, .obeyed,
            "Replaces `client_addr` for one listener. `addresses.http` may be `unix://PATH`."),
        .init(["ports.http"], .integer, .obeyed, "The HTTP port, or -1 to disable it. The default is 8500."),
        .init(["ports.https"], .integer, .obeyed, "The HTTPS port. It is disabled by default."),
        .init(["ports.dns"], .integer, .obeyed, "The DNS port, or -1 to disable it. The default is 8600."),
        .init(
            ["ports.server"], .integer, .obeyed,
            "The port on which agents reach servers. The default is 8300."),
        .init(
            ["ports.serf_lan"], .integer, .obeyed,
            onClient: .noEffect(unless: ["-1"], reason: "only servers use it"),
            "The gossip port, or -1 to disable it. The default is 8301, or -1 with `verify_incoming` and no enforced `encrypt`."
        ),
        .init(["serf_lan"], .text, .obeyed, onClient: serversOnly, "Replaces `bind_addr` for gossip."),
        .init(
            ["http_config.allow_write_http_from"], .textList, .obeyed,
            "The networks, such as `10.0.0.0/8`, from which clients may write."),
        .init(["http_config.block_endpoints"], .textList, .obeyed, "The path prefixes that get status 403."),
        .init(
            ["http_config.response_headers"], .map(of: .text), .obeyed, "Headers for every HTTP response."),
        .init(
            AgentKey.inBlock("unix_sockets", "user", "group", "mode"), .text,
            .refused(remedy: "remove it, and restrict the directory that contains the socket"),
            "Synod does not set the owner or the mode of a socket."),
        .init(
            ["serf_lan_allowed_cidrs", "serf_wan_allowed_cidrs"], .textList,
            .refused(
                remedy: "remove it, and restrict who can join with encrypt, verify_incoming or a firewall"),
            "Servers do not filter agents by address."),
        .init(["advertise_addr_ipv4", "advertise_addr_ipv6"], .text, .noEffect()),
        .init(
            ["http_config.use_cache"], .bool, .noEffect(), onClient: .obeyed,
            "With `false`, `?cached` is ignored."),
        .init(["disable_http_unprintable_char_filter"], .bool, .noEffect()),
    ]

    private static let noRateLimit: String =
        "remove the setting, and set SYNOD_CLIENT_RATE_LIMITS on the servers"

    static let limits: [AgentKey] = [
        .init(
            ["limits.http_max_conns_per_client"], .integer, .obeyed,
            "The most HTTP connections from one address."),
        .init(
            ["limits.kv_max_value_size"], .count, .obeyed,
            "The largest request body in bytes, from 4 KiB to 8 MiB. Snapshots are exempt."),
        .init(
            ["limits.txn_max_req_len"], .count, .obeyed,
            "Transactions share the limit of values, so a number above both that limit and 512 KiB is refused."
        ),
        .init(
            ["http_config.max_header_bytes"], .integer,
            .refused(unless: ["0", "1048576"], remedy: "the limit on headers is fixed; remove the setting"),
            "The limit on headers is fixed."),
        .init(
            ["limits.rpc_rate"], .number, .refused(unless: ["-1"], remedy: noRateLimit),
            "Use `--client-rate-limits`."),
        .init(
            ["limits.request_limits.mode"], .choice("disabled", "permissive", "enforcing"),
            .refused(unless: ["disabled", "permissive"], remedy: noRateLimit), "Use `--client-rate-limits`."),
        .init(
            ["limits.rpc_max_conns_per_client"], .integer,
            .refused(unless: ["0", "100"], remedy: "the limit cannot be set; remove the setting"),
            onClient: .noEffect(unless: ["0", "100"]),
            "You cannot set a limit on connections to the server port."),
        .init(
            AgentKey.inBlock("limits", "https_handshake_timeout", "rpc_handshake_timeout"), .duration,
            .refused(unless: ["5s"], remedy: "the handshake timeout is fixed; remove the setting"),
            onClient: .noEffect(unless: ["5s"]), "The timeout of a TLS handshake is fixed."),
        .init(["limits.rpc_max_burst"], .integer, .noEffect(unless: ["1000"])),
        .init(
            AgentKey.inBlock("limits.request_limits", "read_rate", "write_rate"), .number,
            .noEffect(unless: ["-1"])),
        .init(["default_query_time"], .duration, .noEffect(unless: ["5m"])),
        .init(["max_query_time"], .duration, .noEffect(unless: ["10m"])),
        .init(["discovery_max_stale"], .duration, .noEffect(unless: ["0s"])),
        .init(["limits.rpc_client_timeout", "session_ttl_min"], .duration, .noEffect()),
    ]
}

// The keys for the node, its cluster, its services, DNS and the log.
extension AgentKeys {
    static let serversOnly: AgentKey.Support = .noEffect(reason: "only servers use it")

    static let node: [AgentKey] = [
        .init(
            ["server"], .bool, .obeyed, "Runs a server. Without it or `-dev`, the process is a client agent."),
        .init(["node_name"], .text, .obeyed, "The name of the node. The default is the host name."),
        .init(
            ["node_id"], .uuid, .noEffect(reason: "a server's node ID is derived from its member ID"),
            onClient: .obeyed,
            "The ID of the node. The default is the ID in the file `node-id` in `data_dir`."),
        .init(
            ["node_meta"], .map(of: .text), .obeyed,
            "The node's metadata: up to 64 pairs, with keys of 128 bytes and values of 512 bytes."),
        .init(["datacenter"], .datacenter, .obeyed, "The name of the datacenter. The default is `dc1`."),
        .init(["data_dir"], .text, .obeyed, "The directory in which the agent keeps its state."),
        .init(["pid_file"], .text, .obeyed, "The file that holds the process ID until the agent exits."),
        .init(["leave_on_terminate"], .bool, .obeyed, "Makes the agent leave the cluster on SIGTERM."),
        .init(
            ["skip_leave_on_interrupt"], .bool, .obeyed, "Keeps the agent from leaving the cluster on SIGINT."
        ),
        .init(["auto_reload_config"], .bool, .noEffect(reason: "send SIGHUP or run consul reload")),
        .init(["disable_host_node_id"], .bool, .noEffect(unless: ["true"])),
        .init(["locality"], .block, .noEffect()),
        .init(["tagged_addresses"], .map(of: .text), .noEffect()),
    ]

    static let cluster: [AgentKey] = [
        .init(
            ["retry_join", "start_join"], .textList, .obeyed,
            "The addresses or DNS names of servers. A client agent that has none waits for `consul join`. "
                + "Templates and cloud auto-join (`provider=…`) are refused."),
        .init(
            ["bootstrap_expect"], .count, .obeyed,
            onClient: .refused(unless: ["0"], remedy: "set server = true, or remove it"),
            "The number of servers that bootstrap a new cluster."),
        .init(
            ["bootstrap"], .bool, .obeyed, onClient: .refused(remedy: "set server = true, or remove it"),
            "Means `bootstrap_expect = 1`. A server that `retry_join` lists among others still waits for them."
        ),
        .init(
            ["primary_datacenter"], .datacenter, .obeyed, onClient: serversOnly,
            "With ACLs, it must be the server's own datacenter, because ACLs are not replicated."),
        .init(["retry_interval"], .duration, .noEffect(unless: ["2s"], reason: "agents retry every 2 s")),
        .init(["retry_max"], .integer, .noEffect(unless: ["0"], reason: "agents retry forever")),
        .init(["rejoin_after_leave"], .bool, .noEffect()),
        .init(["server_rejoin_age_max"], .duration, .noEffect()),
        .init(
            ["autopilot.cleanup_dead_servers"], .bool, .obeyed, onClient: serversOnly,
            "Removes a dead server once a successor votes. The default is true."),
        .init(
            AgentKey.inBlock("autopilot", "last_contact_threshold", "server_stabilization_time"), .duration,
            .obeyed, onClient: serversOnly, "`--member-contact-threshold` and `--member-stabilization-time`."),
        .init(
            AgentKey.inBlock("autopilot", "max_trailing_logs", "min_quorum"), .count, .obeyed,
            onClient: serversOnly, "`--member-max-lag` and `--min-voters`."),
        .init(["autopilot.disable_upgrade_migration"], .bool, .noEffect()),
        .init(
            AgentKey.inBlock("autopilot", "redundancy_zone_tag", "upgrade_version_tag"), .text, .noEffect()),
        .init(
            AgentKey.inBlock("gossip_lan", "gossip_interval", "probe_interval", "probe_timeout"), .duration,
            .obeyed, onClient: serversOnly, "From 1 ms to 24 hours."),
        .init(
            AgentKey.inBlock("gossip_lan", "gossip_nodes", "retransmit_mult", "suspicion_mult"), .count,
            .obeyed, onClient: serversOnly, "At most 100."),
        .init(
            ["reconnect_timeout"], .duration, .obeyed, onClient: serversOnly,
            "How long a failed HashiCorp agent keeps its node. The default is 72 hours."),
        .init(["advertise_reconnect_timeout"], .duration, .noEffect()),
        .init(["protocol"], .integer, .noEffect(unless: ["2"])),
        .init(["performance"], .block, .noEffect()),
    ]

    static let services: [AgentKey] = [
        .init(
            ["service", "services"], .definition(.service), .obeyed,
            "Services that the agent registers at startup and on a reload."),
        .init(
            ["check", "checks"], .definition(.check), .obeyed,
            "Health checks that the agent registers at startup and on a reload."),
        .init(
            ["enable_local_script_checks"], .bool, .obeyed, "Allows script checks in configuration files."),
        .init(
            ["enable_script_checks"], .bool, .obeyed,
            "Allows all script checks, so every client that may register a check can run commands."),
        .init(["watches"], .block, .obeyed, "Watches with script handlers. HTTP handlers are refused."),
        .init(
            ["check_update_interval"], .duration,
            .noEffect(
                unless: ["0s"],
                reason: "with any value but 0s, a check's output reaches the catalog within 5 minutes"),
            "With `0s`, each change to a TTL check's output reaches the catalog at once."),
        .init(
            ["enable_agent_tls_for_checks"], .bool,
            .refused(remedy: "remove it, and add your CA certificate to the system's trust store"),
            "Checks do not use the agent's certificates."),
        .init(["check_output_max_size"], .integer, .noEffect(unless: ["4096"])),
        .init(["discard_check_output"], .bool, .noEffect()),
    ]

    static let dns: [AgentKey] = [
        .init(["domain"], .text, .obeyed, "The DNS domain. The default is `consul`."),
        .init(["alt_domain"], .text, .obeyed, "A second DNS domain with the same records."),
        .init(
            ["recursors"], .textList, .obeyed,
            "The DNS servers for other domains, as `HOST` or `HOST:PORT`. A host name is resolved once, at startup."
        ),
        .init(["dns_config.recursor_timeout"], .duration, .obeyed, "The wait for each recursor."),
        .init(["dns_config.node_ttl"], .duration, .obeyed, "The TTL of node records."),
        .init(
            ["dns_config.service_ttl"], .map(of: .duration), .obeyed,
            "The TTLs of service records, by service name or by a prefix that ends with `*`."),
        .init(["dns_config.only_passing"], .bool, .obeyed, "Also leaves out instances with a warning."),
        .init(["dns_config.a_record_limit"], .count, .obeyed, "The most A or AAAA records for a service."),
        .init(
            ["dns_config.udp_answer_limit"], .count, .obeyed,
            "The most instances in a UDP response without EDNS."),
        .init(
            ["dns_config.enable_truncate"], .bool, .obeyed, "Sets the TC flag when instances are left out."),
        .init(
            ["dns_config.enable_additional_node_meta_txt"], .bool, .obeyed,
            "Adds node metadata to the additional section."),
        .init(
            AgentKey.inBlock("dns_config.soa", "refresh", "retry", "expire", "min_ttl"), .count, .obeyed,
            "The times of the SOA record, in seconds."),
        .init(
            ["dns_config.allow_stale", "dns_config.use_cache"], .bool, .noEffect(unless: ["true"]),
            onClient: .obeyed, "With `false`, no last known answers are served."),
        .init(
            ["dns_config.recursor_strategy"], .choice("sequential", "random"),
            .noEffect(unless: ["sequential"])),
        .init(
            AgentKey.inBlock("dns_config", "max_stale", "cache_max_age"), .duration, .noEffect(),
            onClient: .obeyed, "The greatest age of a last known answer."),
        .init(
            AgentKey.inBlock("dns_config", "disable_compression", "prefer_namespace"), .bool,
            .noEffect()),
    ]

    static let logging: [AgentKey] = [
        .init(
            ["log_level"], .choice("trace", "debug", "info", "warn", "err", "error", ignoresCase: true),
            .obeyed,
            "The log level, in any letter case. `trace` is the same as `debug`."),
        .init(
            ["ui", "ui_config.enabled"], .bool, .obeyed,
            onClient: .noEffect(reason: "a client agent relays /ui/ to the servers; enable it there"),
            "Serves the web console below `/ui/`. `-dev` turns it on, and `http_config.block_endpoints` turns it off."
        ),
        .init(["log_json"], .bool, .obeyed, "Writes the log as JSON."),
        .init(
            ["log_file"], .text, .obeyed,
            "The file to which the log is also appended, or its directory if the path ends with `/`."),
        .init(
            ["log_rotate_bytes", "log_rotate_max_files"], .integer,
            .noEffect(unless: ["0"], reason: noRotation)),
        .init(["log_rotate_duration"], .duration, .noEffect(reason: noRotation)),
        .init(
            ["audit.enabled"], .bool,
            .refused(remedy: "remove the audit block, and set SYNOD_AUDIT_LOG on the servers"),
            "Servers write an audit log to the file that `SYNOD_AUDIT_LOG` names."),
        .init(["audit.sink", "telemetry"], .block, .noEffect()),
        .init(["audit.rpc_enabled", "enable_debug", "enable_syslog"], .bool, .noEffect()),
        .init(["syslog_facility"], .text, .noEffect()),
    ]

    private static let noRotation: String = "to rotate the log, rename the file and send SIGHUP"
}

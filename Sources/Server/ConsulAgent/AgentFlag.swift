/// A flag of `consul agent`, and where its value stands in the configuration.
struct AgentFlag {
    enum Kind { case text, number, flag, list, pairs }

    let name: String
    let key: String
    let kind: Kind

    private init(_ name: String, _ key: String, _ kind: Kind = .text) {
        (self.name, self.key, self.kind) = (name, key, kind)
    }

    static let all: [AgentFlag] = [
        .init("advertise", "advertise_addr"),
        .init("advertise-wan", "advertise_addr_wan"),
        .init("allow-write-http-from", "http_config.allow_write_http_from", .list),
        .init("alt-domain", "alt_domain"),
        .init("auto-reload-config", "auto_reload_config", .flag),
        .init("bind", "bind_addr"),
        .init("bootstrap", "bootstrap", .flag),
        .init("bootstrap-expect", "bootstrap_expect", .number),
        .init("check_output_max_size", "check_output_max_size", .number),
        .init("client", "client_addr"),
        .init("data-dir", "data_dir"),
        .init("datacenter", "datacenter"),
        .init("default-query-time", "default_query_time"),
        .init("dev", "dev", .flag),
        .init("disable-host-node-id", "disable_host_node_id", .flag),
        .init("disable-keyring-file", "disable_keyring_file", .flag),
        .init("dns-port", "ports.dns", .number),
        .init("domain", "domain"),
        .init("enable-local-script-checks", "enable_local_script_checks", .flag),
        .init("enable-script-checks", "enable_script_checks", .flag),
        .init("encrypt", "encrypt"),
        .init("grpc-port", "ports.grpc", .number),
        .init("grpc-tls-port", "ports.grpc_tls", .number),
        .init("http-port", "ports.http", .number),
        .init("https-port", "ports.https", .number),
        .init("join", "start_join", .list),
        .init("join-wan", "start_join_wan", .list),
        .init("log-file", "log_file"),
        .init("log-json", "log_json", .flag),
        .init("log-level", "log_level"),
        .init("log-rotate-bytes", "log_rotate_bytes", .number),
        .init("log-rotate-duration", "log_rotate_duration"),
        .init("log-rotate-max-files", "log_rotate_max_files", .number),
        .init("max-query-time", "max_query_time"),
        .init("node", "node_name"),
        .init("node-id", "node_id"),
        .init("node-meta", "node_meta", .pairs),
        .init("non-voting-server", "non_voting_server", .flag),
        .init("pid-file", "pid_file"),
        .init("primary-gateway", "primary_gateways", .list),
        .init("protocol", "protocol", .number),
        .init("raft-protocol", "raft_protocol", .number),
        .init("read-replica", "read_replica", .flag),
        .init("recursor", "recursors", .list),
        .init("rejoin", "rejoin_after_leave", .flag),
        .init("retry-interval", "retry_interval"),
        .init("retry-interval-wan", "retry_interval_wan"),
        .init("retry-join", "retry_join", .list),
        .init("retry-join-wan", "retry_join_wan", .list),
        .init("retry-max", "retry_max", .number),
        .init("retry-max-wan", "retry_max_wan", .number),
        .init("segment", "segment"),
        .init("serf-lan-allowed-cidrs", "serf_lan_allowed_cidrs", .list),
        .init("serf-lan-bind", "serf_lan"),
        .init("serf-lan-port", "ports.serf_lan", .number),
        .init("serf-wan-allowed-cidrs", "serf_wan_allowed_cidrs", .list),
        .init("serf-wan-bind", "serf_wan"),
        .init("serf-wan-port", "ports.serf_wan", .number),
        .init("server", "server", .flag),
        .init("server-port", "ports.server", .number),
        .init("syslog", "enable_syslog", .flag),
        .init("ui", "ui", .flag),
        .init("ui-content-path", "ui_content_path"),
        .init("ui-dir", "ui_dir"),
    ]
}

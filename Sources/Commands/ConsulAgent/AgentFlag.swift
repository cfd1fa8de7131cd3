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
        .init("advertise", "advertise_addr"), .init("advertise-wan", "advertise_addr_wan"),
        .init("alt-domain", "alt_domain"), .init("join-wan", "start_join_wan", .list),
        .init("retry-join-wan", "retry_join_wan", .list), .init("ui-dir", "ui_dir"),
        .init("bind", "bind_addr"), .init("bootstrap", "bootstrap", .flag),
        .init("bootstrap-expect", "bootstrap_expect", .number), .init("client", "client_addr"),
        .init("data-dir", "data_dir"), .init("datacenter", "datacenter"), .init("dev", "dev", .flag),
        .init("disable-host-node-id", "disable_host_node_id", .flag),
        .init("disable-keyring-file", "disable_keyring_file", .flag), .init("dns-port", "ports.dns", .number),
        .init("domain", "domain"), .init("enable-local-script-checks", "enable_local_script_checks", .flag),
        .init("enable-script-checks", "enable_script_checks", .flag), .init("encrypt", "encrypt"),
        .init("grpc-port", "ports.grpc", .number), .init("http-port", "ports.http", .number),
        .init("https-port", "ports.https", .number), .init("join", "start_join", .list),
        .init("log-file", "log_file"), .init("log-json", "log_json", .flag), .init("log-level", "log_level"),
        .init("node", "node_name"), .init("node-id", "node_id"), .init("node-meta", "node_meta", .pairs),
        .init("pid-file", "pid_file"), .init("protocol", "protocol", .number),
        .init("raft-protocol", "raft_protocol", .number), .init("recursor", "recursors", .list),
        .init("rejoin", "rejoin_after_leave", .flag), .init("retry-interval", "retry_interval"),
        .init("retry-join", "retry_join", .list), .init("retry-max", "retry_max", .number),
        .init("serf-lan-port", "ports.serf_lan", .number), .init("serf-wan-port", "ports.serf_wan", .number),
        .init("server", "server", .flag), .init("server-port", "ports.server", .number),
        .init("syslog", "enable_syslog", .flag), .init("ui", "ui", .flag),
    ]
}

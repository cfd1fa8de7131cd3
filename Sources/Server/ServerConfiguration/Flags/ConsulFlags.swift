import CommandSupport

extension ServerFlag.Section {
    static let consul = Self(title: "Consul")
}

let consulFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-consul", section: .consul, kind: .text, standard: "127.0.0.1:8500",
        help: """
            Addresses to listen on for Consul's HTTP API, as IP:PORT or unix://PATH separated by commas. \
            Empty turns the listener off. If this flag is not set and the default port is in use, the server \
            starts without it, unless --apis lists consul. The default does not apply under the name etcd or \
            with a zoo.cfg.
            """,
        emptyMeansNone: true),
    ServerFlag(
        name: "listen-consul-dns", section: .consul, kind: .text, standard: "127.0.0.1:8600",
        help: """
            Addresses to listen on for DNS queries over UDP and TCP, as IP:PORT separated by commas. Empty \
            turns DNS off. If this flag is not set and the default port is in use, the server starts without \
            DNS. The default does not apply under the name etcd or with a zoo.cfg.
            """,
        emptyMeansNone: true),
    ServerFlag(
        name: "listen-consul-https", section: .consul, kind: .text, standard: "",
        help: """
            Addresses to listen on for Consul's API over HTTPS, as IP:PORT separated by commas. Requires \
            --consul-cert-file and --consul-key-file. The plain HTTP port stays open unless --listen-consul \
            is empty.
            """),
    ServerFlag(
        name: "consul-cert-file", section: .consul, kind: .text, standard: "",
        help: """
            Path to the TLS certificate (PEM) for --listen-consul-https. The file is reloaded when it \
            changes.
            """),
    ServerFlag(
        name: "consul-key-file", section: .consul, kind: .text, standard: "",
        help: "Path to the private key (PEM) for --consul-cert-file."),
    ServerFlag(
        name: "consul-ca-file", section: .consul, kind: .text, standard: "",
        help: """
            Path to the CA certificates (PEM) that verify Consul clients. If set, clients of the HTTPS port \
            must present a certificate.
            """),
    ServerFlag(
        name: "consul-datacenter", section: .consul, kind: .text, standard: "dc1",
        help: "Name of the datacenter that Consul clients see."),
    ServerFlag(
        name: "consul-recursors", section: .consul, kind: .text, standard: "",
        help: """
            Upstream DNS servers for names outside the consul domain, as HOST or HOST:PORT separated by commas. \
            They are tried in order. A host name is resolved once, at startup.
            """),
    ServerFlag(
        name: "consul-script-checks", section: .consul, kind: .choice(["off", "local", "on"]),
        standard: "off",
        help: """
            Which Consul health checks may run scripts: none (off), checks in configuration files (local), \
            or also checks registered through the HTTP API (on). Scripts run with the server's privileges.
            """),
    ServerFlag(
        name: "consul-acl", section: .consul, kind: .choice(["off", "allow", "deny"]), standard: "off",
        help: """
            Consul ACL mode: off disables ACLs, and allow or deny enables them with that default policy. Use \
            the same value on every member.
            """),
    ServerFlag(
        name: "consul-acl-token", section: .consul, kind: .text, standard: "",
        help: """
            Secret ID of the initial Consul management token, which is created once and stays deleted if you \
            delete it. \
            Requires --consul-acl=allow or --consul-acl=deny. Prefer the environment variable or the \
            configuration file, because other users can see the command line.
            """),
    ServerFlag(
        name: "consul-acl-key-lists", section: .consul, kind: .bool, standard: "false",
        help: "Require the list permission to list Consul keys, like Consul's enable_key_list_policy."),
    ServerFlag(
        name: "consul-ui", section: .consul, kind: .bool, standard: "false",
        help:
            "Serve the web console below /ui/ on Consul's HTTP and HTTPS ports, like Consul's ui_config.enabled."
    ),
    ServerFlag(
        name: "consul-max-body-bytes", section: .consul, kind: .size, standard: "524288",
        help:
            "Maximum size of a Consul request body, such as a KV value or a transaction, from 4096 to 8388608 bytes. "
            + "Use the same value on every member."),
]

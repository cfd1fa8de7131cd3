import CommandSupport
import ConsulCLI

/// The help of `consul agent`.
package enum AgentHelp {
    package static let abstract: String = "Start a server or a client agent."

    package static var page: String {
        var used: [ServerFlag] = configurationFlags
        var ignored: [ServerFlag] = []
        var refused: [ServerFlag] = []
        for flag: AgentFlag in AgentFlag.all {
            let kind: ServerFlag.Kind = flag.kind == .flag ? .bool : flag.kind == .number ? .integer : .text
            if let help: String = descriptions[flag.name] {
                used.append(.option(flag.name, kind, help))
            } else if case .refused(_, let remedy)? = AgentKeys.all[flag.key]?.onServer {
                refused.append(.option(flag.name, kind, "Not supported: \(remedy)."))
            } else {
                ignored.append(.option(flag.name, kind, "Accepted for compatibility. It has no effect."))
            }
        }
        return ConsulHelp.page(
            usage: "agent [options]", text: "\(abstract)\n\n\(details)",
            sections: [("Command Options", used), ("Ignored Options", ignored), ("Refused Options", refused)])
    }

    private static let details: String = """
        Reads the flags and the configuration files of HashiCorp's Consul. Flags override \
        files. The process is a client agent unless the configuration sets server or dev. See \
        docs/reference/consul-configuration.md for the configuration keys.
        """

    private static let configurationFlags: [ServerFlag] = [
        .option(
            "config-dir", .text,
            """
            Directory whose .hcl and .json files are read in alphabetical order. Can be repeated.
            """),
        .option("config-file", .text, "Configuration file in HCL or JSON. Can be repeated."),
        .option(
            "config-format", .text,
            """
            Read every file in a configuration directory, whatever its extension. The value is \
            ignored, because the format is detected.
            """),
        .option("hcl", .text, "Configuration fragment in HCL, which overrides the files. Can be repeated."),
    ]

    /// The flags that have an effect, by name. The others in `AgentFlag.all` are listed as ignored or refused.
    static let descriptions: [String: String] = [
        "advertise": "Address at which other nodes reach this node. Default: the bind address.",
        "allow-write-http-from": """
        Network from which HTTP clients may write, such as 10.0.0.0/8. Can be repeated. Default: \
        all networks.
        """,
        "bind": "Address for the traffic between agents. Default: 0.0.0.0.",
        "bootstrap": "Bootstrap a cluster of one server. The same as -bootstrap-expect=1.",
        "bootstrap-expect": """
        Number of servers that bootstrap a new cluster. Use the same number on all servers.
        """,
        "client": """
        Addresses of the HTTP, HTTPS and DNS listeners, separated by spaces. Default: \
        127.0.0.1.
        """,
        "data-dir": """
        Directory in which the agent keeps its state. Required for a server unless you use -dev.
        """,
        "datacenter": "Name of the datacenter. Default: dc1.",
        "dev": """
        Start a development server. Without -data-dir, its data is deleted when it exits.
        """,
        "dns-port": "Port of the DNS listener, or -1 to disable it. Default: 8600.",
        "domain": "DNS domain. Use the same on all agents. Default: consul.",
        "alt-domain": "Second DNS domain with the same records.",
        "log-file": "File to which the log is also appended, or a directory if it ends with a slash.",
        "log-json": "Write the log as JSON.",
        "node-meta": "Metadata of this node, as KEY:VALUE. Can be repeated.",
        "pid-file": "File that holds the process ID while the agent runs.",
        "enable-local-script-checks": "Allow script checks that are defined in configuration files.",
        "enable-script-checks": """
        Allow all script checks. Every client that may register a check can then run commands \
        as the agent's user.
        """,
        "encrypt": """
        Gossip key, from which Synod's agents also derive mutual TLS: 16, 24 or 32 bytes in base64, as \
        consul keygen prints them. Use the same key on all agents.
        """,
        "http-port": "Port of the HTTP listener, or -1 to disable it. Default: 8500.",
        "https-port": """
        Port of the HTTPS listener. Requires cert_file and key_file in the configuration. \
        Disabled by default.
        """,
        "join": "Alias of -retry-join.",
        "log-level": "Log level: trace, debug, info, warn or error. Default: info.",
        "node": "Name of this node. Default: the host name.",
        "node-id": """
        UUID of a client agent's node. Default: the ID in the file node-id in the data \
        directory. A server derives its node ID from its member ID.
        """,
        "recursor": """
        DNS server to which the agent forwards queries for other domains. Can be repeated.
        """,
        "retry-join": """
        Address or DNS name of a server. Can be repeated. A client agent without one waits for \
        consul join.
        """,
        "serf-lan-bind": "Address of a server's gossip listener. Default: the value of -bind.",
        "serf-lan-port": """
        Port of a server's gossip listener, or -1 to disable it. Default: 8301, or -1 with verify_incoming \
        and no enforced encrypt.
        """,
        "disable-keyring-file": "Do not store the gossip keys that consul keyring installs on a server.",
        "server": "Run as a server instead of a client agent.",
        "ui": "Serve the web console below /ui/. It applies to servers.",
        "server-port": "Port on which servers and client agents reach the servers. Default: 8300.",
    ]
}

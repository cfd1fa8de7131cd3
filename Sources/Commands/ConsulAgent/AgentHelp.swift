import CommandSupport
import ConsulCLI

/// The help of `consul agent`.
package enum AgentHelp {
    package static let abstract: String = "Start a server or a client agent."

    package static var page: String {
        var used: [ServerFlag] = configurationFlags
        var ignored: [ServerFlag] = []
        for flag: AgentFlag in AgentFlag.all {
            let kind: ServerFlag.Kind = flag.kind == .flag ? .bool : flag.kind == .number ? .integer : .text
            if let help: String = descriptions[flag.name] {
                used.append(.option(flag.name, kind, help))
            } else {
                ignored.append(.option(flag.name, kind, "Accepted for compatibility. It has no effect."))
            }
        }
        return ConsulHelp.page(
            usage: "agent [options]", text: "\(abstract)\n\n\(details)",
            sections: [("Command Options", used), ("Ignored Options", ignored)])
    }

    private static let details: String = """
        Reads the flags and the configuration files of HashiCorp's Consul. Flags override \
        files. The process is a client agent unless the configuration sets server or dev. See \
        docs/reference/consul.md for the configuration keys.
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

    /// The flags that have an effect, by name. The others in `AgentFlag.all` are listed as ignored.
    private static let descriptions: [String: String] = [
        "advertise": "Address at which other nodes reach this node. Default: the bind address.",
        "bind": """
        Address on which a server listens for other servers. Default: 0.0.0.0. A single server \
        uses 127.0.0.1.
        """,
        "bootstrap-expect": """
        Number of servers that bootstrap a new cluster. Use the same number on all servers.
        """,
        "client": """
        Addresses of the HTTP, HTTPS and DNS listeners, separated by spaces. Default: \
        127.0.0.1.
        """,
        "data-dir": """
        Data directory of a server, which stores its files in the subdirectory synod. \
        Required for a server unless you use -dev.
        """,
        "datacenter": "Name of the datacenter. Default: dc1.",
        "dev": """
        Start a development server. Without -data-dir, its data is deleted when it exits.
        """,
        "dns-port": "Port of the DNS listener, or -1 to disable it. Default: 8600.",
        "domain": "DNS domain. Use the same on all agents. Default: consul.",
        "alt-domain": "Second DNS domain with the same records.",
        "log-file": "File to which the log is also appended, or a directory if it ends with a slash.",
        "log-json": "Write a server's log as JSON.",
        "node-meta": "Metadata of this node, as KEY:VALUE. Can be repeated.",
        "pid-file": "File that holds the process ID while the agent runs.",
        "enable-local-script-checks": "Allow script checks that are defined in configuration files.",
        "enable-script-checks": """
        Allow all script checks. Every client that may register a check can then run commands \
        as the agent's user.
        """,
        "encrypt": """
        Gossip encryption key. Synod has no gossip and does not use the key, but with a key it \
        requires TLS between agents.
        """,
        "http-port": "Port of the HTTP listener, or -1 to disable it. Default: 8500.",
        "https-port": """
        Port of a server's HTTPS listener. Requires cert_file and key_file in the \
        configuration. Disabled by default.
        """,
        "join": "Alias of -retry-join.",
        "log-level": "Log level of a server: trace, debug, info, warn or error. Default: info.",
        "node": """
        Name of this node. Default: the host name. If -retry-join lists all servers, a server's \
        name comes from its entry there.
        """,
        "recursor": """
        DNS server to which the agent forwards queries for other domains. Can be repeated.
        """,
        "retry-join": """
        Address or DNS name of a server. Can be repeated. A server needs -advertise or -bind \
        unless every server lists all servers, including itself, with the same spelling.
        """,
        "server": "Run as a server instead of a client agent.",
        "server-port": "Port on which the servers communicate with each other. Default: 8300.",
    ]
}

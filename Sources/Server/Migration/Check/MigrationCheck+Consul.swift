import AdminAPI
import CommandSupport
import ConsulCLI
import ConsulDialect
import Coordination

extension MigrationCheck {
    mutating func checkConsul() throws {
        let source: MigrationSource = source
        let (connection, description): (ConsulConnection, JSONValue) = try reach { (url: ServerURL) in
            let connection = try ConsulConnection(url, of: source)
            return (connection, try connection.describe())
        }
        if let datacenter: String = description["Config"]?.string("Datacenter"),
            datacenter != consul.datacenter
        {
            add(
                .error, "source",
                "The source is the datacenter \(datacenter), but this server is in \(consul.datacenter).",
                remedy: "Restart the members with the source's datacenter.")
        }
        if case let hasACLs = try connection.accessVersion() != nil, hasACLs != consul.access.isOn {
            add(
                .error, "authentication",
                "ACLs are \(hasACLs ? "enabled" : "disabled") on the source, but not on this server.",
                remedy: "Restart the members with the source's acl settings.")
        }
        var sizes = Sizes(limit: consul.maxBodyBytes)
        _ = try connection.visitKeys {
            sizes.add($0.name, valueBytes: $0.value.count, requestBytes: $0.value.count)
        }
        // A snapshot is staged beside the data.
        check(sizes, limitFlag: "--consul-max-body-bytes", stored: 2, inMemory: 0)

        let ensemble: SourceEnsemble = try connection.ensemble()
        let leader: String = try connection.json("status/leader").word
        checkAgents(of: ensemble) { $0.contains { $0.address != leader } }
        if case let addresses = Set(try source.urls()).count, addresses < ensemble.voters.count {
            add(
                .warning, "ports",
                "--source has \(addresses) of the \(ensemble.voters.count) voting servers.",
                remedy:
                    "Run synod migrate start again with all HTTP addresses. The cutover needs that of the leader."
            )
        }
        let agents: [(name: String, address: String)] = try connection.clientAgents()
        if !agents.isEmpty,
            let obstacle: String = consul.gossip == nil
                ? "this server has no gossip port" : consul.gossip?.obstacle(toServing: GossipSeeds(agents))
        {
            add(
                beforeCutover, "clients",
                "HashiCorp's client agents cannot use this server, because \(obstacle): \(Self.list(agents.map(\.name))).",
                remedy:
                    "Start the members with synod consul agent, an open ports.serf_lan and the agents' current encrypt key, "
                    + "or add --accept=clients to the cutover and replace each agent right after it."
            )
        }
        if description["DebugConfig"]?["AutoEncryptAllowTLS"] == .flag(true) {
            checkAutoEncrypt(connection, severity: agents.isEmpty ? .warning : beforeCutover)
        }
        let sessions: Int = try connection.json("session/list").elements.count
        note(
            "Consul has \(counted(sizes.count, "key")), \(counted(sessions, "session")) and \(counted(agents.count, "client agent"))."
        )
    }

    private mutating func checkAutoEncrypt(_ connection: ConsulConnection, severity: Finding.Severity) {
        if !consul.access.issuesAgentCertificates {
            add(
                severity, "clients",
                "The source has auto_encrypt.allow_tls, but this server would neither accept nor renew its certificates.",
                remedy: "Restart the members with auto_encrypt.allow_tls.")
        }
        let provider: String =
            (try? connection.json("connect/ca/configuration"))?.string("Provider") ?? "unknown"
        guard provider != "consul" else { return }
        add(
            severity, "clients",
            "Certificates from auto_encrypt stay valid only with Consul's built-in CA, but the provider is \(provider).",
            remedy:
                "Change the CA provider to consul first, or add --accept=clients to the cutover and restart each client agent right after it."
        )
    }
}

import CommandSupport
import TLS
import TextForms

/// What a zoo.cfg asks for, as flags of `synod serve`.
package struct ZooConfiguration {
    /// What lies around the file. Tests bring their own.
    package struct Surroundings {
        /// Throws a sentence that says why a file cannot be read.
        var read: (String) throws(UsageError) -> String
        /// The names in a directory; none where there is no such directory.
        var names: (String) -> [String]
        /// An address of this machine's for a name.
        var resolve: (String) throws(UsageError) -> String
        /// This machine's host name, with or without its domain.
        var hostName: String

        package init(
            read: @escaping (String) throws(UsageError) -> String, names: @escaping (String) -> [String],
            resolve: @escaping (String) throws(UsageError) -> String, hostName: String = ""
        ) {
            (self.read, self.names, self.resolve, self.hostName) = (read, names, resolve, hostName)
        }
    }

    package var flags: [String: String] = [:]
    package var notices: [String] = []
    package var quorum = QuorumProtection()
    /// Nil if the AdminServer has no TLS.
    package var adminEncryption: TLSSettings?
    /// Whether the file names the port of the admin server; the standard one may be somebody else's.
    package private(set) var namesAdminPort = false
    /// Ticks, for who asks for them; 0 where the file does not say.
    package private(set) var initLimit = 0
    package private(set) var syncLimit = 0
    /// The lines of its servers.
    package private(set) var ensemble: [String] = []

    /// Whether this server's own line makes it an observer.
    package private(set) var isObserver: Bool = false

    /// Where Apache's server would keep its data by this file.
    package var apacheDirectories: ApacheDirectories {
        ApacheDirectories(
            data: properties["dataDir"] ?? "", log: properties["dataLogDir"] ?? properties["dataDir"])
    }

    package let path: String
    package let properties: JavaProperties
    let surroundings: Surroundings

    /// - Parameter flags: say by the same names what the file does not.
    package init(
        text: String, path: String, flags others: [(name: String, value: String)] = [],
        _ surroundings: Surroundings
    ) throws(UsageError) {
        self.path = path
        var properties = JavaProperties(text)
        properties.supply(others)
        self.properties = properties
        self.surroundings = surroundings
        for (name, value) in properties.entries { try judge(name, value) }
        for name: String in properties.overridden.sorted() where name.hasPrefix("server.") {
            notices.append("\(path): \(name) is listed more than once, and only its last line counts")
        }
        var members = try self.members()
        try takeDirectories()
        try takeMembers(&members)
        ensemble = members.map(\.line)
        try takeClients()
        try takeSecurity()
        try takeQuorumProtection(members)
        try takeAdminEncryption()
        try takeOperators()
        initLimit = Int(try number("initLimit") ?? 0)
        syncLimit = Int(try number("syncLimit") ?? 0)
    }

    package func fail(_ message: String) -> UsageError { UsageError(message: "\(path): \(message)") }

    private mutating func judge(_ name: String, _ value: String) throws(UsageError) {
        func isAmong(_ harmless: [String]) -> Bool {
            harmless.contains { $0.lowercased() == value.lowercased() }
        }
        if ZooKey.truthValues.contains(name), !isAmong(["true", "false"]) {
            throw fail("\(name)=\(value): expected true or false")
        }
        if let meant = ZooKey.securityKey(mistypedAs: name) {
            throw fail("unknown key \(name) resembles the security setting \(meant); correct or remove it")
        }
        let shown = Secrets.display(value, of: name)
        switch ZooKey.named(name) {
        case .used, .idle: break
        case .noted(let harmless, let reason):
            if !isAmong(harmless) { notices.append("\(path): \(name)=\(shown) has no effect: \(reason)") }
        case .refused(let harmless, let reason):
            if !isAmong(harmless) { throw fail("\(name)=\(shown): \(reason)") }
        case nil: notices.append("\(path): unknown key \(name)\(NearestName.hint(name, in: ZooKey.names))")
        }
    }

    func number(_ name: String) throws(UsageError) -> Int64? {
        guard let text = properties[name] else { return nil }
        guard let number = text.hasPrefix("0x") ? Int64(text.dropFirst(2), radix: 16) : Int64(text) else {
            throw fail("\(name)=\(text): expected a number")
        }
        return number
    }

    package func isTrue(_ name: String, standard: Bool = false) -> Bool {
        properties[name].map { $0.lowercased() == "true" } ?? standard
    }

    // MARK: Directories

    private mutating func takeDirectories() throws(UsageError) {
        guard let data = properties["dataDir"], !data.isEmpty else { throw fail("dataDir is not set") }
        let log = properties["dataLogDir"] ?? data
        flags["data-dir"] = "\(data)/synod"
        if log != data { flags["wal-dir"] = "\(log)/synod-log" }
    }

    /// What Apache's server has left for a member that starts for the first time; nil where there is nothing. Only a server
    /// that is alone takes it over by itself: those of an ensemble may each have stopped at another transaction.
    package func inheritance() throws(UsageError) -> ApacheDirectories? {
        let found = apacheDirectories
        let names = [found.data, found.log].compactMap(\.self).flatMap {
            surroundings.names("\($0)/version-2")
        }
        guard surroundings.names("\(found.data)/synod").isEmpty,
            names.contains(where: { $0.hasPrefix("snapshot.") || $0.hasPrefix("log.") })
        else { return nil }
        guard ensemble.count <= 1 else {
            throw fail(
                "\(found.data) contains the data of an Apache ZooKeeper ensemble. To import it, stop all "
                    + "ZooKeeper servers, copy the last leader's version-2 directory to every machine, and run "
                    + "this on each: synod restore COPY --zoo-cfg=\(path)"
            )
        }
        return found
    }

    // MARK: Members

    /// Those of a file of their own, where there is one.
    private func members() throws(UsageError) -> [EnsembleMember] {
        var entries = properties.entries.filter { $0.name.hasPrefix("server.") }
        if let file = properties["dynamicConfigFile"] {
            guard entries.isEmpty else {
                throw fail("\(entries[0].name) must be in \(file), because dynamicConfigFile is set")
            }
            let dynamic = JavaProperties(try surroundings.read(file))
            if let stray = dynamic.entries.first(where: {
                !$0.name.hasPrefix("server.") && $0.name != "version"
            }) {
                throw UsageError(
                    message: "\(file): \(stray.name): a dynamicConfigFile may contain only server.N lines")
            }
            entries = dynamic.entries.filter { $0.name != "version" }
        }
        var members: [EnsembleMember] = []
        for (key, value) in entries { members.append(try EnsembleMember(key: key, value: value)) }
        return members.sorted { $0.number < $1.number }
    }

    private mutating func takeMembers(_ members: inout [EnsembleMember]) throws(UsageError) {
        let data = properties["dataDir"] ?? ""
        let hasNumber = surroundings.names(data).contains("myid")
        let text = hasNumber ? trimmed(try surroundings.read("\(data)/myid")) : ""
        let number = Int(text)
        if hasNumber, number == nil { throw fail("\(data)/myid: \"\(text)\" is not a number") }
        let own = members.first { $0.number == number } ?? (members.count == 1 ? members[0] : nil)
        if let own, let port = own.clientPort {
            flags["listen-zookeeper"] = "\(try bindable(own.clientHost ?? "0.0.0.0")):\(port)"
        }
        flags["name"] = "server.\(own?.number ?? number ?? 1)"
        if !members.isEmpty, members.allSatisfy(\.isObserver) {
            throw fail("all servers are observers; at least one must be a participant")
        }
        noteRole(own)
        isObserver = own?.isObserver ?? false
        // As at Apache's, a server that is alone is an ensemble where the file says so, and can grow.
        let mayGrow =
            own?.peerURLs.contains { ["0.0.0.0", "::"].contains($0.host) } == false
            && own?.number == number && !isTrue("standaloneEnabled", standard: true)
        guard members.count > 1 || mayGrow else {
            // Nobody else is there to be heard.
            for flag in ["listen-peer-urls", "initial-advertise-peer-urls"] {
                flags[flag] = "http://127.0.0.1:0"
            }
            flags["initial-cluster"] = "\(flags["name"]!)=http://127.0.0.1:0"
            return
        }
        guard let number else {
            throw fail("\(data)/myid is missing; write this server's number (the N of server.N) to it")
        }
        guard let own else {
            throw fail("\(data)/myid contains \(number), but there is no server.\(number) line")
        }
        let advertised: EnsembleMember = replacingWildcard(in: own, among: members)
        members = members.map { $0 == own ? advertised : $0 }
        for member in members {
            if let url = member.peerURLs.first(where: { $0.host == "0.0.0.0" || $0.host == "::" }) {
                throw fail(
                    "server.\(member.number): \(url.host) is not an address that other servers can connect to. "
                        + "Use the same host name or address for this server in every zoo.cfg, and set "
                        + "quorumListenOnAllIPs=true if the server cannot bind that address.")
            }
        }
        var listening: [String] = []
        for url in own.peerURLs {
            let host = isTrue("quorumListenOnAllIPs") ? "0.0.0.0" : try bindable(url.host)
            let text = ServerURL(host: ServerURL.unbracketed(host), port: url.port).text
            if !listening.contains(text) { listening.append(text) }
        }
        flags["listen-peer-urls"] = listening.joined(separator: ",")
        flags["initial-advertise-peer-urls"] = advertised.peerURLs.map(\.text).joined(separator: ",")
        flags["initial-cluster-learners"] = members.filter(\.isObserver).map { "server.\($0.number)" }.joined(
            separator: ",")
        flags["initial-cluster"] = members.flatMap { member in
            member.peerURLs.map { "server.\(member.number)=\($0.text)" }
        }.joined(separator: ",")
    }

    /// Returns `own` with a host name in place of a wildcard address, or unchanged if no name can be derived.
    private mutating func replacingWildcard(in own: EnsembleMember, among members: [EnsembleMember])
        -> EnsembleMember
    {
        let others: [String] = members.filter { $0 != own }.flatMap(\.peerURLs).map(\.host)
        guard own.peerURLs.count == 1, ["0.0.0.0", "::"].contains(own.peerURLs[0].host),
            let name: String = SiblingHostName.derive(hostName: surroundings.hostName, others: others)
        else { return own }
        notices.append(
            "\(path): server.\(own.number) has the address \(own.peerURLs[0].host), so this server advertises "
                + "\(name); the other servers must list it under that name")
        var named: EnsembleMember = own
        named.peerURLs[0].host = name
        return named
    }

    /// Apache's servers go by the list as well, which is the same for all.
    private mutating func noteRole(_ own: EnsembleMember?) {
        guard let type = properties["peerType"],
            (type.lowercased() == "observer") != (own?.isObserver ?? false)
        else { return }
        notices.append("\(path): peerType=\(type) has no effect: the server.N line sets the role")
    }

    /// An address of this machine; IPv6 with its brackets.
    func bindable(_ host: String) throws(UsageError) -> String {
        let url = ServerURL(host: host, port: 0)
        let address = url.canBeBound ? host : try surroundings.resolve(host)
        return address.contains(":") ? "[\(address)]" : address
    }

    // MARK: Clients and operators

    private mutating func takeClients() throws(UsageError) {
        if let port = try number("clientPort") {
            let address = try bindable(
                ServerURL.unbracketed(properties["clientPortAddress"] ?? "0.0.0.0"))
            let text = "\(address):\(port)"
            if let other = flags["listen-zookeeper"],
                other.split(separator: ":").last != text.split(separator: ":").last
            {
                throw fail("clientPort=\(port) conflicts with \(other) in this server's server.N line")
            }
            if flags["listen-zookeeper"] == nil || properties["clientPortAddress"] != nil {
                flags["listen-zookeeper"] = text
            }
        }
        if flags["listen-zookeeper"] == nil {
            guard properties["secureClientPort"] != nil else { throw fail("clientPort is not set") }
            flags["listen-zookeeper"] = ""
        }
        // Those of etcd are heard where a flag says so.
        flags["listen-client-urls"] = ""
        // Apache's own standard, which its samples change to 2000.
        flags["zookeeper-tick-time"] = "\(try number("tickTime") ?? 3000)"
        // As at Apache's, where flags alone set no limit.
        flags["zookeeper-max-client-connections"] = "60"
        for (name, flag) in [
            ("minSessionTimeout", "zookeeper-min-session-timeout"),
            ("maxSessionTimeout", "zookeeper-max-session-timeout"),
            ("maxClientCnxns", "zookeeper-max-client-connections"), ("snapCount", "snapshot-count"),
            ("jute.maxbuffer", "zookeeper-max-request-bytes"),
        ] {
            // Less than nothing says that the standard counts.
            if let number = try number(name), number >= 0 { flags[flag] = "\(number)" }
        }
        if isTrue("enforceQuota") { flags["zookeeper-enforce-quota"] = "true" }
        switch properties["skipACL"] {
        case "yes"?: flags["zookeeper-skip-acl"] = "true"
        case let other? where other.lowercased() != "no":
            notices.append("\(path): skipACL=\(other) has no effect: only the value yes turns ACL checks off")
        default: break
        }
        if isTrue("reconfigEnabled") { flags["zookeeper-reconfig"] = "true" }
        if isTrue("readonlymode.enabled") { flags["zookeeper-read-only"] = "true" }
        flags["zookeeper-super-digest"] = properties["DigestAuthenticationProvider.superDigest"]
        flags["zookeeper-4lw-whitelist"] = properties["4lw.commands.whitelist"].map {
            $0.isEmpty ? "srvr" : $0
        }
    }

    private mutating func takeOperators() throws(UsageError) {
        if isTrue("admin.enableServer", standard: true) {
            let port = try number("admin.serverPort")
            namesAdminPort = port != nil
            // Apache's servers answer everybody who reaches them.
            let host = try bindable(properties["admin.serverAddress"] ?? "127.0.0.1")
            flags["zookeeper-admin-address"] = "\(host):\(port ?? 8080)"
        }
        if !isTrue("admin.snapshot.enabled", standard: true) { flags["zookeeper-admin-snapshot"] = "false" }
        guard let provider = properties["metricsProvider.className"] else { return }
        switch provider.split(separator: ".").last {
        case "PrometheusMetricsProvider":
            let host = try bindable(properties["metricsProvider.httpHost"] ?? "0.0.0.0")
            flags["zookeeper-metrics-address"] = "\(host):\(try number("metricsProvider.httpPort") ?? 7000)"
        case "DefaultMetricsProvider", "NullMetricsProvider": break
        default:
            notices.append(
                "\(path): metricsProvider.className=\(provider) has no effect: only PrometheusMetricsProvider is supported"
            )
        }
    }
}

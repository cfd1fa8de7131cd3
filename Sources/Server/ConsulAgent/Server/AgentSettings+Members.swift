import CommandSupport
import ConsulDialect
import Glibc
import Runtime
import TLS

// How a server finds the other servers, and how it protects the server port.
extension AgentSettings {
    private static let wildcards: [String] = ["", "0.0.0.0", "::"]
    private static let joinRemedy: String =
        "set advertise_addr or bind_addr, or list all servers on every server with the same spelling"

    /// Tells a new server that only `consul join` or a bootstrap setting can give it a cluster.
    package var bootstrapNotice: String? {
        guard waitsForJoin, access("\(flags["data-dir"] ?? "")/identity", F_OK) != 0 else { return nil }
        return
            "waiting for consul join, because bootstrap_expect is not set and retry_join names no other server. "
            + "To bootstrap a new cluster, set bootstrap_expect to its number of servers"
    }

    mutating func takeMembers(_ surroundings: Surroundings) throws(UsageError) {
        let node: String = configuration.text("node_name") ?? surroundings.hostName
        let port: Int = try configuration.serverPort()
        let scheme: String = try takePeerEncryption() ? "https" : "http"
        func url(_ host: String) -> String { ServerURL(scheme: scheme, host: host, port: UInt16(port)).text }
        let servers: [String] = configuration.joinEntries.map(AgentConfiguration.host(ofJoinEntry:)).reduce(
            into: []) {
                if !$0.contains($1) { $0.append($1) }
            }
        if Set(configuration.joinEntries).count > servers.count {
            notices.append(
                "retry_join lists one host with several ports, but ports there apply only to gossip; give each server an address of its own (such as 127.0.0.2) and the same ports.server"
            )
        }
        let expected: Int? =
            configuration.text("bootstrap_expect").flatMap { Int($0) }.flatMap { $0 > 0 ? $0 : nil }
            ?? (configuration.isTrue("bootstrap") ? 1 : nil)
        let (bound, advertised): (String, String?) = addresses(
            surroundings, isAlone: servers.isEmpty && expected ?? 1 == 1)
        let directory: String = flags["data-dir"] ?? ""
        let transition = PeerTransition(
            security,
            hasPlaintextPeers: MemberHistory.hasPlaintextPeers(
                directory: directory, read: ProcessInput.contents))
        notices += [transition.notice, security.keyNotice].compactMap(\.self)
        membership = ServerMembership(
            directory: directory, scheme: scheme, port: port,
            leaveSignals: configuration.leaveSignals(isServer: true), acceptsIntroductions: servers.isEmpty,
            bootstrapSize: expected, transition: transition)
        (flags["name"], flags["listen-peer-urls"]) = (node, url(bound))
        let own: String? = servers.first {
            [advertised, node].contains($0) || $0.prefix { $0 != "." } == node
                || servers.count == 1 && ["127.0.0.1", "localhost"].contains($0)
        }
        let formerPeers: [String]? = ServerMembership.formerPeers(directory: directory)
        let address: String
        if formerPeers == nil, servers.count > 1, let own, servers.count >= expected ?? 1 {
            address = own
            takeInitialMembers(servers.map { ($0, url($0)) }, own: own, directory: directory)
        } else if formerPeers == nil, expected ?? 1 == 1, servers.isEmpty || servers == [own] {
            address = advertised ?? "127.0.0.1"
            // Unless the operator asks for a cluster of one, this server may be meant for a cluster that exists.
            waitsForJoin = expected == nil && !configuration.isTrue("dev")
            if waitsForJoin {
                flags["join"] = url(address)
            } else {
                flags["initial-cluster"] = "\(node)=\(url(address))"
            }
        } else {
            guard let known: String = advertised ?? own else {
                throw UsageError(
                    message:
                        "retry_join does not list this server, \(node), and its address is unknown; \(Self.joinRemedy)"
                )
            }
            address = known
            let urls: [String] = servers.map(url) + (formerPeers ?? [])
            flags["join"] = (urls.isEmpty ? [url(known)] : urls).joined(separator: ",")
            flags["bootstrap-expect"] = formerPeers == nil ? expected.map(String.init) : nil
        }
        flags["initial-advertise-peer-urls"] = url(address)
        // Even if the server port stays on loopback, the node's services are reached at the machine's address.
        ownNode.address = advertised ?? (configuration.isTrue("dev") ? nil : surroundings.privateAddress())
        ownNode.peerURL = url(address)
        gossip = try gossipSettings(bound: bound, advertised: advertised ?? address)
    }

    /// Where the server port listens, and the address at which others reach it, if that is known.
    private mutating func addresses(_ surroundings: Surroundings, isAlone: Bool) -> (
        bound: String, advertised: String?
    ) {
        let configured: String? = configuration.nonEmptyText("bind_addr").map(ServerURL.unbracketed)
        let advertised: String? =
            configuration.nonEmptyText("advertise_addr").map(ServerURL.unbracketed) ?? configured
        let isSecured: Bool = flags["consul-acl"] != nil || flags["consul-ca-file"] != nil
        if isAlone, configured == nil, configuration.isTrue("dev") || isSecured && !agentPort.isProtected {
            if !configuration.isTrue("dev") {
                notices.append(
                    "the server port listens only on 127.0.0.1, because it would give access to all data; to let other machines use it, set encrypt or bind_addr"
                )
            }
            return ("127.0.0.1", advertised)
        }
        return (
            configured ?? "0.0.0.0",
            Self.wildcards.contains(advertised ?? "") ? surroundings.privateAddress() : advertised
        )
    }

    /// For a list that names every server. The others are named after their entries until they have started.
    private mutating func takeInitialMembers(
        _ servers: [(host: String, url: String)], own: String, directory: String
    ) {
        func label(_ host: String) -> String {
            host.contains(where: \.isLetter) && !host.contains(":") ? String(host.prefix { $0 != "." }) : host
        }
        var node: String = flags["name"] ?? ""
        // Release 0.3 named a server after its entry too. A new name would end its services and sessions.
        if node != label(own),
            MemberHistory.initialName(directory: directory, read: ProcessInput.contents)
                == label(own)
        {
            notices.append(
                "keeping the node name \(label(own)) of the data directory instead of \(node); to rename the server, run consul leave and start it again"
            )
            node = label(own)
        }
        var names: [String] = []
        for server in servers {
            let name: String = server.host == own ? node : label(server.host)
            names.append(server.host != own && (name == node || names.contains(name)) ? server.host : name)
        }
        flags["name"] = node
        flags["initial-cluster"] = zip(names, servers).map { "\($0)=\($1.url)" }.joined(separator: ",")
    }

    /// Returns whether the servers use TLS between each other. Certificates take precedence over the `encrypt` key.
    private mutating func takePeerEncryption() throws(UsageError) -> Bool {
        let tls: AgentSecurity.TLSOptions = security.internalRPC
        let hasCertificates: Bool = tls.certFile != nil && tls.caFile != nil
        if !hasCertificates,
            let setting: String = tls.verifiesIncoming ? "verify_incoming" : security.outgoingTLSSetting
        {
            throw UsageError(
                message:
                    "\(setting): servers verify each other with mutual TLS; set cert_file, key_file and ca_file"
            )
        }
        if !hasCertificates, let settings: TLSSettings = security.sharedKeySettings {
            // No flag carries the key. This one only admits https URLs, and `peerKey` replaces its certificate.
            (flags["peer-auto-tls"], peerKey) = ("true", settings)
            return true
        }
        guard tls.certFile != nil else { return false }
        (flags["peer-cert-file"], flags["peer-key-file"]) = (tls.certFile, tls.keyFile)
        flags["peer-trusted-ca-file"] = tls.caFile
        flags["peer-cert-allowed-hostname"] = security.serverName
        return true
    }
}

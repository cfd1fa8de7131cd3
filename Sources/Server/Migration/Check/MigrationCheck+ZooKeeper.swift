import AdminAPI
import CommandSupport
import Coordination
import NIOCore
import TextForms
import ZooKeeperDialect

extension MigrationCheck {
    mutating func checkZooKeeper() throws {
        let observer: Observer = try ZooKeeperSource.connect(to: source, zookeeper.sourceQuorum)
        for url in try source.urls() where url != observer.url {
            // Only the leader listens on its quorum port, so a refusal is normal.
            do {
                _ = try PeerSocket(host: url.host, port: Int(url.port))
            } catch is PeerSocket.Refused {
            } catch {
                add(
                    .warning, "ports", "\(url.host):\(url.port) does not respond.",
                    remedy:
                        "Open the quorum port to every member of this cluster. Synod needs it if that server becomes the leader."
                )
            }
        }
        var sizes = Sizes(limit: zookeeper.maxFrameBytes)
        var schemes: [String: String] = [:]
        observer.mirror.visitNodes { (path: [UInt8], node: TreeImport.Node) in
            let bytes: Int = node.data?.count ?? 0
            sizes.add(path, valueBytes: bytes, requestBytes: path.count + bytes + 20)
            for entry in node.access {
                let scheme = String(decoding: entry.identity.scheme, as: UTF8.self)
                let isKerberos: Bool = scheme == "sasl" && entry.identity.id.contains(UInt8(ascii: "@"))
                schemes[isKerberos ? "Kerberos" : scheme] =
                    JSONValue(key: Array(path.prefix(200))).adminEncoded
            }
        }
        // The follower has the tree in memory, and a verification has a snapshot and a second tree.
        check(sizes, limitFlag: "--zookeeper-max-request-bytes", stored: 1, inMemory: 3)
        var proof = MigrationRecord()
        proof.ensemble = observer.ensemble
        let (spare, dead): (Int, Int) = (
            proof.ensemble.voters.count - FenceProof(proof).needed, request.dead.count
        )
        let ensemble: SourceEnsemble = checkAgents(of: proof.ensemble) { $0.count + dead > spare }
        checkSchemes(
            schemes, isForwarded: ensemble.servers.contains { $0.agent.isPresent && $0.agent.forwards })
        try checkKeytab(for: ensemble)
        checkClients(of: ensemble, sessions: observer.mirror.sessionCount)
    }

    /// - Parameter schemes: each with a znode whose ACL names it.
    private mutating func checkSchemes(_ schemes: [String: String], isForwarded: Bool) {
        let known: [String] =
            zookeeper.authentication.schemes + ["world"]
            + (zookeeper.authentication.kerberos == nil ? [] : ["Kerberos"])
        for (scheme, path) in schemes.sorted(by: { $0.key < $1.key }) where !known.contains(scheme) {
            let remedy: String =
                switch scheme {
                case "sasl", "Kerberos":
                    "Give the members a JAAS file whose Server section has the source's users or a keytab."
                case "x509": "Give the members a secureClientPort that asks for client certificates."
                default: "Synod does not support it. Move these clients to digest, sasl or x509 first."
                }
            add(
                beforeCutover, "authentication",
                "The ACL of \(path) needs \(scheme), with which no client can authenticate on this member.",
                remedy: remedy)
        }
        guard isForwarded, let path: String = schemes["ip"] else { return }
        add(
            beforeCutover, "authentication",
            "The ACL of \(path) names IP addresses, but forwarded clients have the old server's.",
            remedy:
                "Give Synod the old servers' client addresses instead of using --forward-to, or remove these ACLs."
        )
    }

    /// A forwarded client presents a ticket for the old server's host.
    private mutating func checkKeytab(for ensemble: SourceEnsemble) throws {
        guard let login: KerberosLogin = zookeeper.authentication.kerberos?.login else { return }
        func resolved(_ host: String) -> String {
            let address: String =
                (try? SocketAddress.makeAddressResolvingHost(host, port: 0))?.ipAddress ?? host
            // `localhost` has both addresses.
            return address == "::1" ? "127.0.0.1" : address
        }
        let served: [String] = try login.serviceHosts().map(resolved)
        let missing: [SourceServer] = ensemble.servers.filter { (server: SourceServer) in
            server.agent.isPresent && server.agent.forwards
                && ![server.address, server.clientAddress].compactMap { try? ServerURL("http://" + $0) }
                    .contains { served.contains(resolved($0.host)) }
        }
        guard !missing.isEmpty else { return }
        add(
            beforeCutover, "authentication",
            "This member accepts no Kerberos ticket for \(Self.list(missing.map(\.label))), whose clients will be forwarded.",
            remedy:
                "Merge the old servers' keytabs into every member's, and set principal=\"*\" in the JAAS section Server. "
                + "If the clients ask for another principal, add --accept=authentication to the cutover.")
    }

    /// Nil if the server does not respond, or does not allow the command.
    private func ask(_ word: String, of server: SourceServer) -> String? {
        guard let client = try? ServerURL("http://" + server.clientAddress),
            let peer = try? ServerURL("http://" + server.address),
            let socket = try? PeerSocket(
                host: ["0.0.0.0", "::"].contains(client.host) ? peer.host : client.host,
                port: Int(client.port))
        else { return nil }
        socket.send(ByteBuffer(string: word))
        guard let text: String = (try? socket.readToEnd(maxBytes: 64 << 20)).map({ String(buffer: $0) }),
            !text.contains("is not executed"), !text.contains("not currently serving")
        else { return nil }
        return text
    }

    private mutating func checkClients(of ensemble: SourceEnsemble, sessions: Int) {
        guard sessions > 0 else { return note("ZooKeeper has no sessions.") }
        let lines: [Substring] = ensemble.servers.compactMap { ask("cons", of: $0) }.flatMap {
            $0.split(separator: "\n")
        }
        let hosts: Set<String> = Set(
            lines.filter { $0.contains("sid=") }.map { (line: Substring) in
                let address: Substring = line.drop { $0 != "/" }.dropFirst().prefix { $0 != "(" }
                return String(address[..<(address.lastIndex(of: ":") ?? address.endIndex)])
            })
        note(
            "ZooKeeper has \(counted(sessions, "session"))"
                + (hosts.isEmpty
                    ? ". Its command cons lists the clients." : ", from \(Self.list(Array(hosts)))."))
        let unforwarded: [String] = ensemble.servers.filter { !($0.agent.isPresent && $0.agent.forwards) }
            .map(\.label)
        if !unforwarded.isEmpty, unforwarded.count < ensemble.servers.count {
            add(
                .warning, "client-addresses",
                "Clients that know only \(Self.list(unforwarded)) will not be forwarded.",
                remedy: "Run synod migrate fence with --forward-to there too, also for an observer.")
        }
        guard ensemble.servers.allSatisfy({ !$0.clientAddress.isEmpty }),
            !ensemble.servers.contains(where: { $0.agent.isPresent && $0.agent.forwards })
        else { return }
        let watches: [String] = ensemble.servers.compactMap { ask("wchp", of: $0) }
        guard watches.isEmpty || watches.contains(where: { $0.contains("/zookeeper/config\n") }) else {
            return
        }
        add(
            beforeCutover, "client-addresses",
            "The ensemble's configuration lists client addresses, and clients \(watches.isEmpty ? "may watch" : "watch") it. "
                + "Curator replaces its connect string with them, so it would never reach Synod.",
            remedy:
                "Run synod migrate fence with --forward-to on the old machines. If no client is Curator with its "
                + "ensemble tracker, add --accept=client-addresses to the cutover.")
    }
}

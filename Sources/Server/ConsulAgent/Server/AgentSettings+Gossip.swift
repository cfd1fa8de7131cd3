import Automata
import CommandSupport
import ConsulDialect
import Serf
import TextForms

// How a server takes part in the gossip of HashiCorp's agents.
extension AgentSettings {
    /// Nil if the server does not gossip.
    func gossipSettings(bound: String, advertised: String) throws(UsageError) -> PoolSettings? {
        var pool = PoolSettings()
        let port: Int? = configuration.text("ports.serf_lan").flatMap { Int($0) }
        pool.port = port ?? pool.port
        guard pool.port <= 65_535 else { throw UsageError(message: "ports.serf_lan must be at most 65535") }
        // Certificates do not protect gossip, so a server that relies on them alone opens this port only on request.
        guard pool.port > 0, port != nil || security.requiresKeyIncoming || !agentPort.isProtected else {
            return nil
        }
        pool.bindHost = configuration.nonEmptyText("serf_lan").map(ServerURL.unbracketed) ?? bound
        (pool.advertisedHost, pool.serverPort) = (advertised, try configuration.serverPort())
        (pool.usesTLS, pool.acceptsRPC) = (security.internalRPC.certFile != nil, !security.requiresKeyForRPC)
        (pool.joinAddresses, pool.directory) = (configuration.joinEntries, flags["data-dir"] ?? "")
        // With -dev, a key file would outlast the temporary directory.
        pool.persistsKeyring =
            !configuration.isTrue("disable_keyring_file") && configuration.nonEmptyText("data_dir") != nil
        do {
            pool.encryption.keyring = try Keyring(
                security.gossipKey.map { [$0] + security.secondaryKeys } ?? [])
        } catch {
            throw UsageError(message: "encrypt: \(error)")
        }
        if security.gossipKey != nil {
            pool.encryption.verifiesIncoming = security.requiresKeyIncoming
            pool.encryption.verifiesOutgoing = security.requiresKeyOutgoing
        }
        pool.timing = try gossipTiming()
        return pool
    }

    private func gossipTiming() throws(UsageError) -> SerfTiming {
        func read(_ key: String, into span: inout TimeSpan) {
            guard let value: Int64 = configuration.text(key).flatMap(GoDuration.nanoseconds), value != 0
            else { return }
            span = TimeSpan(nanoseconds: value < 1_000_000 ? 0 : UInt64(value))
        }
        func read(_ key: String, into count: inout Int) {
            if let value: Int = configuration.text(key).flatMap({ Int($0) }), value != 0 { count = value }
        }
        var timing = SerfTiming()
        read("gossip_lan.gossip_interval", into: &timing.swim.gossipInterval)
        read("gossip_lan.probe_interval", into: &timing.swim.probeInterval)
        read("gossip_lan.probe_timeout", into: &timing.swim.probeTimeout)
        read("gossip_lan.gossip_nodes", into: &timing.swim.gossipFanout)
        read("gossip_lan.retransmit_mult", into: &timing.swim.retransmitMultiplier)
        read("gossip_lan.suspicion_mult", into: &timing.swim.suspicionMultiplier)
        read("reconnect_timeout", into: &timing.reconnectTimeout)
        guard timing.swim.isValid else {
            throw UsageError(
                message: "gossip_lan: durations must be from 1ms to 24h, and numbers at most 100")
        }
        guard timing.reconnectTimeout > .zero else {
            throw UsageError(message: "reconnect_timeout must be at least 1ms")
        }
        return timing
    }
}

import Serf

/// How a server takes part in the LAN gossip pool of HashiCorp's agents.
package struct PoolSettings: Sendable {
    static let fixedKeys: String =
        "the gossip keys also protect the server port, so a server takes them only from its configuration"

    package var bindHost: String = "0.0.0.0"
    /// An IP address or a DNS name, which is resolved once.
    package var advertisedHost: String = ""
    package var port: Int = 8301
    package var serverPort: Int = 8300
    package var usesTLS: Bool = false
    /// False if the server port refuses HashiCorp's agents, because they cannot prove the `encrypt` key there.
    package var acceptsRPC: Bool = true
    /// The entries of `retry_join`.
    package var joinAddresses: [String] = []
    /// The keys from the configuration, which the server port uses too.
    package var encryption = GossipEncryption()
    package var timing = SerfTiming()
    package var persistsKeyring: Bool = true
    /// The member's data directory. The files of the pool are beside it, so that they outlast a restore.
    package var directory: String = ""

    package init() {}

    /// Why `consul keyring` must not perform the operation, or nil. Gossip cannot change the keys of the server port or of
    /// Synod's client agents, so it may only bring HashiCorp's agents in line with the configured keys.
    package func objection(to operation: KeyringOperation, key: [UInt8]) -> String? {
        let keys: [[UInt8]] = encryption.keyring.keys
        guard !keys.isEmpty else { return nil }
        let remedy: String? =
            switch operation {
            case .install where !keys.contains(key): "add the key to encrypt_secondary_keys"
            case .use where key != keys.first: "make the key the value of encrypt"
            case .remove where keys.contains(key): "remove the key from encrypt and encrypt_secondary_keys"
            default: nil
            }
        return remedy.map { "\(Self.fixedKeys); first \($0) on all servers, and restart them" }
    }

    /// Splits `HOST`, `HOST:PORT` or `[IPV6]:PORT`.
    package func target(_ text: String) -> SerfHost.Target {
        var (host, port): (Substring, Int) = (text[...], port)
        if text.contains("]:") || text.count(where: { $0 == ":" }) == 1, let colon = text.lastIndex(of: ":"),
            let given = UInt16(text[colon...].dropFirst())
        {
            (host, port) = (text[..<colon], Int(given))
        }
        return SerfHost.Target(host: String(host.filter { $0 != "[" && $0 != "]" }), port: port)
    }
}

import FileAccess
import Glibc
import Serf
import TextForms

/// What a server remembers of the gossip pool across restarts. All calls block.
struct GossipFiles: Sendable {
    private static let maxBytes: Int = 64 << 10

    /// The keys that were last in use, for a start without `encrypt`.
    let keyringPath: String
    private let seedsPath: String

    init(beside directory: String) {
        (keyringPath, seedsPath) = (directory + "-gossip.keyring", directory + "-gossip.members")
    }

    /// Nil for a missing file. The format is that of Consul's `serf/local.keyring`.
    func readKeyring() throws -> Keyring? {
        guard access(keyringPath, F_OK) == 0 else { return nil }
        let bytes: [UInt8] = try LocalFile.read(keyringPath, maxBytes: Self.maxBytes)
        guard case .list(let values)? = try? JSONReader.value(in: bytes), !values.isEmpty,
            let keyring = try? Keyring(
                values.map { if case .text(let text) = $0 { try Keyring.key(fromBase64: text) } else { [] } })
        else {
            throw SerfError("\(keyringPath) is not a JSON list of gossip keys; copy it from another server")
        }
        return keyring
    }

    /// Keys that are not enforced are forgotten, because encryption is being turned on or off.
    func remember(configured encryption: GossipEncryption) throws {
        if !encryption.isEnforced {
            unlink(keyringPath)
        } else if (try? readKeyring())?.keys != encryption.keyring.keys {
            try write(encryption.keyring)
        }
    }

    func write(_ keyring: Keyring) throws {
        try LocalFile.replace(
            keyringPath, with: JSONValue.texts(keyring.base64Keys).encoded(), mode: 0o600,
            temporarySuffix: ".tmp")
    }

    /// Empty for a missing or damaged file, because the agents also reconnect on their own.
    func readSeeds() -> GossipSeeds {
        GossipSeeds(json: try? JSONReader.value(in: LocalFile.read(seedsPath, maxBytes: Self.maxBytes)))
    }

    func write(_ seeds: GossipSeeds) throws {
        try LocalFile.replace(seedsPath, with: seeds.json.encoded(), mode: 0o600, temporarySuffix: ".tmp")
    }
}

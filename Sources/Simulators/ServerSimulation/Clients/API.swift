/// A value with the number that a compare-and-swap names. A key that does not exist has an empty value and version 0.
struct Versioned {
    var value: String = ""
    var version: UInt64 = 0
}

/// Linearizable reads and conditional writes, which all APIs offer.
@Simulated protocol KeyClient: Sendable {
    func read(_ key: String) async throws -> Versioned
    /// Returns false if the key has another version.
    func write(_ key: String, _ value: String, ifVersion version: UInt64) async throws -> Bool
}

enum API: String, CaseIterable, Sendable {
    case etcd, zookeeper, consul, chubby

    var port: UInt64 {
        switch self {
        case .etcd: 2379
        case .zookeeper: 2181
        case .consul: 8500
        case .chubby: 2390
        }
    }

    /// What `synod admin` calls a key of a `KeyClient`.
    func path(of key: String) -> String {
        switch self {
        case .etcd, .consul: key
        case .zookeeper: "/" + key
        case .chubby: "/ls/local/" + key
        }
    }

    @Simulated func keyClient(in process: ClientProcess) -> any KeyClient {
        switch self {
        case .etcd: EtcdWireClient(process)
        case .zookeeper: ZooKeeperWireClient(process)
        case .consul: ConsulWireClient(process)
        case .chubby: ChubbyWireClient(process)
        }
    }
}

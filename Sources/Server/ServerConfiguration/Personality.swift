/// Under which name the server was started: a harness that starts `etcd` finds what it knows.
package enum Personality: Sendable {
    case synod, etcd
    /// Started from the file that Apache's servers are started with.
    case zooKeeper
    /// Started with what a Consul's agent is started with.
    case consul

    package var command: String {
        switch self {
        case .synod: "synod serve"
        case .etcd: "etcd"
        case .zooKeeper: "synod zookeeper"
        case .consul: "consul agent"
        }
    }
    package var environmentPrefix: String { self == .etcd ? "ETCD" : "SYNOD" }
    package var directorySuffix: String { self == .etcd ? "etcd" : "synod" }
}

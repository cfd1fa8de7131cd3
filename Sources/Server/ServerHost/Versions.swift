import ConsulDialect
import EtcdDialect
import Runtime
import ZooKeeperDialect

package enum Versions {
    package static let synod = Release.current.description
    /// The version whose API this is; clients decide by it what they may ask.
    package static let etcd: String = EtcdServer.version
    /// What a cluster of that version agrees on.
    package static let etcdAPI: String = EtcdServer.apiVersion
    /// The version of Apache ZooKeeper whose behaviour is offered.
    package static let zooKeeper = ZooKeeperServer.version
    /// The version of HashiCorp's Consul whose behaviour is offered.
    static let consul = ConsulServer.version
    /// The benchmarks and `scripts/package` refuse a binary whose line says "not optimized".
    package static var line: String {
        "synod \(synod) (serves the API of etcd \(etcd)\(BuildProfile.isOptimized ? "" : "; not optimized"))"
    }
}

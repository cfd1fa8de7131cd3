@testable import ServerConfiguration
@testable import ServerHost

extension ServeSettings {
    var etcd: EtcdFrontend { frontend() }
    var zooKeeper: ZooKeeperFrontend { frontend() }

    private func frontend<F: Frontend>() -> F {
        guard let frontend = frontends.lazy.compactMap({ $0 as? F }).first else {
            preconditionFailure("no row of the table has \(F.self)")
        }
        return frontend
    }
}

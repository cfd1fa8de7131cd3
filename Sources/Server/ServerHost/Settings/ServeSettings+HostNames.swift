import CommandSupport
import EtcdDialect
import HTTP
import Runtime

extension ServeSettings {
    /// Lets every HTTP listener accept the names that this member advertises, and those in `--host-whitelist`.
    func allowHostNames() {
        let urls: [String] = server.advertiseClientURLs + server.advertisePeerURLs
        // A wildcard opens only etcd's port, for which the configurations that have one were written.
        let listed: [String] = frontends.flatMap {
            ($0 as? EtcdFrontend)?.access.hosts.subtracting(["*"]) ?? []
        }
        BrowserCheck.allow(hostNames: urls.compactMap { try? ServerURL($0).host } + listed)
    }
}

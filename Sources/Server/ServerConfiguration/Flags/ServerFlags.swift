import CommandSupport
import ConsulDialect

let noSecondAPI = "etcd's v2 API is not supported"
let noDiscovery = "etcd's discovery service is not supported"
let laterDiscovery = "etcd's discovery service is not supported; use --initial-cluster or --discovery-srv"
let ownLimits = "the timeouts of peer connections follow from --election-timeout"
let later = "not supported yet"

/// Every flag that `synod serve` knows, in the order of its help.
///
/// The names, defaults and meanings are etcd's, of 3.4 to 3.7 with those that a later version has dropped, so that
/// every command line and every file that started an etcd starts a Synod. What etcd accepts and Synod has no use for
/// is accepted when that is harmless and refused when to ignore it would be unsafe; each such row says why.
package let serverFlags: [ServerFlag] =
    [
        memberFlags, [apisFlag], clusterFlags, securityFlags, etcdFlags, zooKeeperFlags,
        zooKeeperSecurityFlags,
        consulFlags, RequestLimits.flags, chubbyFlags,
        adminFlags, consoleFlags, historyFlags, backupScheduleFlags, tenantFlags, observationFlags,
        limitFlags,
        featureFlags,
    ].flatMap { $0 }

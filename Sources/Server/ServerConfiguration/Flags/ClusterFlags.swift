import CommandSupport

/// How a cluster is formed and kept. Most of it counts only while a member has no data.
let clusterFlags: [ServerFlag] = [
    ServerFlag(
        name: "initial-advertise-peer-urls", section: .cluster, kind: .urls,
        standard: "http://localhost:2380",
        help: """
            URLs at which the other members reach this member, separated by commas. If not set, they are \
            taken from --initial-cluster, or else from the peer listeners.
            """),
    ServerFlag(
        name: "initial-cluster", section: .cluster, kind: .text, standard: "default=http://localhost:2380",
        help: """
            Initial members of the cluster, as NAME=PEER_URL separated by commas. If not set, the cluster \
            consists of this member alone.
            """),
    ServerFlag(
        name: "initial-cluster-learners", section: .cluster, kind: .text, standard: "",
        help: """
            Names of the initial members that are learners, separated by commas. A learner receives all data \
            and serves reads, but does not vote.
            """),
    ServerFlag(
        name: "initial-cluster-state", section: .cluster, kind: .choice(["new", "existing"]), standard: "new",
        help: """
            Whether a member without data bootstraps a new cluster (new) or joins a running cluster to which \
            it has been added (existing).
            """),
    ServerFlag(
        name: "initial-cluster-token", section: .cluster, kind: .text, standard: "etcd-cluster",
        help: """
            Token that distinguishes a new cluster from other clusters. Members that were bootstrapped with \
            different tokens have different cluster IDs and reject each other.
            """),
    ServerFlag(
        name: "join", section: .cluster, kind: .text, standard: "",
        help: """
            Peer addresses through which a member without data joins a cluster, separated by commas. Each is \
            HOST, HOST:PORT or a URL, and a DNS name stands for all of its addresses. The scheme and port \
            default to those of this member's peer URL. The member is added as a learner, and becomes a voter \
            when it has caught up. A member with data looks there for members that have moved. Use it \
            instead of --initial-cluster.
            """),
    ServerFlag(
        name: "bootstrap-expect", section: .cluster, kind: .unsigned, standard: "0",
        help: """
            Bootstrap a new cluster when at least this many members without data have found each other, and \
            every address in --join has answered that it has no data. Use the same number on all members. \
            With 0, a member with --join waits for a cluster.
            """),
    ServerFlag(
        name: "discovery", section: .cluster, kind: .text, standard: "",
        help: "URL of the v2 discovery service that bootstraps the cluster.",
        standing: .refused(unless: [""], because: laterDiscovery)),
    ServerFlag(
        name: "discovery-fallback", section: .cluster, kind: .text, standard: "exit",
        help: "What to do when the discovery service fails: exit or proxy.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-proxy", section: .cluster, kind: .text, standard: "",
        help: "HTTP proxy for connections to the discovery service.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-srv", section: .cluster, kind: .text, standard: "",
        help: """
            DNS domain whose SRV records _etcd-server-ssl._tcp and _etcd-server._tcp list the initial \
            members. Use it instead of --initial-cluster.
            """),
    ServerFlag(
        name: "discovery-srv-name", section: .cluster, kind: .text, standard: "",
        help: "Suffix for the SRV records that --discovery-srv looks up, as in _etcd-server-SUFFIX._tcp."),
    ServerFlag(
        name: "discovery-token", section: .cluster, kind: .text, standard: "",
        help: "Token that identifies the cluster to the v3 discovery service.",
        standing: .refused(unless: [""], because: laterDiscovery)),
    ServerFlag(
        name: "discovery-endpoints", section: .cluster, kind: .text, standard: "",
        help: "Endpoints of the v3 discovery service.",
        standing: .refused(unless: [""], because: laterDiscovery)),
    ServerFlag(
        name: "discovery-dial-timeout", section: .cluster, kind: .duration, standard: "2s",
        help: "Timeout for connecting to the discovery service.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-request-timeout", section: .cluster, kind: .duration, standard: "5s",
        help: "Timeout for requests to the discovery service.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-keepalive-time", section: .cluster, kind: .duration, standard: "2s",
        help: "Idle time after which the discovery service is pinged.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-keepalive-timeout", section: .cluster, kind: .duration, standard: "6s",
        help: "Timeout for keepalive pings to the discovery service.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-insecure-transport", section: .cluster, kind: .bool, standard: "true",
        help: "Connect to the discovery service without TLS.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-insecure-skip-tls-verify", section: .cluster, kind: .bool, standard: "false",
        help: "Do not verify the certificate of the discovery service.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-cert", section: .cluster, kind: .text, standard: "",
        help: "Path to the client certificate for the discovery service.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-key", section: .cluster, kind: .text, standard: "",
        help: "Path to the private key for --discovery-cert.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-cacert", section: .cluster, kind: .text, standard: "",
        help: "Path to the CA certificates that verify the discovery service.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-user", section: .cluster, kind: .text, standard: "",
        help: "User name for the discovery service.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "discovery-password", section: .cluster, kind: .text, standard: "",
        help: "Password for the discovery service.",
        standing: .accepted(because: noDiscovery)),
    ServerFlag(
        name: "strict-reconfig-check", section: .cluster, kind: .bool, standard: "true",
        help: "Reject membership changes that would cause a loss of quorum.",
        standing: .accepted(because: "Synod always makes this check")),
    ServerFlag(
        name: "pre-vote", section: .cluster, kind: .bool, standard: "true",
        help: "Check for a quorum's support before starting an election.",
        standing: .accepted(because: "Synod always holds a pre-vote")),
    ServerFlag(
        name: "auto-compaction-mode", section: .cluster, kind: .choice(["periodic", "revision"]),
        standard: "periodic",
        help: """
            Whether --auto-compaction-retention is a length of time (periodic) or a number of revisions \
            (revision).
            """),
    ServerFlag(
        name: "auto-compaction-retention", section: .cluster, kind: .text, standard: "0",
        help: """
            How much of etcd's revision history to keep: a number of hours or a duration such as 30m, or a \
            number of revisions with --auto-compaction-mode=revision. 0 turns automatic compaction off, so \
            the store keeps growing.
            """),
    ServerFlag(
        name: "max-learners", section: .cluster, kind: .unsigned, standard: "1",
        help: "Maximum number of learners in the cluster.",
        standing: .accepted(because: "a cluster can have any number of learners"),
        aliases: ["experimental-max-learners"]),
    ServerFlag(
        name: "proxy", section: .cluster, kind: .choice(["off", "readonly", "on"]), standard: "off",
        help: "Run as a proxy for etcd's v2 API: off, readonly or on.",
        standing: .refused(unless: ["off"], because: noSecondAPI)),
    ServerFlag(
        name: "proxy-failure-wait", section: .cluster, kind: .unsigned, standard: "5000",
        help: "Time in milliseconds for which the v2 proxy avoids a failed endpoint.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "proxy-refresh-interval", section: .cluster, kind: .unsigned, standard: "30000",
        help: "Interval in milliseconds at which the v2 proxy refreshes its endpoints.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "proxy-dial-timeout", section: .cluster, kind: .unsigned, standard: "1000",
        help: "Connection timeout of the v2 proxy, in milliseconds.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "proxy-write-timeout", section: .cluster, kind: .unsigned, standard: "5000",
        help: "Write timeout of the v2 proxy, in milliseconds.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "proxy-read-timeout", section: .cluster, kind: .unsigned, standard: "0",
        help: "Read timeout of the v2 proxy, in milliseconds.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "v2-deprecation", section: .cluster, kind: .text, standard: "not-yet",
        help: "Deprecation stage of etcd's v2 store.",
        standing: .accepted(because: noSecondAPI)),
    ServerFlag(
        name: "next-cluster-version-compatible", section: .cluster, kind: .bool, standard: "false",
        help: "Allow members of the next etcd version to join the cluster.",
        standing: .accepted(because: "any version of Synod with a compatible peer protocol can join")),
]

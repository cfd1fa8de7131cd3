import CommandSupport

/// What a member is and how much it takes.
let memberFlags: [ServerFlag] = [
    ServerFlag(
        name: "config-file", section: .member, kind: .text, standard: "",
        help: """
            Path to a YAML or JSON configuration file whose keys are the flag names. All other flags and \
            environment variables are then ignored. If one of them is a security setting that differs from \
            the file, the server does not start.
            """),
    ServerFlag(
        name: "name", section: .member, kind: .text, standard: "default",
        help: "Name of this member, which is also its Consul node name."),
    ServerFlag(
        name: "data-dir", section: .member, kind: .text, standard: "${name}.synod",
        help: """
            Path to the data directory, which holds the store and, by default, the write-ahead log (WAL).
            """),
    ServerFlag(
        name: "wal-dir", section: .member, kind: .text, standard: "",
        help: "Path to a separate directory for the write-ahead log (WAL), for example on a dedicated disk."),
    ServerFlag(
        name: "snapshot-count", section: .member, kind: .unsigned, standard: "100000",
        help: """
            Number of applied log entries that triggers a store flush, after which the WAL is trimmed. For a \
            store of 512 MiB or more, the number is multiplied by the store's size in units of 256 MiB, up \
            to six times.
            """),
    ServerFlag(
        name: "heartbeat-interval", section: .member, kind: .unsigned, standard: "100",
        help: """
            Interval between the leader's heartbeats, in milliseconds. Set it to about one round trip \
            between members.
            """),
    ServerFlag(
        name: "election-timeout", section: .member, kind: .unsigned, standard: "1000",
        help: """
            Time in milliseconds without a heartbeat after which a follower may start an election. It must \
            be at least five times --heartbeat-interval and at most 50000.
            """),
    ServerFlag(
        name: "initial-election-tick-advance", section: .member, kind: .bool, standard: "true",
        help: "Shorten the first election timeout after startup.",
        standing: .accepted(because: "the first election timeout is randomized like all later ones")),
    ServerFlag(
        name: "listen-peer-urls", section: .member, kind: .urls, standard: "http://localhost:2380",
        help: "URLs to listen on for traffic from other members, separated by commas."),
    ServerFlag(
        name: "max-snapshots", section: .member, kind: .unsigned, standard: "5",
        help: "Maximum number of snapshot files to retain.",
        standing: .accepted(because: "Synod recovers from its store and WAL, not from snapshot files")),
    ServerFlag(
        name: "max-wals", section: .member, kind: .unsigned, standard: "5",
        help: "Maximum number of WAL files to retain.",
        standing: .accepted(because: "the WAL is trimmed automatically after store flushes")),
    ServerFlag(
        name: "quota-backend-bytes", section: .member, kind: .signedSize, standard: "0",
        help: """
            Storage quota in bytes. When the store exceeds it, the NOSPACE alarm stops the writes of every \
            API. 0 means 2 GiB, and a negative value means no quota.
            """),
    ServerFlag(
        name: "api-quota-bytes", section: .member, kind: .limits, standard: "",
        help: """
            Storage quotas for individual APIs, as API=BYTES separated by commas. The APIs are etcd, \
            zookeeper, consul and chubby. An API that is not listed, or is listed with 0, has no quota of \
            its own.
            """),
    ServerFlag(
        name: "auto-disarm-nospace", section: .member, kind: .bool, standard: "false",
        help: """
            Disarm this member's NOSPACE alarm automatically when the store is below 90% of the storage \
            quota and there is free disk space. This is the default on a member that does not serve the etcd API.
            """),
    ServerFlag(
        name: "auto-restore-votes", section: .member, kind: .bool, standard: "true",
        help: """
            Restore the vote of a member that restarts with an empty data directory, once it has caught \
            up. The leader's setting decides, so give all members the same value.
            """),
    ServerFlag(
        name: "auto-remove-dead-members", section: .member, kind: .bool, standard: "false",
        help: """
            Remove a dead voter when the cluster has its intended size without it. This is the default with \
            --cluster-size, --cluster-size-file, or a --bootstrap-expect above 1. The leader's setting \
            decides.
            """),
    ServerFlag(
        name: "cluster-size", section: .member, kind: .unsigned, standard: "0",
        help: """
            Intended number of voters, up to 255. With 0, it is the size that the cluster has had so far, \
            and at least 3 and --bootstrap-expect.
            """),
    ServerFlag(
        name: "cluster-size-file", section: .member, kind: .text, standard: "",
        help: """
            Path to a file that holds the value of --cluster-size. A change of the file needs no restart.
            """),
    ServerFlag(
        name: "min-voters", section: .member, kind: .unsigned, standard: "0",
        help: """
            Fewest voters that the removal of a dead one may leave, whatever the intended size is.
            """),
    ServerFlag(
        name: "dead-member-timeout", section: .member, kind: .duration, standard: "15s",
        help: """
            Time without a response after which the leader counts a voter as dead. At least three election \
            timeouts apply.
            """),
    ServerFlag(
        name: "member-stabilization-time", section: .member, kind: .duration, standard: "10s",
        help: """
            Time for which a voter must be healthy before it replaces a dead one or is preferred as the \
            leader. If you set this flag, a new member also waits this long for its vote.
            """),
    ServerFlag(
        name: "member-contact-threshold", section: .member, kind: .duration, standard: "200ms",
        help: """
            Longest time for which a healthy member may be silent or behind. At least one election timeout \
            applies.
            """),
    ServerFlag(
        name: "member-max-lag", section: .member, kind: .unsigned, standard: "250",
        help: """
            Number of log entries by which a member may trail the leader without counting as behind.
            """),
    ServerFlag(
        name: "backend-batch-interval", section: .member, kind: .duration, standard: "0",
        help: "Maximum time before a backend transaction is committed.",
        standing: .accepted(because: "the store commits once for each batch of applied entries")),
    ServerFlag(
        name: "backend-batch-limit", section: .member, kind: .integer, standard: "0",
        help: "Maximum number of operations before a backend transaction is committed.",
        standing: .accepted(because: "the store commits once for each batch of applied entries")),
    ServerFlag(
        name: "backend-bbolt-freelist-type", section: .member, kind: .text, standard: "map",
        help: "Freelist type of etcd's bbolt backend: array or map.",
        standing: .accepted(because: "Synod's store uses LMDB, not bbolt"),
        aliases: ["experimental-backend-bbolt-freelist-type"]),
    ServerFlag(
        name: "socket-reuse-port", section: .member, kind: .bool, standard: "false",
        help: """
            Set SO_REUSEPORT on the peer listeners and on etcd's client and metrics listeners, so that another \
            process of the same user can bind the same ports.
            """),
    ServerFlag(
        name: "socket-reuse-address", section: .member, kind: .bool, standard: "false",
        help: "Set SO_REUSEADDR on listeners.", standing: .accepted(because: "Synod always sets SO_REUSEADDR")
    ),
    ServerFlag(
        name: "memory-mlock", section: .member, kind: .bool, standard: "false",
        help: "Lock the store's pages in memory.",
        standing: .accepted(
            because: "Synod does not lock memory, which matters only on a machine that swaps"),
        aliases: ["experimental-memory-mlock"]),
    ServerFlag(
        name: "raft-read-timeout", section: .member, kind: .duration, standard: "5s",
        help: "Read timeout of peer connections.",
        standing: .accepted(because: ownLimits)),
    ServerFlag(
        name: "raft-write-timeout", section: .member, kind: .duration, standard: "5s",
        help: "Write timeout of peer connections.",
        standing: .accepted(because: ownLimits)),
]

import CommandSupport

/// What a member is and how much it takes.
let memberFlags: [ServerFlag] = [
    ServerFlag(
        name: "config-file", section: .member, kind: .text, standard: "",
        help: "Path to a configuration file, YAML or JSON, whose keys are these flags. "
            + "When it is given, all other flags and environment variables are ignored."),
    ServerFlag(
        name: "name", section: .member, kind: .text, standard: "default",
        help: "Human-readable name for this member."),
    ServerFlag(
        name: "data-dir", section: .member, kind: .text, standard: "${name}.synod",
        help: "Path to the data directory."),
    ServerFlag(
        name: "wal-dir", section: .member, kind: .text, standard: "",
        help: "Path to a directory of its own for the write-ahead log."),
    ServerFlag(
        name: "snapshot-count", section: .member, kind: .unsigned, standard: "100000",
        help: "Number of chosen entries between two checkpoints, after which the log is trimmed. "
            + "A store over 512 MiB takes it once for each 256 MiB, at most six times."),
    ServerFlag(
        name: "heartbeat-interval", section: .member, kind: .unsigned, standard: "100",
        help: "Time (in milliseconds) of a heartbeat interval."),
    ServerFlag(
        name: "election-timeout", section: .member, kind: .unsigned, standard: "1000",
        help: "Time (in milliseconds) for an election to timeout; at most 50000."),
    ServerFlag(
        name: "initial-election-tick-advance", section: .member, kind: .bool, standard: "true",
        help: "Whether to shorten the first election timeout.",
        standing: .accepted(because: "the first election timeout is drawn like every other")),
    ServerFlag(
        name: "listen-peer-urls", section: .member, kind: .urls, standard: "http://localhost:2380",
        help: "List of URLs to listen on for peer traffic."),
    ServerFlag(
        name: "max-snapshots", section: .member, kind: .unsigned, standard: "5",
        help: "Maximum number of snapshot files to retain.",
        standing: .accepted(because: "one checkpoint is kept, which is all that recovery reads")),
    ServerFlag(
        name: "max-wals", section: .member, kind: .unsigned, standard: "5",
        help: "Maximum number of log files to retain.",
        standing: .accepted(because: "a segment is removed when a checkpoint has made it useless")),
    ServerFlag(
        name: "quota-backend-bytes", section: .member, kind: .integer, standard: "0",
        help: "Size of the store at which the space alarm is raised (0: 2 GiB, below 0: none)."),
    ServerFlag(
        name: "api-quota-bytes", section: .member, kind: .text, standard: "",
        help:
            "Storage quotas of single APIs, as API=BYTES separated by commas. The APIs are etcd, zookeeper, "
            + "consul and chubby. While any API is secured, the unsecured ones divide half of "
            + "--quota-backend-bytes by default; 0 turns that default off for an API."),
    ServerFlag(
        name: "auto-disarm-nospace", section: .member, kind: .bool, standard: "false",
        help:
            "Take the space alarm back when there is room again: a tenth of the quota, and some on the disks."
    ),
    ServerFlag(
        name: "backend-batch-interval", section: .member, kind: .duration, standard: "0",
        help: "Maximum time before the store's transaction is committed.",
        standing: .accepted(because: "the store commits once for each batch of applied entries")),
    ServerFlag(
        name: "backend-batch-limit", section: .member, kind: .integer, standard: "0",
        help: "Maximum operations before the store's transaction is committed.",
        standing: .accepted(because: "the store commits once for each batch of applied entries")),
    ServerFlag(
        name: "backend-bbolt-freelist-type", section: .member, kind: .text, standard: "map",
        help: "Kind of free list of etcd's store.", standing: .accepted(because: "the store is LMDB"),
        aliases: ["experimental-backend-bbolt-freelist-type"]),
    ServerFlag(
        name: "socket-reuse-port", section: .member, kind: .bool, standard: "false",
        help: "Set SO_REUSEPORT on listeners.",
        standing: .refused(unless: ["false"], because: "two processes on one port are \(later)")),
    ServerFlag(
        name: "socket-reuse-address", section: .member, kind: .bool, standard: "false",
        help: "Set SO_REUSEADDR on listeners.", standing: .accepted(because: "it is always set")),
    ServerFlag(
        name: "memory-mlock", section: .member, kind: .bool, standard: "false",
        help: "Lock the store's pages in memory.",
        standing: .accepted(because: "it changes latency on a machine that swaps, and nothing else"),
        aliases: ["experimental-memory-mlock"]),
    ServerFlag(
        name: "raft-read-timeout", section: .member, kind: .duration, standard: "5s",
        help: "Longest silence of a connection between members.",
        standing: .accepted(because: ownLimits)),
    ServerFlag(
        name: "raft-write-timeout", section: .member, kind: .duration, standard: "5s",
        help: "Longest wait for a connection between members to take bytes.",
        standing: .accepted(because: ownLimits)),
]

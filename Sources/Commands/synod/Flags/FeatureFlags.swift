import CommandSupport

/// What etcd has for few, or tries out; and what is unsafe.
let featureFlags: [ServerFlag] = [
    ServerFlag(
        name: "snapshot-catchup-entries", section: .features, kind: .unsigned, standard: "5000",
        help: "Entries kept in the log behind a checkpoint for processes that are a little late.",
        aliases: ["experimental-snapshot-catchup-entries", "experimental-snapshot-catch-up-entries"]),
    ServerFlag(
        name: "lease-reads-clock-drift", section: .features, kind: .unsigned, standard: "0",
        help:
            "Answer linearizable reads without asking the others, while a quorum is bound not to elect anybody "
            + "else. The bound holds if no two members' clocks differ in rate by more than this many parts "
            + "per million, say 1000; if they do, reads may be stale. Set it on all members alike (0: off). "
            + "Not a flag of etcd."),
    ServerFlag(
        name: "initial-corrupt-check", section: .features, kind: .bool, standard: "false",
        help: "Have the members compare their stores once this one has started; see --corrupt-check-time.",
        aliases: ["experimental-initial-corrupt-check"]),
    ServerFlag(
        name: "corrupt-check-time", section: .features, kind: .duration, standard: "0s",
        help:
            "Time between comparisons of the stores of all members (0s: never). Whoever holds something else than most "
            + "ends, and its alarm CORRUPT is raised; the others go on.",
        aliases: ["experimental-corrupt-check-time"]),
    ServerFlag(
        name: "compact-hash-check-enabled", section: .features, kind: .bool, standard: "false",
        help: "The same as --corrupt-check-time with the time that --compact-hash-check-time says.",
        aliases: ["experimental-compact-hash-check-enabled"]),
    ServerFlag(
        name: "compact-hash-check-time", section: .features, kind: .duration, standard: "1m",
        help: "Time between such comparisons.",
        aliases: ["experimental-compact-hash-check-time"]),
    ServerFlag(
        name: "compaction-batch-limit", section: .features, kind: .unsigned, standard: "1000",
        help: "Revisions removed in one step of a compaction.",
        standing: .accepted(because: "a compaction makes way for requests by itself"),
        aliases: ["experimental-compaction-batch-limit"]),
    ServerFlag(
        name: "compaction-sleep-interval", section: .features, kind: .duration, standard: "10ms",
        help: "Pause between such steps.",
        standing: .accepted(because: "a compaction makes way for requests by itself"),
        aliases: ["experimental-compaction-sleep-interval"]),
    ServerFlag(
        name: "warning-apply-duration", section: .features, kind: .duration, standard: "100ms",
        help: "Time after which a request is reported as slow.",
        standing: .accepted(because: "slow requests are seen in /metrics"),
        aliases: ["experimental-warning-apply-duration"]),
    ServerFlag(
        name: "warning-unary-request-duration", section: .features, kind: .duration, standard: "300ms",
        help: "Time after which a request is reported as slow.",
        standing: .accepted(because: "slow requests are seen in /metrics"),
        aliases: ["experimental-warning-unary-request-duration"]),
    ServerFlag(
        name: "bootstrap-defrag-threshold-megabytes", section: .features, kind: .unsigned, standard: "0",
        help: "Reclaimable space from which the store is defragmented at the start.",
        standing: .accepted(because: "the store reuses its free pages"),
        aliases: ["experimental-bootstrap-defrag-threshold-megabytes"]),
    ServerFlag(
        name: "enable-lease-checkpoint", section: .features, kind: .bool, standard: "false",
        help: "Record the remaining time of long leases.",
        standing: .accepted(because: "a new leader grants every lease its full time again"),
        aliases: ["experimental-enable-lease-checkpoint"]),
    ServerFlag(
        name: "enable-lease-checkpoint-persist", section: .features, kind: .bool, standard: "false",
        help: "Record the remaining time of long leases durably.",
        standing: .accepted(because: "a new leader grants every lease its full time again"),
        aliases: ["experimental-enable-lease-checkpoint-persist"]),
    ServerFlag(
        name: "downgrade-check-time", section: .features, kind: .duration, standard: "5s",
        help: "Time between looks at whether a downgrade is finished.",
        standing: .accepted(because: "there is no downgrade"),
        aliases: ["experimental-downgrade-check-time"]),
    ServerFlag(
        name: "experimental-stop-grpc-service-on-defrag", section: .features, kind: .bool, standard: "false",
        help: "Serve no client while the store is defragmented.",
        standing: .accepted(because: "clients wait no longer than without it")),
    ServerFlag(
        name: "experimental-txn-mode-write-with-shared-buffer", section: .features, kind: .bool,
        standard: "true",
        help: "How etcd's transactions read.",
        standing: .accepted(because: "a transaction always reads what it has written")),
    ServerFlag(
        name: "feature-gates", section: .features, kind: .gates, standard: "",
        help: "Switches of etcd's own development: Name=true,Name=false,…",
        standing: .accepted(because: "what some of them switch has flags of its own")),
    ServerFlag(
        name: "force-new-cluster", section: .unsafe, kind: .bool, standard: "false",
        help:
            "Make a cluster of one from this member's data, when a majority of the others is lost for good. Done once: "
            + "as long as the flag stays, later starts pass over it."),
    ServerFlag(
        name: "unsafe-no-fsync", section: .unsafe, kind: .bool, standard: "false",
        help: "Do not wait for the disk. What was acknowledged can be lost when the machine stops."),
]

import CommandSupport

/// What etcd has for few, or tries out; and what is unsafe.
let featureFlags: [ServerFlag] = [
    ServerFlag(
        name: "snapshot-catchup-entries", section: .features, kind: .unsigned, standard: "5000",
        help: """
            Number of log entries to keep after a store flush for slow followers, up to 16 MiB, or 16 MiB for every \
            5,000 entries if that is more. A follower that needs an entry which is no longer kept receives a checkpoint \
            of the whole store.
            """,
        aliases: ["experimental-snapshot-catchup-entries", "experimental-snapshot-catch-up-entries"]),
    ServerFlag(
        name: "max-follower-log-bytes", section: .features, kind: .size, standard: "0",
        help: """
            Maximum size of the additional log entries that the leader keeps in memory and in its WAL for a follower \
            that is catching up. 0 means an eighth of the available memory, at most 4 GiB. The leader never keeps \
            more than the size of the store, or 256 MiB if that is more.
            """),
    ServerFlag(
        name: "lease-reads-clock-drift", section: .features, kind: .unsigned, standard: "0",
        help: """
            Serve linearizable reads under a leader lease, which saves a round trip to a quorum. The value \
            is the maximum difference between the rates of the members' clocks, in parts per million, such \
            as 1000. If the clocks drift more, reads may be stale. 0 turns lease reads off. Use the same \
            value on every member.
            """),
    ServerFlag(
        name: "scrub-interval", section: .features, kind: .duration, standard: "1h",
        help: """
            Read the whole store from the disk and verify its checksums once in this time, at 1 to 32 MiB/s. \
            The WAL is verified too. 0s turns the scrub off. Data that is read for any other reason is \
            always verified.
            """),
    ServerFlag(
        name: "initial-corrupt-check", section: .features, kind: .bool, standard: "false",
        help: """
            Compare the stores of all members in the background after this member has started. A member that \
            differs from the majority replaces its store with a copy from another member.
            """,
        aliases: ["experimental-initial-corrupt-check"]),
    ServerFlag(
        name: "corrupt-check-time", section: .features, kind: .duration, standard: "1h",
        help: """
            Interval between comparisons of the stores of all members, skipped while nothing is written. A \
            member that differs from the majority replaces its store with a copy from another member. Without \
            a majority, the CORRUPT alarm stops writes. 0s on all members turns the periodic check off.
            """,
        aliases: ["experimental-corrupt-check-time"]),
    ServerFlag(
        name: "compact-hash-check-enabled", section: .features, kind: .bool, standard: "false",
        help: """
            Compare the stores of all members every --compact-hash-check-time, as --corrupt-check-time does. \
            If both checks are on, the shorter interval applies.
            """,
        aliases: ["experimental-compact-hash-check-enabled"]),
    ServerFlag(
        name: "compact-hash-check-time", section: .features, kind: .duration, standard: "1m",
        help: "Interval between the store comparisons that --compact-hash-check-enabled turns on.",
        aliases: ["experimental-compact-hash-check-time"]),
    ServerFlag(
        name: "compaction-batch-limit", section: .features, kind: .unsigned, standard: "1000",
        help: "Maximum number of revisions to delete in one compaction batch.",
        standing: .accepted(because: "compaction yields to requests automatically"),
        aliases: ["experimental-compaction-batch-limit"]),
    ServerFlag(
        name: "compaction-sleep-interval", section: .features, kind: .duration, standard: "10ms",
        help: "Pause between compaction batches.",
        standing: .accepted(because: "compaction yields to requests automatically"),
        aliases: ["experimental-compaction-sleep-interval"]),
    ServerFlag(
        name: "warning-apply-duration", section: .features, kind: .duration, standard: "100ms",
        help: "Log a warning if applying a request takes longer than this.",
        standing: .accepted(because: "Synod reports request latency in /metrics instead"),
        aliases: ["experimental-warning-apply-duration"]),
    ServerFlag(
        name: "warning-unary-request-duration", section: .features, kind: .duration, standard: "300ms",
        help: "Log a warning if a unary request takes longer than this.",
        standing: .accepted(because: "Synod reports request latency in /metrics instead"),
        aliases: ["experimental-warning-unary-request-duration"]),
    ServerFlag(
        name: "bootstrap-defrag-threshold-megabytes", section: .features, kind: .unsigned, standard: "0",
        help: "Defragment the store at startup if that frees at least this many megabytes.",
        standing: .accepted(because: "the store reuses free pages and is defragmented only on request"),
        aliases: ["experimental-bootstrap-defrag-threshold-megabytes"]),
    ServerFlag(
        name: "enable-lease-checkpoint", section: .features, kind: .bool, standard: "false",
        help: "Replicate the remaining TTL of leases, so that a leader change does not reset it.",
        standing: .accepted(because: "a new leader always resets every lease to its full TTL"),
        aliases: ["experimental-enable-lease-checkpoint"]),
    ServerFlag(
        name: "enable-lease-checkpoint-persist", section: .features, kind: .bool, standard: "false",
        help: "Persist the remaining TTL of leases, so that a restart does not reset it.",
        standing: .accepted(because: "a new leader always resets every lease to its full TTL"),
        aliases: ["experimental-enable-lease-checkpoint-persist"]),
    ServerFlag(
        name: "downgrade-check-time", section: .features, kind: .duration, standard: "5s",
        help: "Interval between checks of the downgrade status.",
        standing: .accepted(because: "Synod does not use etcd's downgrade procedure"),
        aliases: ["experimental-downgrade-check-time"]),
    ServerFlag(
        name: "experimental-stop-grpc-service-on-defrag", section: .features, kind: .bool, standard: "false",
        help: "Stop serving gRPC requests during defragmentation.",
        standing: .accepted(because: "reads and writes continue during defragmentation")),
    ServerFlag(
        name: "experimental-txn-mode-write-with-shared-buffer", section: .features, kind: .bool,
        standard: "true",
        help: "Use a shared buffer for the reads of write transactions.",
        standing: .accepted(because: "Synod's store has no such buffer")),
    ServerFlag(
        name: "feature-gates", section: .features, kind: .gates, standard: "",
        help: "etcd's feature gates, as NAME=true or NAME=false separated by commas.",
        standing: .accepted(because: "use individual flags instead, such as --initial-corrupt-check")),
    ServerFlag(
        name: "force-new-cluster", section: .unsafe, kind: .bool, standard: "false",
        help: """
            Create a new single-member cluster from this member's data. Use it only if a majority of the \
            members is permanently lost. It takes effect once: to use it again, first start the member \
            without it.
            """),
    ServerFlag(
        name: "keep-revisions", section: .unsafe, kind: .bool, standard: "false",
        help: """
            With --force-new-cluster, do not raise the revision above any that the lost members can have issued. \
            Fencing tokens can then repeat.
            """),
    ServerFlag(
        name: "unsafe-no-fsync", section: .unsafe, kind: .bool, standard: "false",
        help: "Disable fsync. Acknowledged writes can be lost if the machine crashes or loses power."),
    ServerFlag(
        name: "unsafe-wal-segment-bytes", section: .unsafe, kind: .size, standard: "67108864",
        help: "Size of a WAL segment, for tests. A smaller segment reserves less space for a full disk."),
]

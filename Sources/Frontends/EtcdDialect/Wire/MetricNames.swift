/// The families of the metrics page: names as etcd's dashboards and alerts read them, and what each says.
enum MetricNames {
    struct Family: Equatable {
        let name: String
        let help: String
        init(_ name: String, _ help: String) { (self.name, self.help) = (name, help) }
    }

    /// The service's instruments, by its names for them. What etcd has no name for keeps ours behind `synod_`.
    static let service: [String: Family] = [
        "proposals_pending": .init(
            "etcd_server_proposals_pending",
            "Number of proposals submitted through this member that are waiting for their outcome."),
        "proposals_failed_total": .init(
            "etcd_server_proposals_failed_total",
            "Number of proposals submitted through this member that failed, for example by timing out."),
        "leader_changes_total": .init(
            "etcd_server_leader_changes_seen_total", "Number of leader changes that this member has seen."),
        "heartbeat_send_failures_total": .init(
            "etcd_server_heartbeat_send_failures_total",
            "Number of peer messages of any kind that this member dropped while it was the leader."),
        "slow_applies_total": .init(
            "etcd_server_slow_apply_total",
            "Number of batches of log entries that took longer than 100 ms to apply."),
        "slow_reads_total": .init(
            "etcd_server_slow_read_indexes_total",
            "Number of batches of linearizable reads that waited longer than 1 second."),
        "reads_failed_total": .init(
            "etcd_server_read_indexes_failed_total",
            "Number of linearizable read attempts that timed out or were refused."),
        "entries_applied_total": .init(
            "synod_entries_applied_total",
            "Number of replicated log entries that this member has applied since it started."),
        "wal_sync_seconds": .init(
            "etcd_disk_wal_fsync_duration_seconds", "Latency of WAL fsync calls, in seconds."),
        "wal_written_bytes_total": .init(
            "etcd_disk_wal_write_bytes_total", "Number of bytes of records written to the WAL."),
        "wal_repairs_total": .init(
            "synod_wal_repairs_total",
            "Number of WAL repairs that this member has completed since it started."),
        "wal_repair_pending": .init(
            "synod_wal_repair_pending",
            "Whether this member is repairing its WAL and may lack writes that it acknowledged (1) or not (0)."
        ),
        "store_commit_seconds": .init(
            "etcd_disk_backend_commit_duration_seconds",
            "Time to apply a batch of log entries and commit it to the store, in seconds."),
        "store_sync_seconds": .init(
            "synod_store_sync_seconds", "Time to flush the store to disk, in seconds."),
        "defragment_seconds": .init(
            "etcd_disk_backend_defrag_duration_seconds",
            "Duration of requested defragmentations of the store, in seconds."),
        "puts_total": .init(
            "etcd_mvcc_put_total", "Number of etcd put requests applied, excluding puts in transactions."),
        "deletes_total": .init(
            "etcd_mvcc_delete_total",
            "Number of etcd delete requests applied, excluding deletes in transactions."),
        "transactions_total": .init(
            "etcd_mvcc_txn_total", "Number of etcd transactions applied from the replicated log."),
        "tree_changes_total": .init(
            "synod_tree_changes_total", "Number of ZooKeeper write requests applied."),
        "tree_attachments_total": .init(
            "synod_tree_attachments_total",
            "Number of times that a ZooKeeper session was opened or resumed on a new connection."),
        "tree_sessions_expired_total": .init(
            "synod_tree_sessions_expired_total",
            "Number of ZooKeeper sessions that expired."),
        "keys": .init("etcd_debugging_mvcc_keys_total", "Number of etcd keys at the current revision."),
        "compacted_keys_total": .init(
            "etcd_debugging_mvcc_db_compaction_keys_total", "Number of key versions removed by compaction."),
        "watch_events_total": .init(
            "etcd_debugging_mvcc_events_total", "Number of events that this member has sent to watchers."),
        "pending_events": .init(
            "etcd_debugging_mvcc_pending_events_total",
            "Number of events waiting to be matched against this member's watchers."),
        "watchers": .init(
            "synod_watchers", "Number of watchers registered with this member's watch service."),
        "slow_watchers": .init(
            "etcd_debugging_mvcc_slow_watcher_total",
            "Number of watchers that are behind and are catching up from the revision history."),
        "watch_ports": .init(
            "synod_watch_ports", "Number of event loops registered with this member's watch service."),
        "leases": .init("synod_leases", "Number of active leases, including those that back sessions."),
        "leases_granted_total": .init("etcd_debugging_lease_granted_total", "Number of leases granted."),
        "leases_revoked_total": .init("etcd_debugging_lease_revoked_total", "Number of leases revoked."),
        "leases_renewed_total": .init(
            "etcd_debugging_lease_renewed_total",
            "Number of lease renewal requests that this member has granted as the leader."),
        "leases_expired_total": .init(
            "etcd_debugging_server_lease_expired_total", "Number of leases that expired."),
        "active_peers": .init(
            "etcd_network_active_peers", "Number of peers that this member is connected to."),
        "peer_sent_bytes_total": .init(
            "etcd_network_peer_sent_bytes_total", "Number of bytes sent to peers."),
        "peer_received_bytes_total": .init(
            "etcd_network_peer_received_bytes_total", "Number of bytes received from peers."),
        "peer_sent_failures_total": .init(
            "etcd_network_peer_sent_failures_total",
            "Number of messages dropped because the peer was disconnected or its send queue was full."),
        "peer_round_trip_seconds": .init(
            "etcd_network_peer_round_trip_time_seconds",
            "Round-trip time to each peer as measured by the kernel's TCP stack, in seconds."),
        "storage_usage_bytes": .init(
            "synod_storage_usage_bytes", "Size of each API's data in the store, in bytes."),
        "storage_quota_bytes": .init(
            "synod_storage_quota_bytes", "Storage quota of each API in bytes, or 0 if the API has none."),
        "storage_quota_refusals_total": .init(
            "synod_storage_quota_refusals_total",
            "Number of writes to each API that this member refused because of a storage quota."),
        "store_repairs_total": .init(
            "synod_store_repairs_total",
            "Number of damaged stores and data directory files that were repaired when this process started."),
        "store_rewritten_pages_total": .init(
            "synod_store_rewritten_pages_total",
            "Number of store pages that the scrub found damaged on the disk and rewrote from memory."),
        "store_scrubs_total": .init("synod_store_scrubs_total", "Number of completed scrubs of the store."),
        "store_scrubbed_bytes_total": .init(
            "synod_store_scrubbed_bytes_total", "Bytes of the store that the scrub has read and verified."),
        "store_scrub_progress": .init(
            "synod_store_scrub_progress_ratio",
            "Share of the store that the latest scrub has covered, from 0 to 1."),
        "store_scrub_age_seconds": .init(
            "synod_store_scrub_age_seconds",
            "Seconds since the last completed scrub, or since the process started if there was none."),
        "store_scrub_interval_seconds": .init(
            "synod_store_scrub_interval_seconds",
            "The value of --scrub-interval in seconds; 0 if the scrub is off."),
        "store_comparison_successes_total": .init(
            "synod_store_comparison_successes_total",
            "Number of comparisons in which the stores of all members were equal."),
        "store_comparison_mismatches_total": .init(
            "synod_store_comparison_mismatches_total",
            "Number of comparisons in which the stores of two members differed."),
        "store_comparison_last_success": .init(
            "synod_store_comparison_last_success_timestamp_seconds",
            "Unix time of the last comparison in which all stores were equal; 0 if this process has seen none."
        ),
        "alarm_active": .init(
            "synod_alarm_active",
            "Whether the NOSPACE or CORRUPT alarm is raised for any member (1) or not (0)."),
        "disk_free_bytes": .init(
            "synod_disk_free_bytes",
            "Free space on the file system of the store or the WAL, in bytes."),
        "disk_size_bytes": .init(
            "synod_disk_size_bytes",
            "Size of the file system of the store or the WAL, in bytes."),
        "disk_full": .init(
            "synod_disk_full",
            "Whether the store or the WAL cannot get the disk space that it needs (1) or can (0)."),
        "files_missing": .init(
            "synod_files_missing",
            "Whether this member's files were deleted or moved while it runs (1) or not (0)."),
        "wal_damaged": .init(
            "synod_wal_damaged", "Whether the latest scrub has found damage in the WAL (1) or not (0)."),
        "reverse_connections": .init(
            "synod_peers_reached_in_reverse",
            "Number of peers that this member cannot reach at their peer URLs, but only by a connection that they open."
        ),
        "vote_restored": .init(
            "synod_vote_restored",
            "1 if this member has lost its data and regained its vote since it started, otherwise 0."),
        "unconfirmed_copy": .init(
            "synod_unconfirmed_copy",
            "1 while this member runs on a copied data directory and waits for other voters, otherwise 0."),
        "voters": .init(
            "synod_voters",
            "Number of configured voters, including those that are down or have lost their vote."),
        "healthy_voters": .init(
            "synod_healthy_voters",
            "Number of voters that have their vote and are this member or connected to it."),
        "members_without_vote": .init(
            "synod_members_without_vote",
            "Number of running voters that cannot vote because they lost their data directory."),
        "has_vote": .init(
            "synod_has_vote",
            "Whether this member can vote (1), or is a learner or has lost its data directory (0)."),
        "split_servers": .init(
            "synod_split_servers",
            "Number of servers of another cluster in contact with this member, while both clusters have a quorum."
        ),
        "stale_servers": .init(
            "synod_stale_servers",
            "Number of servers of another cluster in contact with this member that report no quorum."),
        "failure_tolerance": .init(
            "synod_failure_tolerance",
            "Number of further voters that can fail before writes stop, as this member sees it."),
        "certificate_expiry_days": .init(
            "synod_certificate_expiry_days",
            "Days until the TLS certificates loaded from each file expire. Negative after they have expired."),
        "read_only": .init(
            "synod_read_only",
            "1 while the cluster follows another one or has handed over to its standby, otherwise 0."),
        "migration_lag_seconds": .init(
            "synod_migration_lag_seconds",
            "Time since a following cluster last had all changes of its source. 0 if it follows none or is still loading."
        ),
        "migration_held_leases": .init(
            "synod_migration_held_leases",
            "Imported leases that do not expire, because the old etcd may still renew them."),
        "standby_lost": .init(
            "synod_standby_lost",
            "1 if the standby's backlog was dropped, so that it cannot catch up, otherwise 0."),
        "standby_backlog_bytes": .init(
            "synod_standby_backlog_bytes",
            "Size of the changes that the standby cluster has not acknowledged."),
        "backup_interval_seconds": .init(
            "synod_backup_interval_seconds",
            "Interval between this member's scheduled backups, or 0 if it takes none."),
        "backup_last_success_timestamp_seconds": .init(
            "synod_backup_last_success_timestamp_seconds",
            "Unix time of this member's newest scheduled backup, or 0 if there is none."),
        "backup_failures_total": .init(
            "synod_backup_failures_total", "Number of scheduled backups that failed."),
        "archive_interval_seconds": .init(
            "synod_archive_interval_seconds",
            "Interval at which this member archives its changes, or 0 if it archives none."),
        "archive_last_success_timestamp_seconds": .init(
            "synod_archive_last_success_timestamp_seconds",
            "Unix time up to which this member has archived the changes that it applied, or 0 if it has not yet."
        ),
        "archive_failures_total": .init(
            "synod_archive_failures_total", "Number of failed attempts to archive changes."),
        "backup_verify_interval_seconds": .init(
            "synod_backup_verify_interval_seconds",
            "Interval between this member's trial restores, or 0 if it makes none."),
        "backup_verify_last_success_timestamp_seconds": .init(
            "synod_backup_verify_last_success_timestamp_seconds",
            "Unix time of the last trial restore that equaled this member's store, or 0 if there was none since it started."
        ),
        "backup_verify_failed": .init(
            "synod_backup_verify_failed", "1 if this member's latest trial restore failed, otherwise 0."),
        "history_reach_seconds": .init(
            "synod_history_reach_seconds",
            "How far back this member's change history of an API is complete: who changed what (changes), and what undo needs (values)."
        ),
        "prefix_usage_bytes": .init(
            "synod_prefix_usage_bytes", "Size of the data below each prefix that has a quota, in bytes."),
        "prefix_quota_bytes": .init(
            "synod_prefix_quota_bytes", "Storage quota of each prefix in --prefix-quota-bytes."),
        "client_requests_total": .init(
            "synod_client_requests_total",
            "Number of client requests to each API, without renewals of sessions, leases and checks."),
        "rate_limited_requests_total": .init(
            "synod_rate_limited_requests_total",
            "Number of requests to each API that --client-rate-limits has refused."),
        "chubby_is_master": .init(
            "synod_chubby_is_master",
            "Whether this member is the Chubby master (1) or not (0). A cell that was never used has no master."
        ),
        "chubby_sessions": .init(
            "synod_chubby_sessions", "Number of Chubby sessions; 0 except on the master."),
        "chubby_lock_waiters": .init(
            "synod_chubby_lock_waiters",
            "Number of Chubby handles that wait for a lock; 0 except on the master."),
        "chubby_blocking_sessions": .init(
            "synod_chubby_blocking_sessions",
            "Number of Chubby sessions that have not yet acknowledged a cache invalidation or a failover."),
        "chubby_blocked_writes": .init(
            "synod_chubby_blocked_writes",
            "Number of Chubby writes that have waited over 100 ms for sessions to invalidate their caches."),
        "chubby_longest_write_wait_seconds": .init(
            "synod_chubby_longest_write_wait_seconds",
            "How long the oldest blocked Chubby write has been waiting, in seconds; 0 if none is blocked."),
        "chubby_calls_total": .init(
            "synod_chubby_calls_total",
            "Number of Chubby calls that this member has completed, by method and result, without KeepAlives."
        ),
        "checkpoints_sent_total": .init(
            "synod_checkpoints_sent_total", "Number of checkpoints sent to peers."),
        "staged_commands_total": .init(
            "synod_staged_commands_total",
            "Number of large deletions and restores that this member executed in the background."),
        "checkpoints_installed_total": .init(
            "synod_checkpoints_installed_total",
            "Number of checkpoints received from peers that replaced this member's store."),
    ]

    /// etcd times these steps separately, whereas Synod performs each together with another.
    static let secondNames: [String: String] = [
        "wal_sync_seconds": "etcd_disk_wal_write_duration_seconds",
        "store_commit_seconds": "etcd_server_apply_duration_seconds",
    ]

    /// What the page says of its own families.
    static let page: [String: String] = [
        "etcd_server_has_leader": "Whether this member knows a leader (1) or not (0).",
        "etcd_server_is_leader": "Whether this member is the leader (1) or not (0).",
        "etcd_server_is_learner": "Whether this member is a learner (1) or not (0).",
        "etcd_server_id": "Always 1. The server_id label holds this member's ID in hexadecimal.",
        "etcd_server_version":
            "Always 1. The server_version label holds the etcd version that this member emulates.",
        "etcd_cluster_version":
            "Always 1. The cluster_version label holds the etcd version that the cluster emulates.",
        "etcd_server_proposals_committed_total":
            "Index of the last replicated log entry that this member knows to be committed.",
        "etcd_server_proposals_applied_total":
            "Index of the last replicated log entry that this member has applied.",
        "etcd_server_quota_backend_bytes": "Storage quota of the whole store, in bytes.",
        "etcd_server_health_success": "Number of /health requests that reported the member as healthy.",
        "etcd_server_health_failures": "Number of /health requests that reported the member as unhealthy.",
        "etcd_server_client_requests_total": "Number of etcd client requests, by type (unary or stream).",
        "etcd_mvcc_db_total_size_in_bytes": "Size of the store for all APIs, including free pages, in bytes.",
        "etcd_mvcc_db_total_size_in_use_in_bytes":
            "Size of the store for all APIs, excluding free pages, in bytes.",
        "etcd_disk_wal_write_duration_seconds":
            "Latency of WAL writes in seconds. It includes the fsync that makes the write durable.",
        "etcd_server_apply_duration_seconds":
            "Time to apply a batch of log entries, in seconds. Single requests are not timed.",
        "etcd_server_range_duration_seconds":
            "Latency of etcd Range requests in seconds, including the wait for a linearizable read.",
        "etcd_disk_defrag_inflight":
            "Whether this member is serving an etcd Defragment request (1) or not (0).",
        "etcd_network_known_peers":
            "Always 1, for each member. Local is this member's ID and Remote is that member's, in hexadecimal.",
        "etcd_mvcc_range_total": "Number of etcd range requests that this member has received.",
        "etcd_debugging_mvcc_current_revision": "Current revision of this member's store.",
        "etcd_debugging_mvcc_compact_revision":
            "Revision before which the revision history has been compacted.",
        "etcd_debugging_mvcc_watch_stream_total": "Number of open etcd watch streams.",
        "etcd_debugging_mvcc_watcher_total": "Number of open etcd watches.",
        "etcd_network_client_grpc_received_bytes_total":
            "Number of bytes of gRPC messages received from etcd clients.",
        "etcd_network_client_grpc_sent_bytes_total": "Number of bytes of gRPC messages sent to etcd clients.",
        "grpc_server_started_total": "Number of etcd RPCs started, by method.",
        "grpc_server_handled_total": "Number of etcd RPCs completed, by method and status code.",
        "grpc_server_msg_received_total": "Number of messages received in etcd RPCs, by method.",
        "grpc_server_msg_sent_total": "Number of messages sent in etcd RPCs, by method.",
        "grpc_server_handling_seconds": "Latency of unary etcd RPCs by method, in seconds.",
        "process_cpu_seconds_total": "User and system CPU time used by the process, in seconds.",
        "process_virtual_memory_bytes": "Virtual memory size of the process, in bytes.",
        "process_resident_memory_bytes": "Resident memory size of the process, in bytes.",
        "process_open_fds": "Number of open file descriptors.",
        "process_max_fds": "Maximum number of open file descriptors.",
        "process_start_time_seconds": "Start time of the process, in seconds since the Unix epoch.",
    ]

    private static let helps = page.merging(service.values.map { ($0.name, $0.help) }) { own, _ in own }

    static func help(_ family: String) -> String { helps[family] ?? "No description is available." }
}

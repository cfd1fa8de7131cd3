# Prometheus alert rules for Synod. Those on etcd's metric names also work for etcd clusters.
# Give each cluster its own scrape job. docs/operations/monitoring.md explains each alert.
# The Helm chart appends a job selector to each metric name, so expressions must have no selector of their own.
groups:
  - name: synod
    rules:
      # `up` of every target that has reported as a member, whatever its job is called, for as long as it is scraped.
      - record: synod:up
        expr: up and on (job, instance) (etcd_server_has_leader or on (job, instance) last_over_time(synod:up[1h]))
      - alert: SynodHasNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          description: >-
            This member cannot serve writes or linearizable reads. Its log lists the members that it reaches. Start the
            members that are down, or repair the network between the peer ports.
      - alert: SynodLosesQuorum
        expr: sum by (job) (synod:up) < count by (job) (synod:up) and sum by (job) (synod:up) <= floor(count by (job) (synod:up) / 2) + 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Quorum of {{ $labels.job }} is lost or at risk"
          description: >-
            So many members are down that writes have stopped, or that one more failure stops them. Start or replace the
            members that are down, and do not restart any other member.
      - alert: SynodToleratesNoFailure
        expr: synod_failure_tolerance == 0 and synod_voters >= 3
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sees no voter to spare"
          description: >-
            Writes have stopped, or one more failure stops them. Voters are down, unreachable from this member, or
            without their vote. Bring them back, and do not restart any other member.
      - alert: SynodVoterIsUnhealthy
        expr: max by (job) (synod_voters - synod_healthy_voters) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A voter of {{ $labels.job }} is not healthy"
          description: >-
            A voter is down, cut off from another member, or without its vote, so the cluster survives fewer failures.
            Run synod admin doctor, which names it.
      - alert: SynodClusterIsAbsent
        expr: count by (job) (last_over_time(synod:up[1d])) unless on (job) synod:up
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No member of {{ $labels.job }} is being scraped"
          description: >-
            All members have disappeared from service discovery, as when no pod can be scheduled. Start them. If you
            have retired the cluster, the alert ends after a day.
      - alert: SynodClusterIsSplit
        expr: synod_split_servers > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is in contact with a second cluster, and both accept writes"
          description: >-
            A lock can have a holder in each cluster. Run synod admin doctor, which names the other servers. Take a backup
            of both clusters, choose the one to keep, and stop the other.
      - alert: SynodStaleServerIsRunning
        expr: synod_stale_servers > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is in contact with a server of another cluster that reports no quorum"
          description: >-
            Run synod admin doctor, which names the server. Stop it, and keep its data until you know that you do not need it.
      - alert: SynodAlarmIsRaised
        expr: max by (job, alarm) (synod_alarm_active) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.alarm }} alarm is raised in {{ $labels.job }}"
          description: >-
            NOSPACE stops the writes of all APIs. CORRUPT stops one member or all of them. Run synod admin doctor, which
            shows the cause and the remedy.
      - alert: SynodDiskIsFull
        expr: synod_disk_full > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.disk }} disk of {{ $labels.instance }} is full"
          description: >-
            The member cannot get the disk space that it needs for writes. It steps aside while the others have a quorum.
            Free or add disk space, then run synod admin doctor.
      - alert: SynodDiskFillsUp
        expr: synod_disk_free_bytes < clamp(synod_disk_size_bytes / 10, 256 * 2^20, 10 * 2^30)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.disk }} disk of {{ $labels.instance }} is nearly full"
          description: >-
            Only {{ $value | humanize1024 }}B are free. Free or add disk space before writes stop.
      - alert: SynodWALIsDamaged
        expr: synod_wal_damaged > 0
        labels: {severity: critical}
        annotations:
          summary: "The scrub has found damage in the WAL of {{ $labels.instance }}"
          description: >-
            Take a backup and check the disk. A member of a healthy cluster repairs its WAL when you restart it.
      - alert: SynodFilesAreMissing
        expr: synod_files_missing > 0
        labels: {severity: critical}
        annotations:
          summary: "The files of {{ $labels.instance }} were deleted or moved"
          description: >-
            The member runs on its open files and loses its data when it stops. Run synod backup --stale --endpoint against it
            before you restart it.
      - alert: SynodMemberIsBehind
        expr: etcd_server_proposals_applied_total < on (job) group_left max by (job) (etcd_server_proposals_committed_total offset 2m)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is more than 2 minutes behind its cluster"
          description: >-
            The member has not applied writes that were committed 2 minutes ago. Check its log, disk, CPU and network.
      - alert: SynodMemberHasNoVote
        expr: max by (job) (synod_members_without_vote) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A member of {{ $labels.job }} is running without its vote"
          description: >-
            A member has a full disk, or lost its data directory and has not got its vote back. synod admin doctor
            names it. Check that it is catching up and that --auto-restore-votes is on.
            Otherwise replace the member.
      - alert: SynodCertificateExpires
        expr: synod_certificate_expiry_days < 14
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.file }} on {{ $labels.instance }} expires soon"
          description: >-
            It has {{ $value | humanize }} days left, after which new TLS connections fail. Replace the file; the server
            reloads it without a restart.
      - alert: SynodBackupIsOverdue
        expr: time() - synod_backup_last_success_timestamp_seconds > 2 * (synod_backup_interval_seconds > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no recent backup"
          description: >-
            The member's newest scheduled backup is more than two intervals old, or it has none. Run synod admin doctor,
            which shows why the latest attempt failed.
      - alert: SynodTrialRestoreFails
        expr: synod_backup_verify_failed == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot restore its backups"
          description: >-
            The member's latest trial restore failed, or gave other data than the member has. Run synod admin doctor, which
            shows why, and take a backup with synod admin backup.
      - alert: SynodTrialRestoreIsOverdue
        expr: time() - synod_backup_verify_last_success_timestamp_seconds > 2 * (synod_backup_verify_interval_seconds > 0)
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not tested its backups recently"
          description: >-
            The member's last successful trial restore is more than two intervals old, or it has made none since it started.
            Run synod admin doctor.
      - alert: SynodMigrationLags
        expr: synod_migration_lag_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not keep up with the cluster that it follows"
          description: Run synod migrate status, which shows the reason.
      - alert: SynodStandbyIsLost
        expr: synod_standby_lost == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has dropped the backlog of its standby, which cannot catch up"
          description: Run synod migrate abort on the primary, and create the standby again.
      - alert: SynodLeasesAreHeld
        expr: synod_migration_held_leases > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lets imported leases outlive their holders, because the old etcd may renew them"
          description: Stop the old etcd, and run synod migrate retire.
      - alert: SynodArchiveIsBehind
        expr: time() - synod_archive_last_success_timestamp_seconds > 3 * (synod_archive_interval_seconds > 0) + 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not archive its changes"
          description: >-
            A restore would lose the writes since the member last reached its backup destination. Run synod admin
            doctor, which shows why.
      - alert: SynodAPIRefusesWrites
        expr: rate(synod_storage_quota_refusals_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses writes to the {{ $labels.api }} API"
          description: >-
            The API or one of its prefixes has reached its storage quota. Find the data with synod admin du and delete
            it, or raise --api-quota-bytes or --prefix-quota-bytes.
      - alert: SynodClientsAreRateLimited
        expr: rate(synod_rate_limited_requests_total[5m]) / rate(synod_client_requests_total[5m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Clients of the {{ $labels.api }} API exceed their rate limits on {{ $labels.instance }}"
          description: >-
            {{ $value | humanizePercentage }} of the API's requests are refused. Find the client with synod admin top,
            and slow it down or raise --client-rate-limits.
      - alert: SynodRepairedDamage
        expr: >-
          (synod_store_repairs_total > 0 and time() - process_start_time_seconds < 3600)
          or increase(synod_store_rewritten_pages_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has repaired a damaged store"
          description: >-
            The member found damage in its files during the last hour and repaired it. Its log names the file. Check the
            disk and the memory of its machine.
      - alert: SynodWALRepairWaits
        expr: synod_wal_repair_pending > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot finish the repair of its WAL"
          description: >-
            The member's WAL was damaged, and it has not got the missing entries from the other members. Start the members
            that are down.
      - alert: SynodScrubStalls
        # One scrub can end early in its interval, and the next one late.
        expr: synod_store_scrub_age_seconds > 2 * synod_store_scrub_interval_seconds + 86400 and synod_store_scrub_interval_seconds > 0
        labels: {severity: warning}
        annotations:
          summary: "The scrub of {{ $labels.instance }} is more than a day overdue"
          description: >-
            Damage in data that nobody reads would go unnoticed. Check the speed of the disk.
      - alert: SynodStoresDiffer
        expr: max by (job) (increase(synod_store_comparison_mismatches_total[2h])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The members of {{ $labels.job }} have held different data"
          description: >-
            A comparison during the last two hours found different stores. Run etcdctl alarm list and read the server
            logs. If a member has repaired itself, check its disk and memory. Otherwise you must choose the right store.
      - alert: SynodChangesLeaders
        expr: increase(etcd_server_leader_changes_seen_total[15m]) >= 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has seen frequent leader changes"
          description: >-
            The leader changed {{ $value | humanize }} times in 15 minutes, and writes pause during each election. Look
            for restarts, slow disks, CPU starvation and network latency. On a slow network, raise --election-timeout.
      - alert: SynodLogDiskIsSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "WAL fsync is slow on {{ $labels.instance }}"
          description: >-
            The 99th percentile of WAL fsync latency is {{ $value | humanizeDuration }}. Every write waits for an fsync
            on a quorum. Move other I/O off this disk, or put the WAL on a faster one.
      - alert: SynodStoreFillsUp
        expr: etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.instance }} is close to its quota"
          description: >-
            The store uses {{ $value | humanizePercentage }} of its quota. At the quota, the NOSPACE alarm stops the
            writes of all APIs. Delete data and compact the history, or raise --quota-backend-bytes.
      - alert: SynodProposalsFail
        expr: rate(etcd_server_proposals_failed_total[15m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Writes are failing on {{ $labels.instance }}"
          description: >-
            {{ $value | humanize }} proposals per second end with an error. Check for a missing leader, leader changes
            and overload, and run etcdctl alarm list.
      - alert: SynodPeersAreFar
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])) > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Peer latency is high from {{ $labels.instance }} to member {{ $labels.To }}"
          description: >-
            The 99th percentile of the round-trip time is {{ $value | humanizeDuration }}, which slows writes and
            linearizable reads. Check the network and the load of both members. If the latency is expected, raise
            --heartbeat-interval and --election-timeout.
      - alert: SynodRunsOutOfDescriptors
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) synod:up
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors"
          description: >-
            The process has {{ $value | humanizePercentage }} of its file descriptors open. At its connection limit it
            refuses new clients. Look for a client that leaks connections, or raise the limit of open files
            (LimitNOFILE) and restart.

# Rules for Prometheus. They read what etcd's have too, by the same names, so that both can be watched by one set.
groups:
  - name: synod
    rules:
      # Targets that have answered as members, whatever their job is called, for as long as they are scraped.
      - record: synod:up
        expr: up and on (job, instance) (etcd_server_has_leader or on (job, instance) last_over_time(synod:up[1h]))
      - alert: SynodHasNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader: it answers no writes, and reads only with consistency s"
      - alert: SynodLosesQuorum
        expr: sum by (job) (synod:up) < count by (job) (synod:up) and sum by (job) (synod:up) <= floor(count by (job) (synod:up) / 2) + 1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: one failure more, or none, and nothing can be written"
      - alert: SynodChangesLeaders
        expr: increase(etcd_server_leader_changes_seen_total[15m]) >= 4
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has seen {{ $value }} changes of the leader within 15 minutes"
      - alert: SynodLogDiskIsSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: one sync of the log in a hundred takes {{ $value }} s or more"
      - alert: SynodStoreFillsUp
        expr: etcd_mvcc_db_total_size_in_use_in_bytes / etcd_server_quota_backend_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota; at the quota puts are refused"
      - alert: SynodProposalsFail
        expr: rate(etcd_server_proposals_failed_total[15m]) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers {{ $value }} writes a second with an error of the cluster"
      - alert: SynodPeersAreFar
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[5m])) > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value }} s to {{ $labels.To }} and back"
      - alert: SynodRunsOutOfDescriptors
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) synod:up
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its descriptors open"

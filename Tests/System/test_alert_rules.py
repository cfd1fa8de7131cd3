"""The alerts on damage, voters and certificates fire when they should, by Prometheus's own test tool."""

import json
import shutil
import subprocess
from pathlib import Path

import pytest
from harness import places

DAY = 86400
# The metrics of one member at three hours, as constants or as promtool series with a sample each minute.
CASES = [
    ("SynodToleratesNoFailure", {"synod_failure_tolerance": 0, "synod_voters": 3}),
    (None, {"synod_failure_tolerance": 1, "synod_voters": 3}),
    (None, {"synod_failure_tolerance": 0, "synod_voters": 1}),
    ("SynodVoterIsUnhealthy", {"synod_failure_tolerance": 1, "synod_voters": 5, "synod_healthy_voters": 4}),
    (None, {"synod_voters": 5, "synod_healthy_voters": "5x175 4x5"}),
    ("SynodClusterIsAbsent", {"up": "1x60", "etcd_server_has_leader": "1x60"}),
    (None, {"up": "1x60"}),
    ("SynodClusterIsSplit", {"synod_split_servers": 1, "synod_stale_servers": 0}),
    ("SynodStaleServerIsRunning", {"synod_split_servers": 0, "synod_stale_servers": 1}),
    (None, {"synod_split_servers": "0x170 1 0x9", "synod_stale_servers": "0x177 1x3"}),
    ("SynodDiskIsFull", {"synod_disk_full": 1}),
    ("SynodDiskFillsUp", {"synod_disk_free_bytes": 1 << 30, "synod_disk_size_bytes": 20 << 30}),
    (None, {"synod_disk_free_bytes": 50 << 30, "synod_disk_size_bytes": 1 << 40}),
    ("SynodMemberIsBehind", {"etcd_server_proposals_applied_total": 5, "etcd_server_proposals_committed_total": 6}),
    (None, {"etcd_server_proposals_applied_total": "0+100x180", "etcd_server_proposals_committed_total": "50+100x180"}),
    ("SynodMemberHasNoVote", {"synod_members_without_vote": 1}),
    (None, {"synod_members_without_vote": "0x175 1x5"}),
    ("SynodCertificateExpires", {"synod_certificate_expiry_days": 13}),
    (None, {"synod_certificate_expiry_days": 15}),
    ("SynodBackupIsOverdue", {"synod_backup_last_success_timestamp_seconds": 0, "synod_backup_interval_seconds": 3600}),
    (None, {"synod_backup_last_success_timestamp_seconds": 4000, "synod_backup_interval_seconds": 3600}),
    (None, {"synod_backup_last_success_timestamp_seconds": 0, "synod_backup_interval_seconds": 0}),
    ("SynodTrialRestoreFails", {"synod_backup_verify_failed": 1}),
    (None, {"synod_backup_verify_failed": 0}),
    ("SynodTrialRestoreIsOverdue",
     {"synod_backup_verify_last_success_timestamp_seconds": 0, "synod_backup_verify_interval_seconds": 60}),
    (None, {"synod_backup_verify_last_success_timestamp_seconds": 4000, "synod_backup_verify_interval_seconds": 3600}),
    (None, {"synod_backup_verify_last_success_timestamp_seconds": 0, "synod_backup_verify_interval_seconds": 0}),
    ("SynodMigrationLags", {"synod_migration_lag_seconds": 61}),
    (None, {"synod_migration_lag_seconds": 3}),
    ("SynodStandbyIsLost", {"synod_standby_lost": 1}),
    ("SynodLeasesAreHeld", {"synod_migration_held_leases": 2}),
    (None, {"synod_migration_held_leases": "0x170 2x10", "synod_standby_lost": 0}),
    ("SynodArchiveIsBehind", {"synod_archive_last_success_timestamp_seconds": 10000, "synod_archive_interval_seconds": 10}),
    (None, {"synod_archive_last_success_timestamp_seconds": "0+60x180", "synod_archive_interval_seconds": 10}),
    (None, {"synod_archive_last_success_timestamp_seconds": 0, "synod_archive_interval_seconds": 0}),
    ("SynodAPIRefusesWrites", {"synod_storage_quota_refusals_total": "0+1x180"}),
    (None, {"synod_storage_quota_refusals_total": 7}),
    ("SynodClientsAreRateLimited", {"synod_rate_limited_requests_total": "0+20x180", "synod_client_requests_total": "0+100x180"}),
    (None, {"synod_rate_limited_requests_total": "0+5x180", "synod_client_requests_total": "0+100x180"}),
    ("SynodRepairedDamage", {"synod_store_repairs_total": 1, "process_start_time_seconds": 10000}),
    (None, {"synod_store_repairs_total": 1, "process_start_time_seconds": 0}),
    ("SynodRepairedDamage", {"synod_store_rewritten_pages_total": "0x170 1x10"}),
    (None, {"synod_store_rewritten_pages_total": 1}),
    ("SynodWALIsDamaged", {"synod_wal_damaged": 1}),
    ("SynodWALRepairWaits", {"synod_wal_repair_pending": 1}),
    (None, {"synod_wal_repair_pending": "0x177 1x3"}),
    ("SynodScrubStalls", {"synod_store_scrub_age_seconds": 2 * DAY, "synod_store_scrub_interval_seconds": 3600}),
    (None, {"synod_store_scrub_age_seconds": 8 * DAY, "synod_store_scrub_interval_seconds": 7 * DAY}),
    ("SynodScrubStalls", {"synod_store_scrub_age_seconds": 16 * DAY, "synod_store_scrub_interval_seconds": 7 * DAY}),
    (None, {"synod_store_scrub_age_seconds": 100 * DAY, "synod_store_scrub_interval_seconds": 0}),
    ("SynodStoresDiffer", {"synod_store_comparison_mismatches_total": "0x170 1x10"}),
    (None, {"synod_store_comparison_mismatches_total": 1}),
]


@pytest.mark.skipif(not shutil.which("promtool"), reason="promtool is not on this machine")
def test_each_alert_fires_only_for_its_cause(tmp_path):
    tests = [{
        "name": f"{alert}: {metrics}",
        "interval": "1m",
        "input_series": [
            {"series": name + '{job="kv",instance="a"}', "values": value if isinstance(value, str) else f"{value}x180"}
            for name, value in metrics.items()],
        "promql_expr_test": [{
            "expr": 'sum by (alertname) (ALERTS{alertstate="firing"})',
            "eval_time": "3h",
            "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if alert else []}],
    } for alert, metrics in CASES]
    path = tmp_path / "tests.yaml"
    path.write_text(json.dumps({"rule_files": [str(Path(places.ROOT, "Packaging/alerts.yaml"))], "tests": tests}))
    done = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr

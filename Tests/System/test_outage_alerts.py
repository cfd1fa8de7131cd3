"""Outages raise a shipped alert, and `synod admin doctor` names the cause first.

test_alert_faults.py has the slower faults.
"""

import shutil
from pathlib import Path

import pytest
from harness.admin import admin, run
from harness.alerts import Monitor
from harness.certificates import Authority
from harness.gateway import GatewayError
from harness.servers import Cluster, metric, until

pytestmark = pytest.mark.skipif(not shutil.which("promtool"), reason="promtool is not on this machine")


def test_a_full_store_raises_an_alert():
    with Cluster("synod", 1, flags=["--quota-backend-bytes=1MB"]) as cluster:
        [member] = cluster.members
        monitor = Monitor([member.endpoint])
        assert metric(member, 'synod_disk_size_bytes{disk="wal"}') == shutil.disk_usage(member.directory).total
        assert admin(member, "doctor", "--upgrade", code=1)["findings"][0]["check"] == "failure-tolerance"
        with pytest.raises(GatewayError, match="space exceeded"):
            for number in range(100):
                member.gateway.put(f"key{number}", "x" * 700_000)
        monitor.expect("SynodAlarmIsRaised", "store-quota", member.name, member.directory)


def test_deleted_files_and_stopped_members_are_seen_by_the_others():
    with Cluster("synod", 3) as cluster:
        first, second, third = cluster.members
        monitor = Monitor([member.endpoint for member in cluster.members])
        until(60, lambda: admin(first, "doctor", "--upgrade", code=None)["findings"] == [], "not ready for an upgrade")
        store = next(Path(third.directory).glob("store-*/data.mdb"))
        moved = store.rename(Path(cluster.directory, "moved"))
        monitor.expect("SynodFilesAreMissing", "files-missing", third.name, first.directory)
        until(30, lambda: metric(first, "synod_members_without_vote") == 1, "a peer counts the member as healthy")
        admin(first, "doctor", "--upgrade", code=1)
        moved.rename(store)
        until(30, lambda: metric(first, "synod_healthy_voters") == 3, "a peer does not notice that the files are back")
        third.kill()
        monitor.expect("SynodToleratesNoFailure", "member-down", third.name, first.directory)
        second.kill()
        monitor.expect("SynodHasNoLeader", "member-down", second.name, first.directory)


def test_expired_peer_certificates_are_no_lost_quorum(tmp_path):
    authority = Authority(str(tmp_path), signs=["member"])
    # Established connections must survive a busy machine, because no new one can be made.
    with Cluster("synod", 3, flags=["--election-timeout=5000"], peer_encryption=authority) as cluster:
        first = cluster.members[0]
        monitor = Monitor([member.endpoint for member in cluster.members])
        authority.sign("member", days=-1)
        until(60, lambda: any(each["error"] for each in admin(first, "status")["members"]), "the certificate is not reloaded")
        monitor.expect("SynodCertificateExpires", "certificate", "has expired", first.directory)
        assert admin(first, "status")["healthyVoters"] == 3
        assert "disaster.md" not in run("doctor", f"--data-dir={first.directory}", code=1).stdout
        first.gateway.put("still", "writable")

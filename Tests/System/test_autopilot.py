"""Dead voters are removed, members with failing storage step aside, and settings change without a restart."""

import contextlib
import json
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from harness.admin import admin, findings, refusal, run
from harness.consul import Agents
from harness.gateway import GatewayError
from harness.servers import Cluster, until
from test_joining import PATIENCE, Unstarted, has_key, log, names, new, put, start, wait_for_log, wait_for_voters, wipe
from test_store_repair import metric

QUICK = ["--dead-member-timeout=3s", "--member-stabilization-time=1s"]


def eventually(condition, message):
    def attempt():
        # A command fails during an election, and prints no JSON until a started member has opened its socket.
        with contextlib.suppress(AssertionError, json.JSONDecodeError):
            return condition()

    until(PATIENCE, attempt, message)


def refuses(member, reason, key="key", size=1):
    try:
        member.gateway.put(key, "x" * size)
    except GatewayError as error:
        return reason in error.message
    return False


def alarms(member):
    return admin(member, "status", code=None)["alarms"]


def assert_no_quorum(*members):
    for member in members:
        with pytest.raises((GatewayError, OSError)):
            member.gateway.put("key", "split", timeout=5)


def test_replaced_voters_are_removed_and_form_no_second_quorum():
    with Unstarted("synod", 3, flags=QUICK) as cluster:
        original = first, second, third = list(cluster.members)
        for member in original:
            start(member, original, "--bootstrap-expect=3", "--cluster-size=3")
        wait_for_voters(original)
        alarm = {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": first.gateway.range("key")["header"]["member_id"]}
        eventually(lambda: third.gateway.call("/v3/maintenance/alarm", alarm), "no alarm is raised")
        live = list(original)
        for lost in first, second:
            lost.signal(signal.SIGSTOP)
            live.remove(lost)
            put(third)
            assert lost.name in names(third)
            live.append(start(new(cluster), [third], "--cluster-size=3"))
            eventually(lambda: names(third) == [member.name for member in live], "the dead voter stays")
            wait_for_voters(live)

        # The two are a majority of the first configuration. Without the second's data, nobody knows of their removal.
        for member in cluster.members:
            member.kill()
        data = Path(second.directory).rename(f"{second.directory}-kept")
        for member in first, second:
            member.start()
        eventually(lambda: first.gateway.range("key", serializable=True), "the member does not start")
        assert_no_quorum(first)

        # The second has voted for the removal of the first. If it froze after its store flush, it now makes the first exit.
        wipe(second)
        data.rename(second.directory)
        second.start()
        eventually(lambda: second.gateway.range("key", serializable=True), "the member does not start")
        assert_no_quorum(first, second)

        wipe(second)
        second.start()
        for member in live:
            member.start()
        wait_for_log(first, "permanently removed")
        assert first.process.wait(PATIENCE) == 1 and Path(first.directory, "removed-from-the-cluster").exists()
        has_key(second)


def test_a_member_that_would_bootstrap_alone_stays(tmp_path):
    size = tmp_path / "size"
    size.write_text("5\n")
    with Cluster("synod", 1, flags=[*QUICK, f"--cluster-size-file={size}"]) as cluster:
        [founder] = cluster.members
        others = [start(new(cluster), [founder]) for _ in range(4)]
        wait_for_voters(cluster.members)
        founder.stop()
        put(others[0])
        others.pop().kill()
        size.write_text("3\n")
        # The founder has been dead for longer, so it would go first.
        eventually(lambda: len(names(others[0])) < 5, "the new size has no effect")
        assert names(others[0]) == [member.name for member in [founder, *others]]


def test_consuls_configuration_decides_and_a_replacement_inherits_the_services():
    with Agents(3, *QUICK, "--cluster-size=2", "--auto-remove-dead-members=false") as cluster:
        first, _, lost = cluster.members
        consul, path = cluster.of(first), "operator/autopilot/configuration"

        def health():
            return [check["Status"] for entry in consul.get("health/service/web") for check in entry["Checks"]]

        cluster.of(lost).put("agent/service/register", {"Name": "web"})
        assert consul.get(path)["CleanupDeadServers"] is False
        assert consul.ask("PUT", path, {"LastContactThreshold": "soon"})[0] == 400
        consul.put(path, {"CleanupDeadServers": True})
        wipe(lost)
        eventually(lambda: lost.name not in names(first) and health() == ["critical"], "the service is not kept")
        start(lost, [first])
        eventually(lambda: health() == ["passing"], "the new member does not take the service over")


@pytest.fixture
def small_disk(tmp_path):
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m", "tmpfs", tmp_path], capture_output=True).returncode:
        pytest.skip("a tmpfs cannot be mounted here")
    yield tmp_path
    subprocess.run(["umount", "-l", tmp_path], check=True)


def fill(folder):
    with contextlib.suppress(OSError), open(folder / "filler", "ab", buffering=0) as filler:
        while filler.write(bytes(1 << 20)):
            pass


def test_a_preferred_leader_steps_aside_while_its_disk_is_full(small_disk):
    cluster = Cluster("synod", 3, flags=QUICK)
    full, second, third = cluster.members
    full.directory = str(small_disk / "data")
    with cluster:
        eventually(lambda: admin(second, "settings", "set", "leader-priorities", f"{full.name}=1"), "not set")
        eventually(lambda: cluster.leader() is full, "the preferred member does not lead")
        fill(small_disk)
        eventually(lambda: second.gateway.put("big", "x" * 300_000) and "stepping aside" in log(full), "it is not short")
        eventually(lambda: second.gateway.put("big", "x" * 300_000) and "neither votes" in log(full), "it is not full")
        put(second)
        assert findings(second)[0] == ("error", "disk-full") and metric(second, "synod_failure_tolerance") == 0

        # Now the cluster needs the member, so it must stop growing.
        third.kill()
        eventually(lambda: alarms(second), "no alarm is raised")
        said = run("alarm", "clear", "NOSPACE", f"--data-dir={second.directory}").stdout
        assert f"warning: {full.name} is still out of disk space" in said
        eventually(lambda: alarms(second), "the alarm does not return")
        third.start()
        eventually(lambda: not alarms(second), "the alarm stays")
        put(second)

        (small_disk / "filler").unlink()
        has_key(full)
        wait_for_voters(cluster.members)
        eventually(lambda: cluster.leader() is full, "the leadership does not return")


def test_a_single_server_uses_its_spare_segment_and_then_reports_its_full_disk(small_disk):
    with Cluster("synod", 1, flags=[f"--unsafe-wal-segment-bytes={8 << 20}"], directory=str(small_disk)) as cluster:
        (member,) = cluster.members

        def delete(times):
            """These requests take space in the WAL alone."""
            for _ in range(times):
                member.gateway.delete("k" * 500_000, timeout=10)

        delete(8)
        eventually(lambda: list(small_disk.glob("*/log/spare-*.wal")), "there is no spare")
        fill(small_disk)
        delete(10)

        with pytest.raises((GatewayError, OSError)):
            for _ in range(100):
                fill(small_disk)
                delete(1)
        eventually(lambda: member.gateway.get("/health")[0] == 503, "it claims to be healthy")
        assert member.gateway.get("/health?exclude=NOSPACE&serializable=true")[0] == 200
        assert admin(member, "status", code=None)["health"] != "healthy"
        (small_disk / "filler").unlink()
        eventually(lambda: member.gateway.delete("k"), "it does not recover")

        fill(small_disk)
        eventually(lambda: delete(1) or alarms(member), "no alarm is raised")
        (small_disk / "filler").unlink()
        admin(member, "alarm", "clear", "NOSPACE")
        member.gateway.put("k", "v")


def test_a_member_without_its_files_does_not_vote():
    with Cluster("synod", 3) as cluster:
        victim = cluster.leader()
        second, third = (member for member in cluster.members if member is not victim)
        shutil.rmtree(victim.directory, ignore_errors=True)
        wait_for_log(victim, "neither votes")
        put(second)
        third.kill()
        with pytest.raises((GatewayError, OSError)):
            second.gateway.put("lost", "x", timeout=3)
        third.start()
        victim.kill()
        shutil.rmtree(victim.directory, ignore_errors=True)
        start(victim, [second])
        eventually(lambda: ("warning", "restored-vote") in findings(second), "doctor does not mention the loss")


def test_tenant_limits_change_without_a_restart():
    with Cluster("synod", 1, flags=["--prefix-quota-bytes=etcd:/b/=10"]) as cluster:
        [member] = cluster.members
        member.gateway.put("/a/old", "x" * 5000)
        assert "expected API:PREFIX" in refusal(member, "settings", "set", "prefix-quota-bytes", "etcd:/a/")
        assert "unknown setting" in refusal(member, "settings", "reset", "quota")
        assert "no item matches" in refusal(member, "settings", "set", "leader-priorities", "nobody=1")
        admin(member, "settings", "set", "prefix-quota-bytes", "etcd:/c/=1MB etcd:/a/=4KB")
        for restarts in True, False:
            eventually(lambda: 'prefix_usage_bytes{prefix="etcd:/a/"} 5' in member.gateway.get("/metrics")[1], "not measured")
            assert refuses(member, "space exceeded", "/a/new")
            member.gateway.put("/b/key", "x" * 100)
            if restarts:
                member.kill()
                member.start()
        listed = admin(member, "settings", "reset", "prefix-quota-bytes")["settings"]
        assert {"name": "prefix-quota-bytes", "value": "etcd:/b/=10", "source": "flag"} in listed
        eventually(lambda: refuses(member, "space exceeded", "/b/key", 100), "the flag does not apply again")
        admin(member, "settings", "set", "api-quota-bytes", "etcd=1KB")
        eventually(lambda: refuses(member, "space exceeded"), "the API has no quota")
        admin(member, "settings", "set", "api-quota-bytes", "")
        put(member)
        admin(member, "settings", "set", "client-rate-limits", "address:*=1")
        eventually(lambda: refuses(member, "too many requests"), "the rate is not limited")


def test_a_new_cluster_can_be_forced_at_the_first_start_after_a_recovery():
    with Cluster("synod", 4) as cluster:
        survivors = cluster.members[:2]
        for member in cluster.members:
            member.kill()
        for member in survivors:
            member.start()

        def actions():
            return sorted(member["action"] for member in admin(survivors[0], "recover", "--dry-run")["members"])

        eventually(lambda: actions() == ["drop", "drop", "keep", "rejoin"], "the plan is wrong")
        admin(survivors[0], "recover", "--yes")
        [kept] = [member for member in survivors if not list(Path(member.directory).glob("before-recovery-*"))]
        for member in survivors:
            member.kill()
        kept.flags = [*kept.flags, "--force-new-cluster"]
        kept.start()
        eventually(lambda: names(kept) == [kept.name], "the flag is ignored")


def test_recovery_asks_for_no_other_servers_if_all_rejoin():
    with Cluster("synod", 3) as cluster:
        kept, *emptied = cluster.members
        put(kept)
        for member in cluster.members:
            member.kill()
        kept.start()
        for member in emptied:
            shutil.rmtree(member.directory)
            member.start()

        def actions():
            return [member["action"] for member in admin(kept, "recover", "--dry-run")["members"]]

        eventually(lambda: actions() == ["keep", "rejoin", "rejoin"], "the plan is wrong")
        assert run("recover", "--yes", f"--data-dir={kept.directory}").stdout.endswith("recovered with 3 voters.\n")


def test_recovery_keeps_the_survivor_with_the_most_data():
    cluster = Cluster("synod", 4)
    behind, ahead, *lost = cluster.members
    behind.flags = [f"--wal-dir={cluster.directory}/wal"]
    with cluster:
        assert "no recovery is needed" in refusal(behind, "recover", "--yes")
        behind.kill()
        put(ahead)
        for member in [ahead, *lost]:
            member.kill()
        ahead.start()
        behind.start()

        def actions():
            return [member["action"] for member in admin(behind, "recover", "--dry-run")["members"]]

        eventually(lambda: actions() == ["rejoin", "keep", "drop", "drop"], "the plan is wrong")
        assert "--yes" in refusal(behind, "recover", code=2)
        admin(behind, "recover", "--yes")
        has_key(behind)
        assert list(Path(behind.directory).glob("before-recovery-*/store-*"))
        # Both start again with their old flags, and the cluster is not forced twice.
        for member in ahead, behind:
            member.kill()
            member.start()
        wait_for_voters([ahead, behind])
        put(behind)
        assert names(ahead) == [behind.name, ahead.name]

        # A dropped member that returns cannot be recovered beside the new cluster.
        lost[0].start()
        assert lost[0].process.wait(PATIENCE) == 1 and "has been replaced" in lost[0].fatal_error()

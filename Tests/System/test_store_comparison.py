"""Members compare their stores: an outvoted member repairs itself, and a copy is no witness for its source."""

import struct
import time
from pathlib import Path

from harness.commands import synod
from harness.servers import Cluster, Member, log, metric, until
from test_store_repair import CHANGED, FLAGS, GOOD, balance, change_balance, data_file, drop_first_entries, wait_for_balance

OFTEN = ["--corrupt-check-time=300ms"]
# A member that caught up by a checkpoint would lose the store that the test has prepared.
KEEP_ENTRIES = ["--snapshot-catchup-entries=100000"]
SUCCESSES = "synod_store_comparison_successes_total"


def crc32c(data):
    value = 0xFFFFFFFF
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value ^ 0xFFFFFFFF


def diverge(member):
    """Changes the balance of a stopped member and removes the checksums, so that only a comparison can notice."""
    change_balance(member)
    path = data_file(member).with_name("point")
    content = bytearray(path.read_bytes())
    for start in range(0, len(content), 4096):
        content[start + 184:start + 200] = bytes(16)
        content[start + 4092:start + 4096] = struct.pack("<I", crc32c(content[start:start + 4092]))
    path.write_bytes(content)


def alarms(member):
    return member.gateway.call("/v3/maintenance/alarm", {"action": "GET"}).get("alarms", [])


def wait_for_all_to_apply(cluster):
    for member in cluster.members:
        wait_for_balance(member)


def test_outvoted_member_repairs_itself():
    with Cluster("synod", 3, FLAGS + KEEP_ENTRIES + OFTEN) as cluster:
        first, _, damaged = cluster.members
        first.gateway.put("account", GOOD)
        wait_for_balance(damaged)
        until(60, lambda: metric(first, SUCCESSES) > 0, "no comparison succeeds")
        assert abs(metric(first, "synod_store_comparison_last_success_timestamp_seconds") - time.time()) < 600
        damaged.stop()
        diverge(damaged)
        until(60, lambda: first.gateway.put("other", "x", timeout=2), "no leader")
        damaged.start()
        until(60, lambda: "repaired the store with a checkpoint" in log(damaged), "no repair")
        wait_for_balance(damaged)
        until(60, lambda: metric(damaged, SUCCESSES) > 0 and not alarms(damaged), "the repaired store is not confirmed")
        assert "differs from the majority's" in log(damaged)
        assert all("differs from the majority's. Check" not in log(member) for member in cluster.members[:2])
        with Cluster("synod", 1) as inspection:
            [reader] = inspection.members
            reader.stop()
            reader.directory += "-restored"
            synod("restore", Path(damaged.directory, "outvoted.backup"), *reader.restore_flags, code=0)
            inspection.start(reader)
            assert balance(reader) == CHANGED


def assert_nobody_is_outvoted(cluster, asker, sound):
    asker.stop()
    asker.flags = [*KEEP_ENTRIES, "--initial-corrupt-check"]
    asker.start()
    until(60, lambda: any("no majority of independent members" in log(member) for member in cluster.members), "no alarm")
    until(60, lambda: [alarm["alarm"] for alarm in alarms(sound)] == ["CORRUPT"], "no alarm is listed")
    assert all(member.running and "differs from the majority" not in log(member) for member in cluster.members)
    assert GOOD in data_file(sound).read_bytes()


def test_copy_of_a_wrong_store_does_not_outvote_the_right_one():
    with Cluster("synod", 3, [*FLAGS, "--corrupt-check-time=0s"]) as cluster:
        source, sound, copy = cluster.members
        source.gateway.put("account", GOOD)
        drop_first_entries(cluster, copy)
        source.gateway.put("other", "x")
        wait_for_all_to_apply(cluster)
        for member in (copy, sound, source):
            member.stop()
            member.flags = KEEP_ENTRIES
        diverge(source)
        # The checksums find this, and the repair has only the wrong store to copy.
        change_balance(copy)
        source.start()
        copy.start()
        until(60, lambda: balance(copy) == CHANGED, "the wrong store is not copied")
        cluster.start(sound)
        assert_nobody_is_outvoted(cluster, copy, sound)


def test_store_that_an_older_release_may_have_copied_is_no_witness():
    with Cluster("synod", 3, [*FLAGS, *KEEP_ENTRIES, "--corrupt-check-time=0s"]) as cluster:
        first, sound, second = cluster.members
        first.gateway.put("account", GOOD)
        wait_for_all_to_apply(cluster)
        # In a directory of release 0.3, which has no file of peers, a defragmented store looks like a copy.
        second.gateway.call("/v3/maintenance/defragment", {})
        for member in (first, second):
            member.stop()
            diverge(member)
        Path(second.directory, "peers").unlink()
        cluster.start(first, second)
        assert_nobody_is_outvoted(cluster, second, sound)


def test_member_that_joins_a_forced_cluster_has_the_same_store():
    with Cluster("synod", 2, OFTEN) as cluster:
        survivor, lost = cluster.members
        survivor.gateway.put("account", GOOD)
        until(60, lambda: all("ready to serve" in log(member) for member in cluster.members), "not ready")
        wait_for_balance(survivor)
        survivor.stop()
        lost.stop()
        survivor.flags = ["--force-new-cluster"]
        survivor.start()
        wait_for_balance(survivor)
        joiner = cluster.members[1] = Member(cluster, 2)
        survivor.gateway.call("/v3/cluster/member/add", {"peerURLs": [joiner.peer_url], "isLearner": True})
        joiner.flags = ["--initial-cluster-state=existing"]
        joiner.start()
        until(60, lambda: metric(joiner, SUCCESSES) > 0, "no comparison succeeds")
        assert "stores differ" not in log(survivor)

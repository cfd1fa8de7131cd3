"""A damaged store is never served: it is repaired from the WAL or from another member, or the server says what to do."""

import os
import re
import shutil
from pathlib import Path

import pytest
from harness import places
from harness.commands import synod
from harness.gateway import GatewayError, decode
from harness.servers import Cluster, log, metric, until

GOOD, CHANGED = b"balance=1000;marker", b"balance=9000;marker"
FLAGS = ["--snapshot-count=5", "--snapshot-catchup-entries=2", "--election-timeout=500", "--heartbeat-interval=50"]
FLUSHES = "synod_store_sync_seconds_count"


def data_file(member):
    number = Path(member.directory, "current-store").read_text().strip()
    return Path(member.directory, f"store-{number}", "data.mdb")


def change_balance(member):
    """In place, so that a running member sees it through its memory map."""
    content = data_file(member).read_bytes()
    assert GOOD in content
    with data_file(member).open("r+b") as file:
        for match in re.finditer(GOOD, content):
            file.seek(match.start())
            file.write(CHANGED)


def balance(member):
    return decode(member.gateway.range("account", timeout=2)["kvs"][0]["value"])


def wait_for_balance(member):
    """Errors are allowed meanwhile, and a wrong value is not."""
    def is_served():
        assert member.running, log(member)
        assert balance(member) == GOOD
        return True
    until(60, is_served, f"{member.name} does not serve")


def flush(cluster):
    """Moves the balance from memory to the data file of every member."""
    def is_flushed():
        cluster.members[0].gateway.put("other", "x")
        return all(GOOD in data_file(member).read_bytes() for member in cluster.members)
    until(60, is_flushed, "the stores are not flushed")
    flushes = [metric(member, FLUSHES) for member in cluster.members]

    def has_flushed_again():
        cluster.members[0].gateway.put("other", "x")
        return all(metric(member, FLUSHES) > count
                   for member, count in zip(cluster.members, flushes, strict=True))
    until(60, has_flushed_again, "the flush does not end")


def drop_first_entries(cluster, member):
    """A member that has installed a checkpoint has no WAL from which to rebuild its store."""
    member.stop()
    other = next(other for other in cluster.members if other is not member)
    until(30, lambda: other.gateway.put("other", "x", timeout=2), "no leader")
    running = [one for one in cluster.members if one.running]
    before = [metric(one, FLUSHES) for one in running]

    def is_trimmed():
        other.gateway.put("other", "x")
        return all(metric(one, FLUSHES) > count + 2 for one, count in zip(running, before, strict=True))
    until(60, is_trimmed, "the other members do not flush")
    member.start()
    wait_for_balance(member)
    assert metric(member, "synod_checkpoints_installed_total") >= 1


@pytest.fixture(scope="module")
def cluster():
    with Cluster("synod", 3, FLAGS) as cluster:
        cluster.members[0].gateway.put("account", GOOD)
        for member in cluster.members[:2]:
            drop_first_entries(cluster, member)
        flush(cluster)
        yield cluster


def assert_votes(cluster, member):
    """The member and one other form a quorum."""
    frozen = next(other for other in cluster.members if other is not member)
    with frozen.suspended():
        until(30, lambda: member.gateway.put("other", "x", timeout=2), f"{member.name} has no vote")
    cluster.wait_ready()


def test_stopped_member_fetches_a_checkpoint_and_keeps_its_vote(cluster):
    member = cluster.members[0]
    member.stop()
    change_balance(member)
    member.start()
    wait_for_balance(member)
    assert "repaired the store with a checkpoint" in log(member)
    assert metric(member, "synod_store_repairs_total") == 1
    assert [path.name for path in Path(member.directory).glob("store-*")] == [data_file(member).parent.name]
    assert_votes(cluster, member)


def test_running_member_restarts_itself_when_a_read_meets_damage(cluster):
    member = cluster.members[1]
    change_balance(member)
    with pytest.raises((GatewayError, OSError)):
        balance(member)
    wait_for_balance(member)
    assert re.search(r"data.mdb does not match its checksum.*restarting to repair the store.*repaired the store", log(member), re.S)
    assert Path(f"/proc/{member.process.pid}/comm").read_text().strip() == os.path.basename(places.synod())[:15]


def test_scrub_finds_damage_that_nobody_reads(cluster):
    member = cluster.members[0]
    member.stop()
    member.flags = ["--scrub-interval=200ms"]
    member.start()
    member.flags = []
    until(30, lambda: metric(member, "synod_store_scrubs_total") >= 2, "no scrub ends")
    repairs = log(member).count("repaired the store")
    change_balance(member)
    until(60, lambda: log(member).count("repaired the store") > repairs, "the damage stays")
    wait_for_balance(member)


def test_two_damaged_members_wait_for_the_third_and_repair_without_a_quorum(cluster):
    *damaged, intact = cluster.members
    for member in cluster.members:
        member.stop()
    for member in damaged:
        change_balance(member)
        member.start()
    until(30, lambda: all("cannot repair the store yet" in log(member) for member in damaged), "they do not say that they wait")
    assert damaged[0].stop() == 0
    assert CHANGED in data_file(damaged[0]).read_bytes()
    damaged[0].start()
    intact.start()
    for member in cluster.members:
        wait_for_balance(member)


@pytest.mark.parametrize("name", ["identity", "members", "current-store", "peers", "point"])
def test_flipped_bit_in_a_small_file(cluster, name):
    member = cluster.members[1]
    member.stop()
    path = data_file(member).with_name(name) if name == "point" else Path(member.directory, name)
    content = bytearray(path.read_bytes())
    for offset in {"point": [40, 4096 + 40], "current-store": [0]}.get(name, [len(content) // 2]):
        content[offset] ^= 1
    path.write_bytes(content)
    member.start()
    wait_for_balance(member)
    assert metric(member, "synod_store_repairs_total") == (name != "peers")


def test_truncated_file_ends_with_its_name_and_is_repaired_at_the_next_start(cluster):
    member = cluster.members[1]
    path = data_file(member)
    os.truncate(path, 8192)
    with pytest.raises((GatewayError, OSError)):
        balance(member)
    # The scrub or a flush may find the damage before a read touches the memory map.
    until(30, lambda: re.search(rf"memory fault in {path}|{path}.*\n(.*\n)*.*restarting to repair", log(member)), "no message")
    if f"memory fault in {path}" in log(member):
        assert member.process.wait(20) == 1
        member.start()
    wait_for_balance(member)


def test_single_server_rebuilds_from_its_wal_or_names_the_damage(tmp_path):
    with Cluster("synod", 1) as single:
        member = single.members[0]
        member.gateway.put("account", GOOD)
        member.stop()
        change_balance(member)
        member.start()
        wait_for_balance(member)
        assert "rebuilding it from" in log(member)
        member.stop()

        # A restored server has data that its WAL never held.
        assert synod("backup", f"--data-dir={member.directory}", tmp_path / "backup").returncode == 0
        shutil.rmtree(member.directory)
        synod("restore", tmp_path / "backup", *member.restore_flags, code=0)
        member.start()
        wait_for_balance(member)
        member.stop()

        # A store that nothing names is the only copy, and must survive.
        pointer = Path(member.directory, "current-store")
        intact = pointer.read_bytes()
        for damage, message in [(pointer.unlink, "current-store is missing"), (lambda: pointer.write_text("3\n"), "as store-3")]:
            damage()
            member.start()
            assert member.process.wait(30) == 1
            assert message in member.log_tail(1)
        pointer.write_bytes(intact)
        member.start()
        wait_for_balance(member)
        member.stop()

        change_balance(member)
        member.start()
        assert member.process.wait(30) == 1
        assert re.search(rf"cannot start: {data_file(member)} does not match.*docs/operations/damage.md", log(member))

        refused = synod("backup", f"--data-dir={member.directory}", tmp_path / "salvaged")
        assert refused.returncode == 1 and "the store is damaged" in refused.stderr
        assert synod("backup", f"--data-dir={member.directory}", "--ignore-checksums", tmp_path / "salvaged").returncode == 0
        assert CHANGED in (tmp_path / "salvaged").read_bytes()


def test_a_damaged_flush_record_does_not_bring_back_a_partial_copy():
    keys = [f"key{number:02}" for number in range(24)]
    with Cluster("synod", 1) as cluster:
        member = cluster.members[0]
        # A copy of this size is flushed before it is complete.
        for key in keys:
            member.gateway.put(key, "x" * 600_000, timeout=60)
        member.gateway.call("/v3/maintenance/defragment", {}, timeout=60)
        member.process.kill()
        member.process.wait()
        point = data_file(member).with_name("point")
        records = bytearray(point.read_bytes())
        latest = max((0, 4096), key=lambda start: int.from_bytes(records[start + 16:start + 24], "little"))
        records[latest + 100] ^= 1
        point.write_bytes(records)
        member.start()
        until(60, lambda: member.gateway.range(keys[0]), "the member does not serve")
        assert [key for key in keys if not member.gateway.range(key, timeout=60).get("kvs")] == []

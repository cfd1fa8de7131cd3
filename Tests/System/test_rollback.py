"""Members that come back on an old copy of their data directory or machine, or whose disk has lost the end of the WAL."""

import shutil
import signal
import subprocess
from contextlib import closing
from pathlib import Path

import pytest
from harness import places
from harness.gateway import GatewayError, decode
from harness.relay import Relay
from harness.servers import Cluster, Member, free_port, until


def server_log(member):
    return Path(member.log).read_text(errors="replace")


def wait_for_line(member, text):
    until(30, lambda: text in server_log(member), f"{member.name} does not log '{text}'")


def put(member, key, value):
    until(30, lambda: member.gateway.put(key, value, timeout=5), f"{member.name} does not accept a write")


def balance(member, **fields):
    return decode(member.gateway.range("balance", timeout=2, **fields)["kvs"][0]["value"]).decode()


def is_refused(request):
    try:
        request()
    except (OSError, GatewayError):
        return True
    return False


def has_corrupt_alarm(member):
    alarms = member.gateway.call("/v3/maintenance/alarm", {"action": "GET"}, timeout=2).get("alarms", [])
    return [alarm["alarm"] for alarm in alarms] == ["CORRUPT"]


def roles(cluster):
    """The leader, then the followers, all of which hold the old balance."""
    leader = cluster.leader()
    put(leader, "balance", "old")
    cluster.wait_ready()
    return [leader] + [member for member in cluster.members if member is not leader]


def take_copy(member, *, as_snapshot):
    member.signal(signal.SIGSTOP)
    subprocess.run(["cp", "-a", "--sparse=always", member.directory, member.directory + ".old"], check=True)
    member.signal(signal.SIGCONT)
    if as_snapshot:
        # A snapshot of the device keeps the inodes, so nothing in it shows that it is a copy.
        Path(member.directory + ".old", "origin").unlink(missing_ok=True)


def roll_back(member):
    member.kill()
    shutil.rmtree(member.directory)
    Path(member.directory + ".old").rename(member.directory)


def write_until_remembered(leader, witness):
    """Writes the new balance until the witness has stored what it remembers of its peers twice more."""
    votes, seen = Path(witness.directory, "votes"), set()

    def is_remembered():
        leader.gateway.put("balance", "new", timeout=5)
        seen.add(votes.read_bytes() if votes.exists() else len(seen))
        return len(seen) > 3

    until(30, is_remembered, f"{witness.name} does not store the votes of its peers")


def expect_full_recovery(cluster):
    cluster.wait_ready()
    assert [balance(member) for member in cluster.members] == ["new"] * 3
    for member in cluster.members:
        until(
            30,
            lambda member=member: "synod_failure_tolerance 1" in member.gateway.get("/metrics")[1].splitlines(),
            "the cluster does not get back to three voters",
        )
        assert "CORRUPT" not in server_log(member)


def test_a_restarted_follower_is_witness_enough_for_a_rollback():
    with Cluster("synod", size=3) as cluster:
        a, b, c = roles(cluster)
        take_copy(b, as_snapshot=True)
        write_until_remembered(a, c)
        c.kill()
        put(a, "only on a and b", "value")
        a.kill()
        roll_back(b)
        b.start()
        c.start()
        wait_for_line(b, "has forgotten votes")
        wait_for_line(b, "this member has no vote")
        until(30, lambda: "this member has no vote" in b.gateway.get("/readyz")[1], "/readyz does not name the lost vote")
        assert is_refused(lambda: balance(c))
        a.start()
        expect_full_recovery(cluster)
        assert c.gateway.range("only on a and b")["kvs"]


@pytest.mark.parametrize("is_third_down", [False, True])
def test_a_machine_that_is_reverted_with_its_memory_gives_up_its_vote(is_third_down):
    """A frozen process is the snapshot. The machine's later life is another process, to which a relay leads meanwhile."""
    cluster = Cluster("synod", size=3)
    b = cluster.members[1]
    b.listen_peer_port = free_port()
    with closing(Relay(b.peer_port, b.listen_peer_port)) as relay, cluster:
        roles(cluster)
        later = Member(cluster, b.index, "later")
        later.name, later.peer_port = b.name, b.peer_port
        b.signal(signal.SIGSTOP)
        subprocess.run(["cp", "-a", "--sparse=always", b.directory, later.directory], check=True)
        Path(later.directory, "origin").unlink(missing_ok=True)
        relay.target = later.listen_peer_port
        later.start()
        try:
            cluster.wait_ready(members=[later])
            a, c = cluster.members[0], cluster.members[2]
            put(a, "balance", "new")
            write_until_remembered(a, c)
        finally:
            later.kill()
        if is_third_down:
            a.kill()
        relay.target = b.listen_peer_port
        b.signal(signal.SIGCONT)
        wait_for_line(b, "has forgotten votes")
        if is_third_down:
            assert is_refused(lambda: balance(c))
            a.start()
        expect_full_recovery(cluster)


def test_a_directory_is_no_copy_when_it_is_reached_through_overlayfs(tmp_path):
    with Cluster("synod", size=3) as cluster:
        a, b, c = roles(cluster)
        assert c.stop() == 0
        assert b.stop() == 0
        lower, work, view = (Path(cluster.directory, name) for name in ("lower", "work", "view"))
        for folder in lower, work, view:
            folder.mkdir()
        mount = f"mount -t overlay overlay -o lowerdir={lower},upperdir={b.directory},workdir={work} {view}"
        if subprocess.run(["unshare", "--mount", "sh", "-c", mount], capture_output=True, check=False).returncode:
            pytest.skip("overlayfs cannot be mounted on this directory")
        wrapper = tmp_path / "synod"
        wrapper.write_text(f"""#!/bin/sh\nexec unshare --mount sh -c '{mount} && exec "$@"' sh {places.synod()} "$@"\n""")
        wrapper.chmod(0o700)
        b.binary, b.directory = str(wrapper), str(view)
        b.start()
        cluster.wait_ready(members=[a, b])
        assert "is a copy" not in server_log(b)


@pytest.mark.parametrize("is_in_place", [False, True])
def test_a_copied_directory_waits_for_the_member_that_knows_more(is_in_place):
    with Cluster("synod", size=3) as cluster:
        a, b, c = roles(cluster)
        origin = Path(b.directory, "origin")
        if origin.exists() and not origin.read_bytes():
            pytest.skip("this file system has no birth times")
        assert c.stop() == 0
        take_copy(b, as_snapshot=False)
        write_until_remembered(a, b)
        a.kill()
        if is_in_place:
            b.kill()
            subprocess.run(["cp", "-a", b.directory + ".old/.", b.directory], check=True)
        else:
            roll_back(b)
        b.start()
        c.start()
        wait_for_line(b, "the data directory is a copy")
        wait_for_line(c, "waiting for a leader")
        assert is_refused(lambda: balance(b))
        a.start()
        expect_full_recovery(cluster)


def test_members_that_were_all_moved_by_copying_keep_their_votes():
    with Cluster("synod", size=3) as cluster:
        a, b, c = roles(cluster)
        put(a, "balance", "new")
        for member in cluster.members:
            member.kill()
        for member in cluster.members:
            take_copy(member, as_snapshot=False)
            roll_back(member)
        copied = {member: Path(member.directory, "origin").read_bytes() for member in (b, c)}
        for member in cluster.members:
            member.start()
        expect_full_recovery(cluster)
        assert not any("gives up its vote" in server_log(member) for member in cluster.members)

        # Once the copies are confirmed, two of them are a quorum again.
        for member, before in copied.items():
            origin = Path(member.directory, "origin")
            until(30, lambda o=origin, old=before: not old or o.read_bytes() not in (old, b""), "a copy stays unconfirmed")
        for member in cluster.members:
            assert member.stop() == 0
        b.start()
        c.start()
        cluster.wait_ready(members=[b, c])


def test_a_fork_stops_every_member_until_a_new_cluster_is_forced():
    with Cluster("synod", size=3, flags=["--corrupt-check-time=1s"]) as cluster:
        a, b, c = roles(cluster)
        assert c.stop() == 0
        take_copy(b, as_snapshot=True)
        write_until_remembered(a, a)
        assert a.stop() == 0
        roll_back(b)
        b.start()
        c.start()
        # No member that runs can know better.
        for number in range(20):
            put(b, "other", str(number))
        a.start()

        for _ in "before", "after a restart":
            for member in cluster.members:
                until(30, lambda member=member: has_corrupt_alarm(member), f"{member.name} has no alarm")
                assert is_refused(lambda member=member: balance(member))
                assert is_refused(lambda member=member: member.gateway.put("late", "value", timeout=2))
                disarm = {"action": "DEACTIVATE", "alarm": "CORRUPT"}
                assert is_refused(lambda m=member, d=disarm: m.gateway.call("/v3/maintenance/alarm", d, timeout=2))
                assert member.gateway.get("/readyz")[0] == 503
            for member in cluster.members:
                member.stop()
            for member in cluster.members:
                member.start()

        for member in cluster.members:
            member.kill()
        a.flags = ["--force-new-cluster"]
        a.start()
        cluster.wait_ready(members=[a])
        assert balance(a) == "new"
        assert not has_corrupt_alarm(a)
        put(a, "balance", "newer")


@pytest.mark.parametrize("writes", [1, 5])
def test_last_writes_that_vanish_from_one_wal_are_not_lost(writes):
    with Cluster("synod", size=3) as cluster:
        a, b, c = roles(cluster)
        c.kill()
        put(a, "marker", "the last write that stays")
        for _ in range(writes):
            put(a, "balance", "new")
        a.kill()
        b.kill()
        with max(Path(b.directory, "log").glob("0*.wal")).open("r+b") as segment:
            wal = segment.read(4 << 20)
            # Each frame has its length first, and is padded to a multiple of 8 bytes behind a header of 32.
            end = 4096
            while end <= wal.rindex(b"the last write that stays"):
                end += (32 + int.from_bytes(wal[end : end + 4], "little") + 7) // 8 * 8
            segment.seek(end)
            segment.write(bytes(8192))
        b.start()
        c.start()
        wait_for_line(b, "Repairing the WAL")
        assert is_refused(lambda: balance(c))
        a.start()
        expect_full_recovery(cluster)

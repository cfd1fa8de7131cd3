"""Members with a damaged WAL repair it from their peers, and a single server says what is damaged."""

import shutil
from pathlib import Path

import pytest
from harness.gateway import decode, successor
from harness.servers import Cluster, Member, log, until

PREFIX = "key/"
VALUES = [f"acknowledged-value-{number}" for number in range(6)]


def put_values(member):
    for number, value in enumerate(VALUES):
        member.gateway.put(f"{PREFIX}{number}", value, timeout=10)


def values(member):
    answer = member.gateway.range(PREFIX, successor(PREFIX), timeout=2)
    return [decode(pair["value"]).decode() for pair in answer.get("kvs", [])]


def flip(member, text):
    """Flips one bit of the last occurrence of the text in the member's latest WAL segment."""
    segment = max(Path(member.directory, "log").glob("0*.wal"))
    with segment.open("r+b") as file:
        file.seek(file.read().rindex(text.encode()))
        file.write(bytes([text.encode()[0] ^ 1]))


def wait_for_repair(member):
    def is_repaired():
        metrics = member.gateway.get("/metrics")[1].splitlines()
        return "synod_wal_repairs_total 1" in metrics and "synod_wal_repair_pending 0" in metrics

    until(30, is_repaired, f"{member.name} does not finish its repair")


def test_damaged_members_repair_each_other_and_vote_again():
    with Cluster("synod", size=3) as cluster:
        leader, follower, absent = cluster.roles()
        absent.kill()
        put_values(leader)
        follower.kill()
        leader.kill()
        flip(leader, VALUES[2])
        flip(follower, VALUES[-1])
        cluster.start()
        assert values(absent) == VALUES
        wait_for_repair(leader)
        wait_for_repair(follower)
        assert "the WAL is damaged in" in log(leader)

        # The two repaired members are a quorum, and a damaged segment header costs no vote.
        absent.kill()
        assert follower.stop() == 0
        assert leader.stop() == 0
        flip(follower, "SYNODLOG")
        leader.start()
        follower.start()
        cluster.wait_ready(members=[leader, follower])
        assert values(follower) == VALUES
        assert "the segment header cannot be read" in log(follower)
        assert log(leader).count("Repairing the WAL") == 1


def test_a_single_server_names_the_damage_and_changes_nothing():
    with Cluster("synod") as cluster:
        (server,) = cluster.members
        put_values(server)
        assert server.stop() == 0
        flip(server, VALUES[-1])
        segments = {path: path.read_bytes() for path in Path(server.directory, "log").glob("0*.wal")}
        server.start()
        assert server.process.wait(30) == 1
        assert "the WAL is damaged in" in server.log_tail(1)
        assert "docs/operations/damage.md" in server.log_tail(1)
        assert {path: path.read_bytes() for path in segments} == segments


def grow_with_damage_before_the_joins(cluster, tmp_path):
    """Lets two servers join the first, and leaves that one as if it had crashed before its store had the joins."""
    (first,) = cluster.members
    assert first.stop() == 0
    (store,) = Path(first.directory).glob("store-*")
    shutil.copytree(store, tmp_path / "store")
    cluster.start(first)
    put_values(first)
    for index in 1, 2:
        cluster.members.append(Member(cluster, index))
        cluster.members[-1].told = [f"--join=127.0.0.1:{first.peer_port}"]
        cluster.members[-1].start()
    until(30, lambda: "\nsynod_healthy_voters 3\n" in first.gateway.get("/metrics")[1], "the others do not join")
    cluster.wait_ready()
    first.kill()
    shutil.rmtree(store)
    shutil.copytree(tmp_path / "store", store)
    flip(first, VALUES[2])
    return first


def test_a_first_server_exits_if_the_damage_hides_its_peers_and_rejoins_empty(tmp_path):
    with Cluster("synod") as cluster:
        first = grow_with_damage_before_the_joins(cluster, tmp_path)
        first.start()
        assert first.process.wait(30) == 1
        assert "its readable data lists no other voter" in first.log_tail(1)
        shutil.rmtree(first.directory)
        first.told = [f"--join=127.0.0.1:{cluster.members[1].peer_port}"]
        cluster.start(first)
        assert values(first) == VALUES


def test_a_forced_new_cluster_does_not_repeat_the_joins_after_the_damage(tmp_path):
    with Cluster("synod") as cluster:
        first = grow_with_damage_before_the_joins(cluster, tmp_path)
        for member in cluster.members[1:]:
            member.kill()
        for flags in ["--force-new-cluster"], []:
            first.flags = flags
            first.start()
            cluster.wait_ready(timeout=30, members=[first])
            first.gateway.put("other", "value", timeout=10)
            assert values(first) == VALUES[:2] + VALUES[3:]
            first.kill()


def test_a_single_server_refuses_to_start_without_a_last_write_that_was_fsynced():
    with Cluster("synod") as cluster:
        (server,) = cluster.members
        put_values(server)
        server.kill()
        flip(server, VALUES[-1])
        for _ in range(2):
            server.start()
            assert server.process.wait(60) == 1
        assert "its readable data lists no other voter" in log(server)


def test_a_single_server_discards_a_last_write_that_may_be_torn():
    with Cluster("synod") as cluster:
        (server,) = cluster.members
        put_values(server)
        server.kill()
        flip(server, VALUES[-1])
        # After a power failure, the record of the WAL's end can be empty.
        Path(server.directory, "log", "end").write_bytes(b"")
        cluster.start(server)
        assert values(server) == VALUES[:-1]
        assert "is discarded, because nothing shows that it was fsynced" in log(server)


@pytest.mark.parametrize("size", [1, 3])
def test_a_forced_new_cluster_keeps_the_readable_records(size):
    with Cluster("synod", size=size) as cluster:
        survivor = cluster.leader()
        put_values(survivor)
        cluster.kill()
        flip(survivor, VALUES[2])
        for flags in ["--force-new-cluster"], []:
            survivor.flags = flags
            survivor.start()
            cluster.wait_ready(members=[survivor])
            # The store may have been flushed after the damaged record was applied.
            assert values(survivor) in (VALUES[:2] + VALUES[3:], VALUES)
            survivor.gateway.put("other", "value", timeout=10)
            survivor.kill()
        assert "lacks the writes in its unreadable records" in log(survivor)

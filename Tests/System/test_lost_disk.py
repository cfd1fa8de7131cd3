"""Members that lose their disk, or their log, or come back with what belongs to another cluster of the same name.

Nothing that a majority has acknowledged is lost as long as no more than a minority lost its disk: a member that
comes back empty follows, and with --auto-restore-votes=false it stays without a vote.
What is missing beside an identity keeps a member from starting, and the
last line of its log says what is missing. A cluster forms once all its first members are there, and two clusters
that were formed apart do not mix, whatever their flags.
"""

import os
import shutil
import sys
import time

from harness.gateway import GatewayError, successor
from harness.servers import Cluster, until

PREFIX = "acknowledged/"


def keys(member, serializable=False):
    answer = member.gateway.range(PREFIX, successor(PREFIX), timeout=2, keys_only=True, serializable=serializable)
    return len(answer.get("kvs", []))


def log(member):
    with open(member.log, errors="replace") as file:
        return file.read()


def last_line(member):
    return member.log_tail(1)


def acknowledged_by_two(cluster, count=20):
    """The leader, another and one that was away while the first two acknowledged puts; all of them are down."""
    leader = cluster.leader()
    other, away = [member for member in cluster.members if member is not leader]
    away.kill()
    for number in range(count):
        leader.gateway.put(f"{PREFIX}{number}", "value", timeout=10)
    leader.kill()
    other.kill()
    return leader, other, away


def test_a_member_that_lost_its_disk_has_no_vote_and_nothing_acknowledged_is_lost():
    with Cluster("synod", 3, flags=["--auto-restore-votes=false"]) as cluster:
        leader, wiped, away = acknowledged_by_two(cluster)
        shutil.rmtree(wiped.directory)
        away.start()
        wiped.start()
        until(20, lambda: "has no vote" in log(wiped), f"{wiped.name} does not say that it lost its vote")
        # Long enough for many elections, had the two a quorum.
        end = time.monotonic() + 4
        while time.monotonic() < end:
            try:
                found = keys(away)
            except (OSError, GatewayError):
                continue
            raise AssertionError(f"{away.name} and an empty {wiped.name} answer, with {found} of 20 keys")
        leader.start()
        until(20, lambda: keys(leader) == 20 and keys(away) == 20, "the acknowledged puts are not there again")
        until(20, lambda: keys(wiped, serializable=True) == 20, f"{wiped.name} does not follow")
        leader.gateway.put(f"{PREFIX}more", "value", timeout=10)
        until(10, lambda: keys(wiped, serializable=True) == 21, f"{wiped.name} does not go on following")
        hashes = {
            member.gateway.call("/v3/maintenance/hash", {"revision": 0}).get("hash") for member in cluster.members
        }
        assert len(hashes) == 1, f"the members differ: {hashes}"
        until(70, lambda: any(f"{wiped.name} (" in log(m) and "no vote: it restarted" in log(m) for m in (leader, away)),
              "the leader does not say whose vote is lost")
        # The empty directory stays what it is, and after a restart it is still known for that.
        wiped.kill()
        said = log(wiped).count("has no vote")
        wiped.start()
        until(20, lambda: log(wiped).count("has no vote") > said, "the lost vote is forgotten after a restart")


def test_the_member_that_formed_the_cluster_does_not_form_it_again_and_gets_its_vote_back():
    """As above, where the one that lost its disk is the first of the members, which forms the cluster."""
    with Cluster("synod", 3) as cluster:
        first = min(cluster.members, key=lambda m: int(m.gateway.status()["header"]["member_id"]))
        for number in range(20):
            first.gateway.put(f"{PREFIX}{number}", "value", timeout=10)
        first.kill()
        shutil.rmtree(first.directory)
        first.start()
        until(20, lambda: "its vote is restored" in log(first), f"{first.name} does not get its vote back")
        until(20, lambda: keys(first, serializable=True) == 20, f"{first.name} does not follow")


def test_a_member_without_its_log_does_not_start_even_with_an_empty_wal_dir():
    with Cluster("synod", 3) as cluster:
        _, lost, _ = acknowledged_by_two(cluster)
        shutil.rmtree(os.path.join(lost.directory, "log"))
        lost.start()
        assert lost.process.wait(20) == 1, f"{lost.name} ended with {lost.process.returncode}"
        assert "the WAL of member" in last_line(lost) and "is missing" in last_line(lost), last_line(lost)
        cluster.flags.append("--wal-dir=" + os.path.join(cluster.directory, "elsewhere"))
        lost.start()
        assert lost.process.wait(20) == 1, f"{lost.name} ended with {lost.process.returncode}"
        assert "elsewhere" in last_line(lost) and "--wal-dir" in last_line(lost), last_line(lost)


def test_a_member_without_its_identity_does_not_start():
    with Cluster("synod", 1) as cluster:
        member = cluster.members[0]
        member.gateway.put(f"{PREFIX}1", "value")
        member.kill()
        identity = os.path.join(member.directory, "identity")
        os.rename(identity, identity + ".aside")
        member.start()
        assert member.process.wait(20) == 1, f"it ended with {member.process.returncode}"
        assert '"identity" is missing from' in last_line(member), last_line(member)
        os.rename(identity + ".aside", identity)
        member.start()
        until(20, lambda: keys(member) == 1, "the identity is back, and the member does not start")


def test_a_store_is_rebuilt_from_a_complete_log_even_when_nothing_names_the_active_store():
    with Cluster("synod", 1) as cluster:
        member = cluster.members[0]
        store = os.path.join(member.directory, "store-1")
        member.gateway.put(f"{PREFIX}0", "value")
        member.stop()
        shutil.rmtree(store)
        member.start()
        until(20, lambda: keys(member) == 1, "the log holds everything, and the store is not made from it")
        member.stop()
        os.unlink(os.path.join(member.directory, "current-store"))
        member.start()
        until(20, lambda: keys(member) == 1, "the store is not rebuilt when the file that names it is missing")
        assert "current-store is missing" in log(member), log(member)


def test_clusters_that_were_formed_apart_do_not_mix_and_both_say_so():
    with Cluster("synod", 3) as cluster:
        cluster.members[0].gateway.put(f"{PREFIX}first", "value")
        until(10, lambda: all(keys(m, serializable=True) == 1 for m in cluster.members), "somebody does not follow")
        for member in cluster.members:
            member.stop()
            os.rename(member.directory, member.directory + ".first")
        for member in cluster.members:
            member.start()
        cluster.wait_ready()
        one, two, three = cluster.members
        three.stop()
        shutil.rmtree(three.directory)
        os.rename(three.directory + ".first", three.directory)
        three.start()
        until(20, lambda: "bootstrapped separately" in log(three), "the member of the first cluster does not say so")
        until(20, lambda: any("bootstrapped separately" in log(m) for m in (one, two)), "the second cluster does not say so")
        assert keys(one) == 0, "the two clusters have mixed"
        until(20, lambda: "stepping aside" in log(three), "the member of the first cluster serves beside the second")
        # It cannot learn of its removal and keeps dialing, which must not stop the others.
        [stale] = [m["ID"] for m in one.gateway.call("/v3/cluster/member/list", {})["members"] if m["name"] == three.name]
        until(20, lambda: one.gateway.call("/v3/cluster/member/remove", {"ID": stale}), "the member cannot be removed")
        refusals = log(three).count("bootstrapped separately")
        three.stop()
        three.start()
        until(20, lambda: log(three).count("bootstrapped separately") > refusals, "the removed member is not refused")
        one.gateway.put(f"{PREFIX}second", "value")
        assert not any("belongs to a second cluster" in log(m) for m in (one, two)), "a removed member stops the cluster"
        for member in one, two:
            member.stop()
        until(30, lambda: keys(three, serializable=True) == 1, "the member of the first cluster has lost its data")


def test_a_cluster_forms_once_all_its_initial_members_are_there_in_any_order():
    cluster = Cluster("synod", 3)
    try:
        one, two, three = cluster.members
        one.start()
        two.start()
        waiting = lambda m: "waiting for" in log(m) and three.name in log(m)
        until(20, lambda: waiting(one) or waiting(two), "nobody says for whom the cluster waits")
        assert not cluster.leader(timeout=2), "two of three have formed the cluster"
        # What comes and goes meanwhile does not matter.
        two.kill()
        two.start()
        started = time.monotonic()
        three.start()
        cluster.wait_ready()
        print(f"ready {time.monotonic() - started:.1f} s after the last one was started")
    finally:
        cluster.__exit__(sys.exc_info()[0], None, None)

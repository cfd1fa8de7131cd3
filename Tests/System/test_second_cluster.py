"""A wiped server rejoins its cluster instead of bootstrapping a second one, and an accidental one stops.

Frozen members stand in for a network partition.
"""

import os
import shutil
import signal
import subprocess
from contextlib import contextmanager

import pytest
from harness import places
from harness.servers import Cluster, free_port, until
from test_joining import PATIENCE, Unstarted, has_key, log, new, put, start, wait_for_log, wait_for_voters, wipe
from test_store_repair import metric

BOOTSTRAPPED = "with this member as an initial member"
SECOND_CLUSTER = "this member belongs to a second cluster"
# A server then listens for 2 s, which members on an overloaded machine do not miss.
SLOW = "--election-timeout=2000"


@contextmanager
def grown(size=3, flags=()):
    """A cluster that began as its first member alone, and holds one key."""
    with Cluster("synod", 1, flags) as cluster:
        first = cluster.members[0]
        first.told = [f"--initial-cluster={first.name}={first.peer_url}"]
        for _ in range(size - 1):
            start(new(cluster), [first])
        wait_for_voters(cluster.members)
        put(first)
        yield cluster


@contextmanager
def hidden(*members):
    for member in members:
        member.signal(signal.SIGSTOP)
    yield
    for member in members:
        member.signal(signal.SIGCONT)


def put_other(member):
    until(PATIENCE, lambda: member.gateway.put("other", "value"), f"{member.name} takes no write")


def has_other(member):
    return bool(member.gateway.range("other").get("kvs"))


def assert_stops(member):
    assert member.process.wait(PATIENCE) == 1 and SECOND_CLUSTER in member.fatal_error()


def synod(*words):
    done = subprocess.run([places.synod(), *words], capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0, done.stderr


def test_a_wiped_first_member_rejoins_members_that_were_added_with_etcd_flags():
    with Cluster("synod", 1, [SLOW]) as cluster:
        first = cluster.members[0]
        first.told = [f"--initial-cluster={first.name}={first.peer_url}"]
        for _ in range(2):
            member = new(cluster)
            body = {"peerURLs": [member.peer_url]}
            until(PATIENCE, lambda body=body: first.gateway.call("/v3/cluster/member/add", body), "cannot add a member")
            member.flags = ["--initial-cluster-state=existing"]
            member.start()
            wait_for_voters(cluster.members)
        put(first)
        wipe(first)
        first.start()
        has_key(first)
        assert log(first).count(BOOTSTRAPPED) == 1


@pytest.mark.parametrize("personality", ["zookeeper", "consul"])
def test_a_wiped_first_member_rejoins_from_its_configuration_file(personality, tmp_path):
    data, port = tmp_path / "data", free_port()
    if personality == "zookeeper":
        (tmp_path / "zoo.cfg").write_text(
            f"dataDir={data}\nstandaloneEnabled=false\nreconfigEnabled=true\nadmin.enableServer=false\n"
            f"server.1=127.0.0.1:{port}:{free_port()};127.0.0.1:{free_port()}\n"
        )
        words = ["zookeeper", str(tmp_path / "zoo.cfg")]
    else:
        words = ["consul", "agent", "-server", "-bootstrap-expect=1", "-node=first", "-bind=127.0.0.1"]
        words += [f"-data-dir={data}", f"-server-port={port}", f"-http-port={free_port()}", "-dns-port=-1"]

    @contextmanager
    def first_member():
        shutil.rmtree(data, ignore_errors=True)
        data.mkdir()
        (data / "myid").write_text("1\n")
        with open(tmp_path / "log", "wb") as output:
            process = subprocess.Popen([places.synod(), *words], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            yield (tmp_path / "log").read_text
        finally:
            process.kill()
            process.wait()
            print((tmp_path / "log").read_text())

    with Unstarted("synod", 2, ["--initial-cluster-token=etcd-cluster"]) as cluster:
        with first_member():
            for member in cluster.members:
                start(member, [f"127.0.0.1:{port}"])
            wait_for_voters(cluster.members, 3)
        put(cluster.members[0])
        with first_member() as output:
            until(PATIENCE, lambda: "joining cluster" in output() or BOOTSTRAPPED in output(), "it does not start")
            assert BOOTSTRAPPED not in output()
            wait_for_voters(cluster.members, 3)


def test_wiped_initial_members_do_not_bootstrap_beside_a_member_that_joined_later():
    with Cluster("synod", 2, [SLOW]) as cluster:
        initial = list(cluster.members)
        for member in initial:
            member.told = ["--initial-cluster=" + ",".join(f"{one.name}={one.peer_url}" for one in initial)]
        start(new(cluster), initial)
        wait_for_voters(cluster.members)
        for member in initial:
            wipe(member)
        for member in initial:
            open(member.log, "w").close()
            member.start()

        def said(text):
            return any(text in log(member) for member in initial)

        until(PATIENCE, lambda: said("may have no quorum") or said(BOOTSTRAPPED), "the wiped members do not decide")
        assert not said(BOOTSTRAPPED)


def test_a_second_cluster_stops_for_good_and_keeps_its_writes(tmp_path):
    with grown() as cluster:
        first, *others = cluster.members
        with hidden(*others):
            wipe(first)
            first.start()
            put_other(first)
            # The older cluster does not know this member.
            joiner = new(cluster)
            first.gateway.call("/v3/cluster/member/add", {"peerURLs": [joiner.peer_url], "isLearner": True})
            wait_for_log(start(joiner, [first]), "ready to serve")
        assert_stops(first)
        assert_stops(joiner)
        with hidden(*others):
            first.start()
            assert_stops(first)
            assert f"synod backup FILE --stale --data-dir={first.directory}" in first.log_tail(1)
        synod("backup", str(tmp_path / "saved"), "--stale", f"--data-dir={first.directory}")
        synod("restore", str(tmp_path / "saved"), f"--data-dir={tmp_path / 'restored'}")
        with Unstarted("synod", 1) as saved:
            saved.members[0].directory = str(tmp_path / "restored")
            saved.members[0].start()
            until(PATIENCE, lambda: has_other(saved.members[0]), "the second cluster's write is lost")

        os.rename(first.directory, first.directory + ".second")
        first.start()
        for member in (first, *others):
            has_key(member)
        assert not has_other(first)


def assert_split(*members):
    for member in members:
        until(PATIENCE, lambda member=member: metric(member, "synod_split_servers"), f"{member.name} reports no split")
        put_other(member)


def test_a_second_cluster_with_a_voter_of_its_own_is_reported_on_both_sides():
    with grown() as cluster:
        first, *others = cluster.members
        with hidden(*others):
            wipe(first)
            first.start()
            put_other(first)
            wait_for_voters([first, start(new(cluster), [first])])
        assert_split(first, *others)


def test_the_older_cluster_keeps_serving_when_the_second_one_contacts_it():
    with Cluster("synod", 1) as cluster:
        first = cluster.members[0]
        first.told = [f"--initial-cluster={first.name}={first.peer_url}"]
        put(first)
        first.kill()
        os.rename(first.directory, first.directory + ".older")
        first.start()
        joiner = start(new(cluster), [first])
        wait_for_voters(cluster.members)
        wipe(first)
        os.rename(first.directory + ".older", first.directory)
        first.start()
        wait_for_log(joiner, "bootstrapped separately")
        put_other(first)
        has_key(first)
        assert SECOND_CLUSTER not in log(first)


def test_a_forced_or_restored_cluster_keeps_serving_beside_former_members(tmp_path):
    with grown(2) as cluster:
        first, former = cluster.members
        first.kill()
        first.flags = ["--force-new-cluster"]
        first.start()
        wait_for_log(former, "bootstrapped separately")
        put_other(first)
        synod("backup", str(tmp_path / "saved"), f"--data-dir={first.directory}")
        wipe(first)
        synod(
            "restore",
            str(tmp_path / "saved"),
            f"--data-dir={first.directory}",
            f"--name={first.name}",
            f"--initial-advertise-peer-urls={first.peer_url}",
            f"--initial-cluster-token={cluster.directory}",
            *first.told,
        )
        first.flags = []
        first.start()
        wait_for_log(former, "cluster ID mismatch")
        put(first)
        assert has_other(first) and former.running and SECOND_CLUSTER not in log(first)


def test_a_wiped_member_of_a_restored_cluster_rejoins_although_it_started_alone(tmp_path):
    with Cluster("synod", 3) as cluster:
        put(cluster.members[0])
        listed = "--initial-cluster=" + ",".join(f"{one.name}={one.peer_url}" for one in cluster.members)
        synod("backup", str(tmp_path / "saved"), f"--data-dir={cluster.members[0].directory}")
        for member in cluster.members:
            wipe(member)
            member.told = [listed]
            synod(
                "restore",
                str(tmp_path / "saved"),
                f"--data-dir={member.directory}",
                f"--name={member.name}",
                f"--initial-advertise-peer-urls={member.peer_url}",
                f"--initial-cluster-token={cluster.directory}",
                listed,
            )
        for member in cluster.members:
            member.start()
        wait_for_voters(cluster.members)
        wiped, *others = cluster.members
        for member in others:
            member.kill()
        wipe(wiped)
        open(wiped.log, "w").close()
        wiped.start()
        wait_for_log(wiped, "bootstrap needs all initial members")
        for member in others:
            member.start()
        wait_for_voters(cluster.members)
        has_key(wiped)
        assert "restarting to join it" in log(wiped)


def test_two_clusters_that_were_bootstrapped_from_one_list_report_the_split():
    with Unstarted("synod", 2, ["--bootstrap-expect=1"]) as cluster:
        listed, other = cluster.members
        put(start(listed, [listed]))
        start(other, [listed])
        wait_for_voters(cluster.members)
        until(
            PATIENCE,
            lambda: (
                not listed.running
                or subprocess.call([places.synod(), "leave", "--data-dir", listed.directory], timeout=PATIENCE) == 0
            ),
            "the listed member does not leave",
        )
        wait_for_voters([other])
        # The new server has another name and is not a member, so only the list connects it with the cluster.
        with hidden(other):
            wipe(listed)
            listed.name = "successor"
            listed.start()
            put_other(listed)
        assert_split(listed, other)
        has_key(other)

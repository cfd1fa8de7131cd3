"""What a starting server does, and what happens when two clusters meet (docs/operations/lifecycle.md)."""

import os
import shutil
import signal
import socket
from pathlib import Path

import pytest
from harness import places
from harness.admin import admin, refusal
from harness.servers import Cluster, free_port, until
from test_autopilot import eventually
from test_joining import (
    PATIENCE,
    Unstarted,
    has_key,
    log,
    make_leave,
    new,
    put,
    refused,
    start,
    wait_for_log,
    wait_for_voters,
    wipe,
)
from test_second_cluster import grown, hidden, put_other, synod
from test_store_repair import data_file, metric

REPLACED = "has been replaced by the one that synod admin recover made"
ASIDE = "stepping aside: this member serves no clients"


def documented_cases():
    section = Path(places.ROOT, "docs/operations/lifecycle.md").read_text(encoding="utf-8").split("\n## ")[1]
    return [line.split(" | ")[1] for line in section.splitlines() if line.startswith(("| Empty", "| Has data"))]


def restart(member):
    Path(member.log).write_text("")
    member.start()


def assert_serves_nothing(member):
    """A client must not have to wait for its timeout before it tries the next server."""
    with pytest.raises(ConnectionError):
        member.gateway.range("key", timeout=PATIENCE, serializable=True)
    assert member.running


def recover(survivor):
    eventually(lambda: admin(survivor, "recover", "--yes"), "the recovery fails")
    put(survivor)


def test_a_starting_server_does_what_the_manual_says():
    seen = []
    with Unstarted("synod", 3) as cluster:
        a, b, c = cluster.members

        seen.append("No cluster runs, and the flags do not allow one")
        wait_for_log(start(b, [a]), "no running cluster has answered")
        seen.append("No cluster runs, and the flags allow a bootstrap")
        wait_for_log(start(a, [a], "--bootstrap-expect=1"), "with this member as an initial member")
        seen.append("`--join` leads to a cluster without the server")
        wait_for_voters([a, b])
        put(a)

        seen.append("`--initial-cluster` leads to a cluster without the server")
        c.flags = ["--initial-cluster-state=existing"]
        c.start()
        wait_for_log(c, "is waiting to be added")
        eventually(lambda: admin(a, "member", "add", c.name, c.peer_url), "the member cannot be added")
        wait_for_voters([a, b, c])

        seen.append("A cluster has the server as a member")
        wipe(b)
        restart(b)
        wait_for_log(b, "its vote is restored")

        seen.append("The store is damaged")
        b.stop()
        data_file(b).write_bytes(b"\xff" * data_file(b).stat().st_size)
        restart(b)
        wait_for_log(b, "repaired the store")
        has_key(b)

        seen.append("The WAL or the file `identity` is missing")
        b.stop()
        os.rename(f"{b.directory}/log", f"{b.directory}.log-volume")
        restart(b)
        refused(b, "is missing")
        os.rename(f"{b.directory}.log-volume", f"{b.directory}/log")
        twin = new(cluster)
        twin.name = b.name
        shutil.copytree(b.directory, twin.directory)

        seen.append("No other cluster answers")
        restart(b)
        has_key(b)

        seen.append("Another process runs as this member")
        refused(start(twin, [a]), "another process is already running as this member")
        restart(twin)
        refused(twin, "an earlier start found it")

        seen.append("`--force-new-cluster` is set")
        twin.flags = ["--force-new-cluster"]
        restart(twin)
        put_other(twin)
        until(PATIENCE, lambda: metric(a, "synod_split_servers") == metric(twin, "synod_split_servers") == 1, "no split")
        put(a)
        twin.kill()

        seen.append("The member has left or was removed")
        make_leave(c)
        restart(c)
        refused(c, "has left its cluster")

        seen.append("Its cluster has been replaced")
        b.kill()
        shutil.copytree(b.directory, f"{b.directory}.forgotten")
        recover(a)
        restart(b)
        refused(b, REPLACED)
        assert "serving clients" not in log(b)
        a.kill()
        restart(b)
        refused(b, REPLACED)

        seen.append("Only another cluster has a quorum")
        shutil.rmtree(a.directory)
        restart(a)
        put(a)
        shutil.rmtree(b.directory)
        os.rename(f"{b.directory}.forgotten", b.directory)
        restart(b)
        wait_for_log(b, ASIDE)
        assert_serves_nothing(b)
        until(PATIENCE, lambda: metric(a, "synod_stale_servers") == 1, "the stale server is not reported")
        assert f'the server "{b.name}"' in log(a)
        put_other(a)
    assert sorted(seen) == sorted(documented_cases())


def test_a_serving_member_without_a_quorum_steps_aside_and_serves_again():
    with grown(2) as cluster:
        first, second = cluster.members
        # Without a quorum, the member could not learn later that the put is committed.
        has_key(second)
        with hidden(second):
            wipe(first)
            first.start()
            put_other(first)
        wait_for_log(second, ASIDE)
        assert_serves_nothing(second)
        put_other(first)
        first.kill()
        until(PATIENCE, lambda: second.gateway.range("key", serializable=True).get("kvs"), "the member stays aside")


def test_a_server_that_has_stepped_aside_fails_dns_queries_and_cannot_be_recovered():
    with grown(2) as cluster:
        first, stale = cluster.members
        stale.kill()
        wipe(first)
        first.start()
        put_other(first)
        # The other cluster has none of the stale server's members in the end.
        later = start(new(cluster), [first])
        wait_for_voters([first, later])
        make_leave(first)
        later.kill()
        start(later, [stale])
        put_other(later)

        port = free_port()
        stale.told = [*stale.told, f"--listen-consul-dns=127.0.0.1:{port}"]
        restart(stale)
        wait_for_log(stale, ASIDE)
        assert "is running in a separate cluster" in refusal(stale, "recover", "--yes")
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as resolver:
            resolver.settimeout(PATIENCE)
            resolver.sendto(b"\0\7\1\0\0\1\0\0\0\0\0\0\6consul\7service\6consul\0\0\1\0\1", ("127.0.0.1", port))
            response, server_failure = resolver.recv(512), 2
        assert response[:2] == b"\0\7" and response[3] & 15 == server_failure


def test_a_successor_stops_a_running_site_through_a_member_that_joined_later(tmp_path):
    with Cluster("synod", 3) as cluster:
        survivor, *lost = cluster.members
        put(survivor)
        for member in lost:
            member.signal(signal.SIGSTOP)
        recover(survivor)
        later = start(new(cluster), [survivor])
        wait_for_voters([survivor, later])
        make_leave(survivor)
        for member in lost:
            member.signal(signal.SIGCONT)
        for member in lost:
            refused(member, REPLACED)
            assert f"synod backup FILE --stale --data-dir={member.directory}" in member.fatal_error()
        synod("backup", str(tmp_path / "saved"), "--stale", f"--data-dir={lost[0].directory}")
        put(later)

        # The operator changes their mind.
        later.kill()
        for member in lost:
            os.unlink(f"{member.directory}/second-cluster")
            member.start()
        put(lost[0])


def test_a_copy_of_a_successor_stops_no_cluster():
    with Cluster("synod", 3) as cluster:
        survivor, *lost = cluster.members
        put(survivor)
        for member in lost:
            member.kill()
        recover(survivor)
        survivor.stop()
        survivor.flags = ["--force-new-cluster"]
        survivor.start()
        for member in lost:
            member.start()
        for member in cluster.members:
            until(PATIENCE, lambda member=member: metric(member, "synod_split_servers"), "the split is not reported")
            put(member)


def test_members_that_are_all_forced_report_the_split():
    with Cluster("synod", 2) as cluster:
        for member in cluster.members:
            member.kill()
        for member in cluster.members:
            member.flags = ["--force-new-cluster"]
            member.start()
        for member in cluster.members:
            until(PATIENCE, lambda member=member: metric(member, "synod_split_servers"), "the split is not reported")

"""Ensembles of ZooKeeper's clients that change, and members without a quorum, as kazoo and zkCli see them."""

import contextlib
import shutil
import threading
import time

import pytest
from harness import zookeeper as servers
from harness.ensembles import AUTHORITY, KIND, SUPER, ensemble, find_kazoo
from harness.servers import until, wipe
from zookeeper.tool import Tool


@pytest.fixture(scope="module")
def kind():
    find_kazoo()
    return KIND


def client(address, **options):
    from kazoo.client import KazooClient
    return KazooClient(hosts=address, timeout=10, **options)


def mode(member):
    answer = servers.four_letters(member.address, "srvr")
    return answer.split("Mode: ")[1].split("\n")[0] if "Mode: " in answer else None


def test_a_member_without_a_quorum_serves_read_only_clients(kind):
    """One of three that is left serves who only reads, and everybody again once another is back."""
    from kazoo.exceptions import NotReadOnlyCallError
    from kazoo.handlers.threading import KazooTimeoutError
    from kazoo.protocol.states import KeeperState
    # Apache's let a session go on at a server without a quorum only if it is none of the whole ensemble's.
    local = {"localSessionsEnabled": "true", "localSessionsUpgradingEnabled": "true"} if kind == "apache" else {}
    with ensemble(kind, 3, **{"readonlymode.enabled": "true"}, **local) as cluster:
        cluster.wait_ready()
        writer = client(cluster.members[0].address)
        writer.start()
        writer.create("/kept", b"1")
        writer.create("/mine", b"", ephemeral=True)
        reader = client(cluster.addresses, read_only=True, connection_retry={"max_tries": -1, "max_delay": 0.5})
        reader.start()
        assert reader.client_state == KeeperState.CONNECTED
        left = cluster.members[0]
        for member in cluster.members[1:]:
            member.kill()
        since = time.monotonic()
        until(20, lambda: reader.client_state == KeeperState.CONNECTED_RO, "the reader finds the one that is left")
        took = time.monotonic() - since
        assert reader.get("/kept")[0] == b"1" and reader.exists("/mine"), "it reads what was there"
        with pytest.raises(NotReadOnlyCallError):
            reader.create("/new", b"")
        assert servers.four_letters(left.address, "isro") == "ro", "isro"
        assert mode(left) == "read-only"
        stranger = client(left.address)
        with contextlib.closing(stranger), pytest.raises(KazooTimeoutError):
            stranger.start(timeout=3)
        cluster.members[1].start()
        until(40, lambda: reader.client_state == KeeperState.CONNECTED, "the reader can write again")
        reader.create("/new", b"")
        assert servers.four_letters(left.address, "isro") == "rw", "isro with a quorum"
        until(20, lambda: writer.client_state == KeeperState.CONNECTED, "who writes comes back")
        assert writer.exists("/new") and writer.exists("/mine"), "and has its session still"
        for one in (reader, writer):
            one.stop()
        print(f"reads {took:.1f} s after the kill")


def test_an_observer_serves_clients_and_does_not_count_toward_the_quorum(kind):
    """A member without a vote serves, is named, and is in nobody's way."""
    cluster = ensemble(kind, 4)
    observer = cluster.members[3]
    observer.is_observer = True
    with cluster:
        cluster.wait_ready()
        assert mode(observer) == "observer"
        one = client(observer.address)
        one.start()
        one.create("/by-an-observer", b"1")
        leader = cluster.leader()
        until(
            10, lambda: "zk_synced_observers\t1" in servers.four_letters(leader.address, "mntr").replace(".0", ""),
            "the leader counts it")
        assert ":observer" in one.get("/zookeeper/config")[0].decode(), "the configuration names it"
        # Two of three that vote are enough, whatever the fourth does.
        next(member for member in cluster.members if member not in (leader, observer)).kill()
        one.retry(one.set, "/by-an-observer", b"2")
        observer.kill()
        other = client(leader.address)
        other.start()
        other.set("/by-an-observer", b"3")
        observer.start()
        until(30, lambda: one.connected, "it is back")
        one.sync("/")
        assert one.get("/by-an-observer")[0] == b"3", "it has caught up"
        for each in (one, other):
            each.stop()


def test_a_fourth_member_joins_and_leaves_by_reconfig(kind):
    """A fourth process comes to three that run, by kazoo, and leaves them, by zkCli."""
    from kazoo.exceptions import BadArgumentsError, BadVersionError, NoAuthError
    cluster = ensemble(kind, 4, reconfigEnabled="true")
    new, first = cluster.members[3], cluster.members[:3]
    with contextlib.ExitStack() as stack:
        stack.push(cluster)
        for member in first:
            member.listed = first
            member.start()
        cluster.wait_ready(members=first)
        new.start()
        if kind != "apache":
            until(10, lambda: "is waiting to be added" in new.log_tail(), "it says what it waits for")
            assert new.stop() == 0, "it can be stopped meanwhile"
            new.start()
        one, stranger = client(first[0].address, **AUTHORITY), client(first[1].address)
        one.start()
        stranger.start()
        stranger.create("/kept", b"1")

        def refused(error, who, **change):
            with pytest.raises(error):
                who.reconfig(**{"joining": None, "leaving": None, "new_members": None, **change})

        refused(NoAuthError, stranger, joining=new.line)
        refused(BadArgumentsError, stranger, joining="some thing")
        refused(BadArgumentsError, one, leaving="1,2")
        before = one.get("/zookeeper/config")[0].decode()
        version = int(before.rpartition("=")[2], 16)
        refused(BadVersionError, one, joining=new.line, from_config=version + 1)
        changed = threading.Event()
        stranger.get("/zookeeper/config", watch=lambda event: changed.set())

        since = time.monotonic()
        data, stat = one.reconfig(joining=new.line, leaving=None, new_members=None, from_config=version)
        took = time.monotonic() - since
        assert new.line in data.decode(), data
        assert int(data.decode().rpartition("=")[2], 16) > version and stat.version == -1, f"{data} {stat}"
        assert changed.wait(5), "who watches the configuration hears of it"
        assert (found := stranger.get("/zookeeper/config")[0]) == data, f"all have the same: {found} and {data}"
        cluster.wait_ready(members=[new])
        until(10, lambda: mode(new) == "follower", "it votes")
        joined = client(new.address)
        joined.start()
        assert joined.get("/kept")[0] == b"1", "it has what was there"
        joined.create("/by-the-new-one", b"")
        # A quorum of four is three.
        first[2].kill()
        one.retry(one.set, "/kept", b"2")
        joined.stop()
        if kind == "apache":
            # It believes its file.
            first[2].listed = cluster.members
        first[2].start()
        cluster.wait_ready(members=first)

        tool = Tool(
            ["java", "-cp", servers.class_path("zookeeper", "slf4j-nop"), "org.apache.zookeeper.ZooKeeperMain", "-server",
             first[0].address], "", r"$|WATCHER::|\t")
        tool.wait_for("state:SyncConnected")
        try:
            assert "server.4" in " ".join(tool.say("config")), "zkCli shows the configuration"
            tool.say(f"addauth digest {SUPER}")
            said = " ".join(tool.say("reconfig -remove 4"))
            # Where the leader of Apache's is removed, all lose their connections.
            is_lost = kind == "apache" and "ConnectionLoss" in said
            assert is_lost or "Committed new configuration" in said and "server.4" not in said, said
        finally:
            tool.close()
        if kind != "apache":
            # Apache's goes on, and looks for an ensemble that does not want it.
            until(20, lambda: not new.running, "who was removed stops")
            assert new.process.returncode == 1 and "removed from the cluster" in new.log_tail(), new.log_tail()
        # Under its address another may come, and a list of all that stay leaves it out again.
        if new.running:
            new.kill()
        shutil.rmtree(new.directory)
        new.start()
        cluster.wait_ready(members=first)
        one.reconfig(joining=new.line, leaving=None, new_members=None)
        cluster.wait_ready(members=[new])
        data, _ = one.reconfig(joining=None, leaving=None, new_members=",".join(member.line for member in first))
        assert all(member.line in data.decode() for member in first) and "server.4" not in data.decode(), data
        one.retry(one.set, "/kept", b"3")
        for each in (one, stranger):
            each.stop()
        print(f"took {took:.1f} s to join")


def test_a_member_that_lost_its_disk_is_replaced(kind):
    """A server that lost its disk gets its vote back, and can also be added again under its old number."""
    with ensemble(kind, 3, reconfigEnabled="true") as cluster:
        cluster.wait_ready()
        first, lost, other = cluster.members
        one = client(first.address, **AUTHORITY)
        one.start()
        one.create("/kept", b"1")
        wipe(lost)
        lost.start()
        cluster.wait_ready(members=[first])
        if kind != "apache":
            until(20, lambda: "its vote is restored" in lost.log_tail(), "it says that it has its vote again")
        one.retry(one.reconfig, joining=None, leaving="2", new_members=None)
        if kind != "apache":
            until(20, lambda: not lost.running, "it stops")
        else:
            lost.kill()
        shutil.rmtree(lost.directory)
        lost.start()
        cluster.wait_ready(members=[first, other])
        one.retry(one.reconfig, joining=lost.line, leaving=None, new_members=None)
        cluster.wait_ready(members=[lost])
        # Its vote is needed now.
        other.kill()
        one.retry(one.set, "/kept", b"2")
        one.stop()


def test_removed_members_stop_and_the_others_go_on(kind):
    """Two of five are removed at once by two clients, then the leader: all three stop, and those who stay go on at once."""
    if kind == "apache":
        pytest.skip("Apache's servers do not stop when they are removed")
    with ensemble(kind, 5, reconfigEnabled="true") as cluster:
        cluster.wait_ready()
        leader, first, second, *leavers = cluster.roles()
        clients = [client(member.address, **AUTHORITY) for member in (first, second)]
        for one in clients:
            one.start()
        asked = [
            one.reconfig_async(joining=None, leaving=str(member.index + 1), new_members=None, from_config=-1)
            for one, member in zip(clients, leavers)]
        for answer in asked:
            answer.get(timeout=10)
        one = clients[0]
        one.create("/kept", b"1")
        until(20, lambda: not any(member.running for member in leavers), "both stop")
        since = time.monotonic()
        one.reconfig(joining=None, leaving=str(leader.index + 1), new_members=None)
        # What is asked for just when the leader leaves may end with its connection, and is asked for again.
        one.retry(one.set, "/kept", b"2")
        took = time.monotonic() - since
        until(20, lambda: not leader.running, "the leader stops")
        assert one.get("/zookeeper/config")[0].count(b"server.") == 2, one.get("/zookeeper/config")
        for one in clients:
            one.stop()
        print(f"a write {took:.1f} s after the leader was told to leave")

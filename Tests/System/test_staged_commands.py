"""Large deletions and restores run in the background, beside the writes of all APIs, and have their usual effect."""


import pytest
from harness.admin import admin
from harness.consul import Client
from harness.four_apis import Writers, client, pieces
from harness.gateway import encode, successor
from harness.migration import migrate
from harness.secured import Mix, Secured, request
from harness.servers import Cluster, metric, until
from harness.session import Connection
from test_standby import Standby, addresses

VALUES = {f"key{number:04}": str(number) for number in range(6_000)}


def staged(member):
    return metric(member, "synod_staged_commands_total")


def rounds_until_staged(member, commands):
    """A command runs in place if another write takes its revision at the last moment, so a round may have to be repeated."""
    for _ in range(8):
        before = staged(member)
        yield
        if staged(member) == before + commands:
            return
    pytest.fail("the commands were never staged")


def revision(member):
    return int(member.gateway.range("none")["header"]["revision"])


def test_with_one_api_a_deletion_takes_the_next_revision_and_returns_its_keys():
    with Cluster("synod", 1, ["--apis=etcd"]) as cluster:
        member = cluster.members[0]
        member.ports = {"etcd": member.client_port}
        etcd = client("etcd", member)
        etcd.create("small", dict(list(VALUES.items())[:4_000]))
        etcd.delete_tree("small")
        assert staged(member) == 0
        etcd.create("tree", VALUES)
        before = revision(member)
        span = {"key": encode("/tree/"), "range_end": encode(successor("/tree/"))}
        response = etcd.gateway.call("/v3/kv/deleterange", {**span, "prev_kv": True})
        assert (int(response["header"]["revision"]), len(response["prev_kvs"])) == (before + 1, len(VALUES))
        assert staged(member) == 1
        until(20, lambda: "etcd_debugging_mvcc_keys_total 0\n" in member.gateway.get("/metrics")[1], "the keys still count")


@pytest.mark.parametrize("api", ["etcd", "consul"])
def test_a_deletion_beside_other_writes_survives_a_crash_and_can_be_undone(api):
    with Secured(Mix(), size=3) as cluster:
        leader, follower, *_ = cluster.roles()
        tree = client(api, follower)
        with Writers(leader) as writers:
            for _ in rounds_until_staged(follower, 1):
                tree.create("tree", VALUES)
                before = revision(leader)
                tree.delete_tree("tree")
        assert not writers.errors
        leader.kill()
        cluster.start(leader)
        assert all(client(api, member).read("tree") == {} for member in cluster.members)
        admin(follower, "undo", f"--api={api}", f"--prefix={tree.root}tree/", f"--to={before}", "--yes")
        assert tree.read("tree") == VALUES


def test_a_deletion_is_staged_while_a_member_is_down():
    with Secured(Mix(), size=3) as cluster:
        leader, absent, *_ = cluster.roles()
        tree = client("consul", leader)
        tree.create("tree", VALUES)
        absent.kill()
        for _ in rounds_until_staged(leader, 1):
            tree.create("tree", VALUES)
            tree.delete_tree("tree")
        cluster.start(absent)
        assert client("consul", absent).read("tree") == {}


def test_the_expiry_of_a_lease_with_many_keys_is_staged():
    with Cluster("synod", 1, ["--apis=etcd"]) as cluster:
        member = cluster.members[0]
        call, names = member.gateway.call, list(VALUES)
        lease = call("/v3/lease/grant", {"TTL": 10})["ID"]
        for first in range(0, len(names), 128):
            puts = [{"request_put": {"key": encode(name), "lease": lease}} for name in names[first:first + 128]]
            call("/v3/kv/txn", {"success": puts})
            call("/v3/lease/keepalive", {"ID": lease})
        until(60, lambda: staged(member) == 1, "the expiry was not staged")
        assert "kvs" not in member.gateway.range("key", successor("key"))
        assert "leases" not in call("/v3/lease/leases", {})


@pytest.mark.parametrize("expires", [False, True])
def test_the_end_of_a_session_with_many_znodes_is_staged_and_fires_watches(expires):
    with Secured(Mix(), size=3) as cluster:
        leader, follower, *_ = cluster.roles()
        for _ in rounds_until_staged(leader, 1):
            owner = client("zookeeper", leader)
            owner.create("tree", VALUES, ephemeral=True)
            watcher = Connection(f"127.0.0.1:{follower.ports['zookeeper']}")
            watcher.handshake(timeout=40_000)
            for name, values in ("sync", ("/",)), ("exists", ("/tree/key5999", True)):
                assert watcher.ask(name, *values).error == 0
            (owner.session.connection if expires else owner.session).close()
            assert watcher.receive(30).body.endswith(b"/tree/key5999")
            assert all(client("zookeeper", member).names("tree") == [] for member in cluster.members)


def test_the_destruction_of_a_consul_session_with_many_locks_is_staged_and_keeps_the_lock_delay():
    with Secured(Mix()) as cluster:
        member = cluster.members[0]
        consul = Client(member.ports["consul"])
        until(20, lambda: consul.get("catalog/nodes"), "the server has not registered its node")
        holder, successor_id = (consul.put("session/create", {"Behavior": "delete", "LockDelay": "60s"})["ID"] for _ in range(2))
        for names in pieces(list(VALUES), 64):
            consul.put("txn", [{"KV": {"Verb": "lock", "Key": f"tree/{name}", "Session": holder}} for name in names])
        consul.put(f"session/destroy/{holder}")
        until(20, lambda: staged(member) == 1, "the destruction was not staged")
        assert client("consul", member).read("tree") == {}
        assert consul.put(f"kv/tree/key5999?acquire={successor_id}") is False


def test_a_ttl_check_stays_passing_while_writes_to_the_catalog_wait():
    with Secured(Mix(), size=3, flags=["--election-timeout=5000"]) as cluster:
        leader = cluster.leader()
        agent = Client(next(member for member in cluster.members if member is not leader).ports["consul"])
        # The first Consul request needs a quorum, because it creates the catalog's initial state.
        agent.put("agent/service/register", {"Name": "first"})
        with leader.suspended():
            agent.put("agent/check/register", {"Name": "app", "TTL": "4s", "Status": "passing"})
            assert agent.get("agent/checks")["app"]["Status"] == "passing"
            for note in range(3):
                agent.put(f"agent/check/pass/app?note={note}")
                assert agent.get("agent/checks")["app"]["Status"] == "passing"


def test_a_standby_follows_a_deletion_and_a_restore():
    with Secured(Mix()) as primary:
        member = primary.members[0]
        consul, port = client("consul", member), member.ports["consul"]
        consul.create("tree", VALUES)
        snapshot = request(port, "GET", "/v1/snapshot")[1]
        with Standby(addresses(primary)) as standby:
            with Writers(member, pause=0.001) as writers:
                for _ in rounds_until_staged(member, 2):
                    consul.delete_tree("tree")
                    assert request(port, "PUT", "/v1/snapshot", snapshot)[0] == 200
            assert not writers.errors
            assert consul.read("tree") == VALUES
            assert "no differences in the data of all APIs" in migrate(standby.members[0], "verify")

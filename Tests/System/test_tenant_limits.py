"""Quotas by prefix, rate limits, and the way out of a full store for ZooKeeper's clients."""

import os

import pytest
from harness.admin import admin, findings
from harness.cells import Refused, post
from harness.commands import synod
from harness.consul import Agents
from harness.four_apis import APIS, client
from harness.gateway import GatewayError
from harness.secured import CONSUL_TOKEN, Mix, Secured
from harness.servers import Cluster, free_port, metric, until
from harness.session import ANYONE, Session
from harness.zookeeper import four_letters

ROOTS = {"etcd": "/", "zookeeper": "/", "consul": "", "chubby": "/ls/local/"}
THROTTLED = -127
NO_SPACE = {"etcd": "database space exceeded", "zookeeper": "QUOTAEXCEEDED", "consul": "no space", "chubby": "quota"}


@pytest.mark.parametrize("api", APIS)
def test_a_full_prefix_refuses_only_its_own_writes_until_its_data_is_deleted(api):
    label = f"{api}:{ROOTS[api]}team/"
    with Secured(Mix(), flags=[f"--prefix-quota-bytes={label}=50000"]) as server:
        member = server.members[0]
        user, value = client(api, member), "x" * 9000
        for number in range(5):
            user.create("team", {f"k{number}": value})
        with pytest.raises((AssertionError, GatewayError, Refused), match=NO_SPACE[api]):
            user.create("team", {"k5": value})
        user.create("teammate", {f"k{number}": value for number in range(7)})
        assert ("warning", "prefix-quota") in findings(member)
        usage = metric(member, f'synod_prefix_usage_bytes{{prefix="{label}"}}')
        assert 45_000 < usage < 47_000

        member.kill()
        member.start()
        until(30, lambda: member.gateway.get("/metrics"), "the server does not respond")
        assert "measuring the store" in member.log_tail(1000)
        assert metric(member, f'synod_prefix_usage_bytes{{prefix="{label}"}}') == usage
        if api == "chubby":
            # A new master holds writes until the sessions of the old one have expired.
            return
        server.wait_ready()
        user = client(api, member)
        user.delete_tree("team")
        if api == "etcd":
            member.gateway.put("other", "")
            admin(member, "compact", "--yes")
        user.create("team", {"k5": value})


def test_each_api_refuses_a_fast_client_with_its_own_error_and_still_renews_its_sessions_and_releases_its_locks():
    def refusals(attempt):
        return [each for each in (attempt() for _ in range(100)) if each]

    def failure(action, kind):
        try:
            action()
        except kind as error:
            return error
        return None

    with Secured(Mix(), flags=["--client-rate-limits=address:127.0.0.0/8=10"]) as server:
        member = server.members[0]
        etcd, tree, consul, cell = (client(api, member) for api in APIS)
        lease = etcd.gateway.call("/v3/lease/grant", {"TTL": 60})["ID"]
        session = consul.client.put("session/create", {"TTL": "60s"})["ID"]

        assert {(each.code, each.message) for each in refusals(lambda: failure(lambda: etcd.read("a"), GatewayError))} == {
            (8, "etcdserver: too many requests")
        }
        assert THROTTLED in tree.each("exists", [("/", False)] * 100)
        assert set(refusals(lambda: consul.client.ask("GET", "kv/a")[0] == 429)) == {True}
        assert {each.status for each in refusals(lambda: failure(lambda: cell.open("acl"), Refused))} == {429}

        for number in range(30):
            tree.each("exists", [("/", False)] * 20)
            assert etcd.gateway.call("/v3/lease/keepalive", {"ID": lease})["result"]["TTL"] == "60"
            tree.session.ask("ping")
            etcd.gateway.delete(f"lock/{int(lease):016x}")
            assert tree.each("delete", [("/lock-0000000001", -1)]) == ["NONODE"]
            consul.client.put(f"session/renew/{session}")
            post(cell.session.address, "KeepAlive", {"caller": cell.session.caller, "number": number + 1})
        assert all(metric(member, f'synod_rate_limited_requests_total{{api="{api}"}}') > 0 for api in APIS)
        until(10, lambda: etcd.read("a") == {}, "the client stays refused")


def test_a_limit_for_one_principal_leaves_the_others_alone():
    with Secured(Mix(consul="allow"), flags=["--client-rate-limits=principal:digest:ann=5, principal:*=0"]) as server:
        ann, bob = (client("zookeeper", server.members[0]) for _ in range(2))
        ann.session.ask("auth", 0, "digest", b"ann:a")
        bob.session.ask("auth", 0, "digest", b"bob:b")
        assert not all(isinstance(each, dict) for each in ann.each("exists", [("/", False)] * 100))
        assert all(isinstance(each, dict) for each in bob.each("exists", [("/", False)] * 100))
        client("consul", server.members[0], CONSUL_TOKEN).create("a", {"b": "c"})


def test_a_full_zookeeper_cluster_takes_new_sessions_and_clears_its_alarm_by_itself():
    cluster = Cluster(
        "synod",
        3,
        [
            "--quota-backend-bytes=20000000",
            "--zookeeper-4lw-whitelist=*",
            "--listen-consul=",
            "--listen-consul-dns=",
            "--listen-chubby=",
            "--auto-disarm-nospace",
        ],
    )
    for member in cluster.members:
        member.ports = {"zookeeper": free_port()}
        member.flags = [f"--listen-zookeeper=127.0.0.1:{member.ports['zookeeper']}"]
    with cluster:
        first, second, _ = cluster.members
        address, filler = f"127.0.0.1:{second.ports['zookeeper']}", client("zookeeper", first)
        filler.session.create("/big")

        def is_full():
            filler.each("create", [("/big/", os.urandom(400_000), ANYONE, 2)])
            return four_letters(address, "isro") == "ro"

        until(60, is_full, "isro does not report the full store")
        operator = client("zookeeper", second)
        assert operator.each("create", [("/more", b"", ANYONE, 0)]) == ["QUOTAEXCEEDED"]
        operator.delete_tree("big")
        until(60, lambda: four_letters(address, "isro") == "rw", "the alarm stays")
        with Session(address) as tree:
            tree.create("/more")


@pytest.mark.parametrize(
    ("flag", "message"),
    [
        ("--prefix-quota-bytes=/a=1", "expected API:PREFIX=BYTES"),
        ("--prefix-quota-bytes=etcd:/a=1X", "with a size"),
        ("--prefix-quota-bytes=redis:/a=1", "the API must be"),
        ("--prefix-quota-bytes=consul:/a=1", "does not start with a slash"),
        ("--prefix-quota-bytes=chubby:/a=1", "starts with /ls/local/"),
        ("--prefix-quota-bytes=etcd:a=1,etcd:a=2", "listed twice"),
        ("--client-rate-limits=address:example.org=5", "expected an IP address"),
        ("--client-rate-limits=user:ann=5", "expected address:CIDR or principal:NAME"),
        ("--prefix-quota-bytes=etcd:/a/*=1", "leave out the *"),
        ("--client-rate-limits=principal:*bob=5", "only stand at the end"),
        ("--client-rate-limits=principal:*=5,principal:root=0", "an earlier item matches first"),
        ("--history-max-bytes=2000000000", "at most half"),
        ("--archive-interval=1s", "no effect without --backup-to"),
        ("--audit-log=missing/audit", "cannot open the audit log"),
    ],
)
def test_a_limit_that_cannot_take_effect_stops_the_start(flag, message, tmp_path):
    done = synod("serve", flag, cwd=tmp_path, env={})
    assert done.returncode == 1 and message in done.stderr


def test_a_client_beyond_its_rate_limit_can_release_a_consul_semaphore():
    with Agents(1) as cluster:
        member = cluster.members[0]
        consul = cluster.of(member)
        until(30, lambda: consul.get("catalog/nodes"), "the member is not in the catalog")
        session = consul.put("session/create", {"Checks": []})["ID"]
        assert consul.put(f"kv/job/{session}?acquire={session}") and consul.put("kv/job/.lock", "held")
        index = consul.get("kv/job/.lock")[0]["ModifyIndex"]
        admin(member, "settings", "set", "client-rate-limits", "address:*=1")
        for method, path in (("GET", "job?recurse"), ("GET", "job/.lock"), ("PUT", f"job/.lock?cas={index}"),
                             ("DELETE", f"job/{session}"), ("DELETE", "job/.lock")):
            until(30, lambda: consul.ask("GET", "kv/other?recurse")[0] == 429, "other requests are not limited")
            status, answer, _ = consul.ask(method, f"kv/{path}")
            assert status == 200 and answer, (method, path)

"""An undo brings back exactly what was there, touches nothing else, and acts with its caller's permissions."""

import base64
import hashlib
import os

import pytest
from harness.admin import admin, findings
from harness.console import Routes, b64, with_console
from harness.four_apis import APIS, client
from harness.gateway import encode
from harness.secured import Mix, Secured
from harness.servers import metric
from harness.session import ANYONE, Session


def revision_of(member):
    return admin(member, "status")["revision"]


def test_one_revision_or_one_key_is_undone_alone():
    with Secured(Mix()) as server:
        member = server.members[0]
        etcd = client("etcd", member)
        etcd.create("a", {"port": "1", "port_admin": "1", "other": "1"})
        before = revision_of(member)
        etcd.create("a", {"port": "2", "port_admin": "2", "new": "2"})
        etcd.create("a", {"port_admin": "3", "other": "3"})
        [result] = [each for each in admin(member, "undo", f"--revision={before + 1}", "--yes")["apis"] if each["changes"]]
        assert result["skipped"] == [{"key": "/a/port_admin", "reason": "a later revision has changed it again"}]
        assert etcd.read("a") == {"port": "1", "port_admin": "3", "other": "3"}
        admin(member, "undo", "/a/port", f"--to={before + 1}", "--yes")
        assert etcd.read("a") == {"port": "2", "port_admin": "3", "other": "3"}


@pytest.mark.parametrize("api", APIS)
def test_a_period_is_undone_without_the_writes_after_it(api):
    with Secured(Mix()) as server:
        member = server.members[0]
        user = client(api, member)
        user.create("a", {"bad": "1", "mended": "1", "good": "1"})
        start = revision_of(member)
        for name in "bad", "mended":
            user.put("a", name, "2")
        end = revision_of(member)
        for name in "mended", "good":
            user.put("a", name, "3")
        admin(member, "undo", f"--api={api}", f"--prefix={user.root}a/", f"--to={start}", f"--until={end}", "--yes")
        assert user.read("a") == {"bad": "1", "mended": "3", "good": "3"}


def test_a_restored_queue_goes_on_with_its_sequence():
    with Secured(Mix()) as server:
        member = server.members[0]
        tree = Session(f"127.0.0.1:{member.ports['zookeeper']}")
        user = client("zookeeper", member)
        user.create("queue", {})
        user.each("create", [("/queue/n-", b"", ANYONE, 2)] * 3)
        tree.ask("delete", "/queue/n-0000000000", -1)
        before = revision_of(member)
        user.delete_tree("queue")
        admin(member, "undo", "--api=zookeeper", "--prefix=/queue", f"--to={before}", "--yes")
        user.each("create", [("/queue/n-", b"", ANYONE, 2)])
        assert sorted(user.read("queue")) == [f"n-000000000{number}" for number in (1, 2, 3)]


@pytest.mark.parametrize("api", APIS)
def test_an_administrator_passes_a_prefix_quota(api):
    root = {"consul": "", "chubby": "/ls/local/"}.get(api, "/")
    with Secured(Mix(), flags=[f"--prefix-quota-bytes={api}:{root}team=75000"]) as server:
        member = server.members[0]
        user, values = client(api, member), {f"k{number}": "x" * 5000 for number in range(10)}
        user.create("team", values)
        before = revision_of(member)
        user.delete_tree("team")
        # etcd's history still counts the deleted values.
        if api != "etcd":
            user.create("team2", values)
        admin(member, "undo", f"--api={api}", f"--prefix={root}team", f"--to={before}", "--deleted-only", "--yes")
        assert client(api, member).read("team") == values


def test_the_console_keeps_acls_and_leases_and_obeys_the_acls_of_an_open_cluster():
    with with_console(Mix()) as server:
        member = server.members[0]
        routes, owner = Routes(member), client("zookeeper", member)
        identity = "ann:" + base64.b64encode(hashlib.sha1(b"ann:pw").digest()).decode()
        owner.session.ask("auth", 0, "digest", b"ann:pw")
        owner.each("create", [("/private", b"1", [(31, ("digest", identity))], 0), ("/open", b"1", ANYONE, 0)])
        lease = member.gateway.call("/v3/lease/grant", {"TTL": 600})["ID"]
        before = int(member.gateway.call("/v3/kv/put", {"key": encode("lock"), "lease": lease})["header"]["revision"])
        member.gateway.call("/v3/lease/revoke", {"ID": lease})
        owner.each("setData", [("/private", b"2", -1), ("/open", b"2", -1)])
        owner.each("delete", [("/private", -1)])

        assert "lease" in routes.post("undo", api="etcd", key=b64("lock"), revision=before)["skipped"][0]["reason"]
        result = routes.post("undo", api="zookeeper", prefix="/", revision=before)
        assert (result["changes"], result["skipped"]) == ([{"action": "update", "key": "/open"}], [])
        rows = routes.get("timeline", prefix="/private")["changes"]
        assert [each["action"] for each in rows] == ["delete", "put"], "only the deletion and the creation may show"

        admin(member, "undo", "/private", f"--to={before}", "--yes")
        assert client("zookeeper", member).each("getData", [("/private", False)]) == ["NOAUTH"]
        assert owner.each("getData", [("/private", False)])[0]["data"] == b"1"


def test_a_busy_api_loses_its_own_values_and_the_member_says_how_far_they_reach():
    with Secured(Mix(), flags=["--history-max-bytes=2000000"]) as server:
        member = server.members[0]
        consul, tree = client("consul", member), client("zookeeper", member)
        consul.create("app", {"color": "blue"})
        tree.create("busy", {"state": "first"})
        before = revision_of(member)
        consul.delete_tree("app")
        for _ in range(40):
            tree.put("busy", "state", os.urandom(50_000).hex())
        admin(member, "undo", "--api=consul", "--prefix=app/", f"--to={before}", "--yes")
        assert consul.read("app") == {"color": "blue"}
        assert len(admin(member, "history", "/busy/state", "--limit=100")["changes"]) == 41
        [result] = admin(member, "undo", "--api=zookeeper", "/busy/state", f"--to={before}", "--yes", code=1)["apis"]
        assert result["valuesNotKept"] == 1
        assert ("warning", "history-reach") in findings(member)
        assert any("reaches back" in note for note in admin(member, "doctor")["notes"])
        reach = r'synod_history_reach_seconds\{{api="{}",kind="values"\}}'.format
        assert 0 <= metric(member, reach("zookeeper")) <= metric(member, reach("consul")) < 600

"""`synod admin history`, `undo` and `top`, and the audit log. SYNOD_TEST_TREE_SIZE sets the size of the deleted trees."""

import datetime
import json
import os
import signal
import socket
import threading
import time
from pathlib import Path

import pytest
from harness.admin import admin, refusal, run
from harness.cells import PlainSession, Refused, post
from harness.consul import Client
from harness.four_apis import APIS, Writers, client
from harness.gateway import encode, successor
from harness.secured import CONSUL_TOKEN, SUPERUSER, Mix, Secured
from harness.servers import log, until, wipe
from harness.session import ANYONE, Session

TREE_SIZE = int(os.environ.get("SYNOD_TEST_TREE_SIZE", "300"))


def now():
    return datetime.datetime.now(datetime.UTC)


def changes(member, *words):
    return admin(member, "history", *words)["changes"]


@pytest.fixture(scope="module")
def cluster():
    with Secured(Mix(), size=3) as server:
        yield server


@pytest.mark.parametrize("api", APIS)
def test_history_names_who_deleted_a_tree_under_load_and_undo_brings_it_back(cluster, api):
    leader, follower, *_ = cluster.roles()
    user, values = client(api, leader, "ann" if api == "chubby" else ""), {f"k{n}": f"value {n}" for n in range(TREE_SIZE)}
    tree = f"{api}-tree"
    prefix = f"{user.root}{tree}/"
    user.create(tree, values)
    with Writers(leader) as load:
        until(20, lambda: all(load.acknowledged.values()), "there is no load")
        before = now()
        until(20, lambda: now() - before > datetime.timedelta(milliseconds=2), "the clock stands still")
        user.delete_tree(tree)
        after = now()
        assert client(api, leader).read(tree) == {}

        deletions = [each for each in changes(follower, f"--prefix={prefix}", "--limit=10000") if each["action"] == "delete"]
        assert sum(each["count"] for each in deletions) == min(TREE_SIZE, TREE_SIZE if api in ("etcd", "consul") else 10_000)
        assert {(each["api"], each["address"], each["principal"]) for each in deletions} == {
            (api, "127.0.0.1", "ann" if api == "chubby" else None)
        }
        assert all(before < datetime.datetime.fromisoformat(each["time"]) <= after for each in deletions)

        undo = ["undo", f"--prefix={prefix}", f"--to={before.isoformat()}"]
        assert "Add --yes" in refusal(follower, *undo, code=2)
        assert "to create" in run(*undo, "--dry-run", f"--data-dir={follower.directory}").stdout
        assert client(api, leader).read(tree) == {}
        result = next(each for each in admin(follower, *undo, "--yes")["apis"] if each["api"] == api)
        assert (result["create"], result["skip"]) == (TREE_SIZE + (api in ("zookeeper", "chubby")), 0)
    assert not load.errors
    assert client(api, leader).read(tree) == values
    assert [(each["action"], each["principal"]) for each in changes(follower, f"{prefix}k7", "--limit=1")] == [
        ("put", f"admin:local user {os.geteuid()}")
    ]
    assert "nothing to undo" in run(*undo, f"--data-dir={follower.directory}").stdout


def test_watchers_and_chubby_caches_see_an_undo(cluster):
    leader = cluster.leader()
    clients = {api: client(api, leader) for api in APIS}
    for each in clients.values():
        each.create("seen", {"key": "old"})
    revision = admin(leader, "status")["revision"]
    for each in clients.values():
        each.put("seen", "key", "new")
    consul, tree = Client(leader.ports["consul"]), Session(f"127.0.0.1:{leader.ports['zookeeper']}")
    index = consul.ask("GET", "kv/seen/key")[2]
    tree.ask("getData", "/seen/key", True)
    cacher = PlainSession(f"127.0.0.1:{leader.ports['chubby']}")
    cacher.call("GetContentsAndStat", handle=cacher.open("/ls/local/seen/key")["handle"], cache=True)

    for api in "zookeeper", "consul":
        admin(leader, "undo", f"--api={api}", f"--prefix={clients[api].root}seen/", f"--to={revision}", "--yes")
    assert consul.ask("GET", f"kv/seen/key?raw&index={index}&wait=30s")[1] == "old"
    assert tree.connection.receive().xid == -1

    undo = threading.Thread(target=admin, args=(leader, "undo", "--prefix=/ls/local/seen/", f"--to={revision}", "--yes"))
    undo.start()
    update = {}
    while not update.get("notices"):
        update = post(cacher.address, "KeepAlive", {"caller": cacher.caller})
    assert clients["chubby"].read("seen") == {"key": "new"}
    post(
        cacher.address, "KeepAlive", {"caller": cacher.caller, "acknowledged": update["notices"][-1]["number"], "end": True}
    )
    undo.join()
    assert clients["chubby"].read("seen") == {"key": "old"}


def test_the_history_survives_a_defragmentation_a_restart_and_a_lost_disk():
    with Secured(Mix(), size=3, flags=["--snapshot-count=20", "--snapshot-catchup-entries=5"]) as server:
        leader, member, *_ = server.roles()
        with Writers(leader) as load:
            admin(member, "defrag", member.name)
            member.kill()
            member.start()
            server.wait_ready(members=[member])
            assert admin(member, "history", "load/key")["completeAfterRevision"] == 1
            wipe(member)
            member.start()
            server.wait_ready(members=[member])
        assert not load.errors
        assert changes(member, "--prefix=", "--limit=10000") == changes(leader, "--prefix=", "--limit=10000")
        assert len(changes(member, "load/key", "--limit=10000")) == len(load.acknowledged["consul"]) + 1


def test_principals_and_denied_requests_reach_the_history_and_the_audit_log_without_secrets(tmp_path):
    path = tmp_path / "audit.jsonl"

    def lines(kind, file=path):
        return [each for each in map(json.loads, file.read_text().splitlines()) if each["type"] == kind]

    with Secured(Mix(etcd="users", zookeeper="superuser", consul="deny"), flags=[f"--audit-log={path}"]) as server:
        member = server.members[0]
        server.enable_etcd_users(lambda route, body: server.ask("etcd", "POST", route, body, token=CONSUL_TOKEN))
        put = {"key": encode("/key"), "value": encode("confidential")}
        assert server.ask("etcd", "POST", "/v3/kv/put", put, token=server.etcd_token)[0] == 200
        assert server.ask("etcd", "POST", "/v3/kv/put", put)[0] != 200
        consul = Client(server.ports["consul"], CONSUL_TOKEN)
        consul.put("kv/key", "confidential")
        assert Client(server.ports["consul"]).ask("PUT", "kv/key", "confidential")[0] == 403
        with Session(f"127.0.0.1:{server.ports['zookeeper']}") as tree:
            tree.ask("auth", 0, "digest", b"ann:password")
            tree.ask("create", "/key", b"confidential", [(31, ("auth", ""))], 0)
        assert client("zookeeper", member).each("getData", [("/key", False)]) == ["NOAUTH"]
        owner = PlainSession(f"127.0.0.1:{server.ports['chubby']}", principal="bob")
        owner.open("/ls/local/key", contents=b"confidential")
        with pytest.raises(Refused, match="not opened for writing"):
            owner.call("SetContents", handle=owner.call("Open", path="/ls/local/key")["handle"], contents=b"confidential")

        expected = {
            "etcd": "root",
            "zookeeper": "digest:ann",
            "consul": consul.get("acl/token/self")["AccessorID"],
            "chubby": "bob",
        }
        found = {each["api"]: each["principal"] for key in ("/key", "key", "/ls/local/key") for each in changes(member, key)}
        assert found == expected
        # With authentication on, an undo writes as root.
        revision = admin(member, "status")["revision"]
        server.ask(
            "etcd",
            "POST",
            "/v3/kv/deleterange",
            {"key": encode("/"), "range_end": encode(successor("/"))},
            token=server.etcd_token,
        )
        assert admin(member, "undo", "--api=etcd", "--prefix=/", f"--to={revision}", "--yes")["apis"][0]["create"] == 1
        assert server.ask("admin", "POST", f"/admin/v1/undo?api=etcd&prefix=/&revision={revision}")[0] == 403
        assert server.ask("admin", "GET", "/admin/v1/history?key=/key")[0] == 403

        assert member.stop() == 0
        assert {(each["api"], each["principal"]) for each in lines("change")} >= set(expected.items())
        assert {each["api"] for each in lines("request") if each["outcome"] == "denied"} == set(APIS)
        assert any(each["action"].startswith("undo") and each["outcome"] == "succeeded" for each in lines("request"))
        for secret in "confidential", encode("confidential"), CONSUL_TOKEN, server.etcd_token, SUPERUSER, "password":
            assert secret not in path.read_text()

        # Neither a restart nor a rotation repeats or loses a change.
        written = len(lines("change"))
        member.start()
        until(30, lambda: len(lines("start")) == 2, "the member does not start")
        consul.put("kv/second", "")
        until(10, lambda: len(lines("change")) > written, "the change is not logged")
        rotated = path.rename(tmp_path / "rotated")
        member.signal(signal.SIGHUP)
        until(10, path.exists, "the file is not reopened")
        consul.put("kv/third", "")
        until(10, lambda: lines("change"), "the change is not logged")
        keys = [each["key"] for each in lines("change", rotated)[written:] + lines("change") if each["kind"] == "key"]
        assert keys == ["second", "third"]


def audited_keys(*paths):
    lines = [line for path in paths if path.exists() for line in path.read_text().splitlines() if line.endswith("}")]
    return [each["key"] for each in map(json.loads, lines) if each["type"] == "change" and each["api"] == "etcd"]


@pytest.mark.parametrize("torn_bytes", [0, 30])
def test_the_audit_log_continues_in_the_middle_of_a_revision_after_each_crash(tmp_path, torn_bytes):
    path = tmp_path / "audit.jsonl"
    keys = [f"k{number:03}" for number in range(100)]
    with Secured(Mix(), flags=[f"--audit-log={path}"]) as server:
        member = server.members[0]
        member.gateway.call("/v3/kv/txn", {"success": [{"request_put": {"key": encode(key)}} for key in keys]})
        until(10, lambda: audited_keys(path) == keys, "the changes are not logged")
        # The last round loses nothing, and must then repeat nothing.
        for lost in 99, 50, 1, 0:
            member.kill()
            text = path.read_text()
            if lost:
                path.write_text(text[: text.rindex("\n", 0, text.rindex(f'"{keys[-lost]}"')) + 1 + torn_bytes])
            server.start(member)
            until(10, lambda: keys[-1] in audited_keys(path), "the revision is not completed")
        member.gateway.put("last", "")
        until(10, lambda: "last" in audited_keys(path), "the change is not logged")
        assert audited_keys(path) == [*keys, "last"]


def test_a_new_audit_file_continues_where_the_previous_one_has_ended(tmp_path):
    path, rotated = tmp_path / "audit.jsonl", tmp_path / "rotated"
    with Secured(Mix(), flags=[f"--audit-log={path}"]) as server:
        member = server.members[0]
        member.gateway.put("logged", "")
        until(10, lambda: audited_keys(path), "the change is not logged")
        assert member.stop() == 0
        path.rename(rotated)
        # This change is in the store and in no file, as after a crash.
        flags, server.flags = server.flags, []
        server.start(member)
        member.gateway.put("missed", "")
        server.flags = flags
        server.restart(member)
        member.gateway.put("last", "")
        until(10, lambda: "last" in audited_keys(path), "the change is not logged")
        assert audited_keys(rotated, path) == ["logged", "missed", "last"]


def test_an_audit_file_that_is_ahead_of_a_new_data_directory_gets_its_changes(tmp_path):
    path = tmp_path / "audit.jsonl"
    path.write_text('{"type":"start","revision":3}\n')
    with Secured(Mix(), flags=[f"--audit-log={path}"]) as server:
        member = server.members[0]
        for key in "abc":
            member.gateway.put(key, "")
        until(10, lambda: audited_keys(path) == list("abc"), "the changes are not logged")
        assert json.loads(path.read_text().splitlines()[1])["revision"] == 1

        assert member.stop() == 0
        position = Path(member.directory) / "audit-position"
        position.write_text("junk" * 100)
        server.start(member)
        assert "its position is lost" in log(member)
        assert json.loads(position.read_text())["revision"] >= 4


def test_an_undo_says_what_the_history_no_longer_has():
    with Secured(Mix(), flags=["--history-max-bytes=20000"]) as server:
        member = server.members[0]
        consul = client("consul", member)
        consul.put("a", "first", "value")
        began = now().isoformat()
        for number in range(60):
            consul.put("a", f"{number:0500}", "value")
        start = admin(member, "history", "a/key", "--limit=100")["completeAfterRevision"]
        assert start > 2
        assert f"starts at revision {start}" in refusal(member, "undo", "--api=consul", "--prefix=a/", "--to=2")
        assert "cannot return to that time" in refusal(member, "undo", "--api=consul", "--prefix=a/", f"--to={began}")
        assert "in the future" in refusal(member, "undo", "--prefix=a/", "--to=9999")
        assert "cannot be undone" in run("undo", "--prefix=a/", "--to=2", f"--data-dir={member.directory}", code=1).stdout
        admin(member, "undo", "--prefix=a/", f"--to={start}", "--yes")

        member.stop()
        server.flags = ["--history-retention=0"]
        server.start(member)
        consul.put("a", "key", "")
        report = admin(member, "history", "a/key")
        assert report["changes"] == [] and "records no history" in report["notes"][0]
        assert "audit" not in log(member).rsplit("starting", 1)[1]


def test_top_adds_up_the_requests_of_all_members_and_survives_a_frozen_one():
    with Secured(Mix(), size=3) as server:
        leader, asked, frozen = server.roles()
        with Writers(leader) as load:
            frozen.signal(signal.SIGSTOP)
            began = time.monotonic()
            report = admin(asked, "top", "--seconds=2")
        assert not load.errors and time.monotonic() - began < 20
        keys = {(each["api"], each["key"]): each["writes"] for each in report["keys"]}
        assert all(keys[api, f"{load.clients[api].root}load/key"] > 0 for api in APIS)
        assert {(each["api"], each["address"]) for each in report["clients"]} == {(api, "127.0.0.1") for api in APIS}
        assert frozen.name in report["notes"][0]


def test_an_undo_ends_with_its_client_and_warns_of_mistakes():
    with Secured(Mix(), flags=["--history-max-bytes=4000000"]) as server:
        member, count = server.members[0], 20_000
        consul = client("consul", member)
        consul.create("a", {f"k{number}": "x" * 150 for number in range(count)})
        assert "before the cluster's start" in refusal(member, "undo", "--prefix=a/", "--to=2001-01-01T00:00:00Z")
        assert (
            "may be unable to take it back"
            in run("undo", "--prefix=a/", "--to=1", "--dry-run", f"--data-dir={member.directory}").stdout
        )
        # The request and the end of its connection arrive together.
        with socket.create_connection(("127.0.0.1", member.ports["admin"])) as link:
            link.sendall(b"POST /admin/v1/undo?api=consul&prefix=a/&revision=1 HTTP/1.1\r\nHost: localhost\r\n\r\n")
        until(30, lambda: "the client has disconnected" in server.log(), "the undo goes on")
        assert len(consul.read("a")) > count / 2


def test_a_digest_without_a_name_is_not_recorded():
    with Secured(Mix()) as server:
        user = client("zookeeper", server.members[0])
        user.session.ask("auth", 0, "digest", b"only-a-password")
        user.create("a", {})
        user.session.ask("setACL", "/a", ANYONE, -1)
        assert {each["principal"] for each in changes(server.members[0], "/a")} == {"digest:?"}
        assert "only-a-password" not in server.log()

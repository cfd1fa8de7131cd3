"""What ZooKeeper added after 3.8.0, the version that the differential tests run."""

import base64
import hashlib
import pathlib
import subprocess

import pytest
from harness import zookeeper
from harness.secured import CONSUL_TOKEN, SUPERUSER, request
from harness.servers import program, until
from harness.session import ANYONE, Session

NO_AUTH = -102
SUPER_DIGEST = "super:" + base64.b64encode(hashlib.sha1(SUPERUSER.encode()).digest()).decode()
PRIVATE = [(31, ("digest", "ann:" + base64.b64encode(hashlib.sha1(b"ann:word").digest()).decode()))]


@pytest.fixture(scope="module")
def address():
    with zookeeper.start("synod-cfg", settings={"4lw.commands.whitelist": "mntr,ruok"}) as cluster:
        yield cluster.members[0].address


def test_events_carry_the_zxid_of_their_change(address):
    with Session(address) as writer, Session(address) as watcher:
        writer.create("/events")
        watcher.ask("getChildren", "/events", True)
        watcher.ask("addWatch", "/events", 1)
        created = writer.connection.ask("create", "/events/a", b"", ANYONE, 0).zxid
        changed = writer.connection.ask("setData", "/events/a", b"x", -1).zxid
        assert [watcher.connection.receive()[:2] for _ in range(3)] == [(-1, created), (-1, created), (-1, changed)]


def test_exists_needs_read_permission_and_sets_no_watch_without_it(address):
    with Session(address) as session:
        session.ask("create", "/private", b"", PRIVATE, 0)
        assert session.connection.ask("exists", "/private", True).error == NO_AUTH
        assert session.connection.ask("checkWatches", "/private", 3).error == -121
        session.ask("auth", 0, "digest", b"ann:word")
        assert session.stat("/private")


def events_until_reply(session, name, *values):
    """The paths of the events that arrive before the response to this request."""
    paths, received = [], session.connection.ask(name, *values)
    while received.xid == -1:
        paths.append(received.body[12:].decode())
        received = session.connection.receive()
    assert received.error == 0
    return paths


@pytest.mark.parametrize("may_read", [True, False])
def test_watches_tell_only_what_the_client_may_read(address, may_read):
    top = f"/watched-{may_read}"
    with Session(address) as owner, Session(address) as watcher:
        for session in [owner, watcher] if may_read else [owner]:
            session.ask("auth", 0, "digest", b"ann:word")
        # The history of the time when the znodes were open must be closed too.
        owner.create(top)
        owner.create(f"{top}/old")
        for path in (top, f"{top}/old"):
            owner.ask("setACL", path, PRIVATE, -1)
        for watches, told in [
                (([top], [], [], [], []), [top]), (([], [top], [], [], []), [top]), (([], [], [top], [], []), [top]),
                (([], [], [], [top], []), [top, top]), (([], [], [], [], [top]), [top, f"{top}/old"])]:
            assert events_until_reply(watcher, "setWatches2", 0, *watches) == (told if may_read else [])
            watcher.connection.ask("removeWatches", top, 3)

        watcher.ask("addWatch", top, 0)
        zxid = owner.connection.ask("create", f"{top}/open", b"", ANYONE, 0).zxid
        assert events_until_reply(watcher, "sync", top) == ([top] if may_read else [])
        watcher.ask("removeWatches", top, 3)

        watcher.ask("setWatches", zxid, [top], [], [])
        owner.ask("setData", top, b"x", -1)
        assert events_until_reply(watcher, "sync", top) == ([top] if may_read else [])
        assert (watcher.connection.ask("checkWatches", top, 2).error == 0) != may_read


def test_delete_container_needs_delete_permission(address):
    with Session(address) as session:
        session.ask("create", "/append-only", b"", [(5, ("world", "anyone"))], 0)
        session.create("/append-only/a")
        assert session.connection.ask("deleteContainer", "/append-only/a").error == NO_AUTH


def test_srvr_needs_no_entry_in_the_whitelist(address):
    assert "Mode: standalone" in zookeeper.four_letters(address, "srvr")
    assert "not in the whitelist" in zookeeper.four_letters(address, "stat")


@pytest.mark.parametrize("other_api", [[], ["--listen-consul=127.0.0.1:0", "--listen-consul-dns=", "--consul-acl=deny"]])
def test_skip_acl_opens_znodes_but_not_a_cluster_with_another_secured_api(other_api):
    flags = ["--zookeeper-skip-acl", "--zookeeper-reconfig", *other_api]
    flags += [f"--consul-acl-token={CONSUL_TOKEN}"] if other_api else []
    with zookeeper.start("synod", 2, flags=flags) as cluster, Session(cluster.members[0].address) as session:
        session.ask("create", "/private", b"", PRIVATE, 0)
        session.ask("setData", "/private", b"x", -1)
        assert session.ask("getData", "/private", False)["data"] == b"x"
        session.ask("setACL", "/zookeeper/config", [(31, ("ip", "127.0.0.1"))], -1)
        # Removing a server that does not exist changes nothing.
        assert session.connection.ask("reconfig", None, "9", None, -1).error == (NO_AUTH if other_api else 0)


def snapshot(member, authorization="digest any:body", query=""):
    return request(member.admin_port, "GET", "/commands/snapshot" + query, token=authorization)


def contents(address):
    """Data, stat and ACL of the znodes that `saved` has created."""
    with Session(address) as session:
        session.ask("auth", 0, "digest", b"ann:word")
        paths = ["/a", "/a/private", "/a/ephemeral", "/a/container", "/a/timed"]
        found = {path: (session.ask("getData", path, False), session.ask("getACL", path)["acl"]) for path in paths}
        return found, session.ask("create", "/a/next-", b"", ANYONE, 2)


@pytest.fixture(scope="module")
def saved():
    settings = {"DigestAuthenticationProvider.superDigest": SUPER_DIGEST}
    with zookeeper.start("synod-cfg", settings=settings) as cluster, Session(cluster.members[0].address) as session:
        session.create("/a", b"data")
        session.create("/a/gone")
        session.ask("delete", "/a/gone", -1)
        session.ask("create", "/a/private", None, PRIVATE, 0)
        session.ask("create", "/a/ephemeral", b"e", ANYONE, 1)
        session.ask("createContainer", "/a/container", b"", ANYONE, 4)
        session.ask("createTTL", "/a/timed", b"", ANYONE, 5, 3_600_000)
        zxid = session.connection.ask("setACL", "/a", ANYONE, -1).zxid
        status, body, headers = snapshot(cluster.members[0], f"digest {SUPERUSER}")
        assert status == 200 and int(headers["last_zxid"], 16) == zxid and int(headers["snapshot_size"]) == len(body)
        return body, zxid, contents(cluster.members[0].address)


def test_synod_restores_a_snapshot(saved, tmp_path):
    body, zxid, expected = saved
    cluster = zookeeper.start("synod-cfg")
    configuration = tmp_path / "zoo.cfg"
    configuration.write_text(f"dataDir={cluster.members[0].directory}\nclientPort=2181\n")
    pathlib.Path(cluster.members[0].directory).mkdir()

    def restore(data):
        (tmp_path / "snapshot").write_bytes(data)
        command = [program("synod")[0], "restore", tmp_path / "snapshot", f"--zoo-cfg={configuration}", "--keep-revisions"]
        return subprocess.run(command, capture_output=True, text=True, timeout=60)

    assert "truncated or damaged" in restore(body[: len(body) // 2]).stderr
    done = restore(body)
    assert f"revision {zxid}," in done.stdout, done
    with cluster:
        assert contents(cluster.members[0].address) == expected


def test_apache_zookeeper_loads_a_snapshot(saved):
    body, zxid, expected = saved
    cluster = zookeeper.start("apache", settings={"admin.enableServer": "false"})
    folder = pathlib.Path(cluster.members[0].directory, "version-2")
    folder.mkdir(parents=True)
    (folder / f"snapshot.{zxid:x}").write_bytes(body)
    with cluster:
        assert contents(cluster.members[0].address) == expected


def test_a_snapshot_needs_an_administrator_once_a_znode_has_an_acl():
    with zookeeper.start("synod-cfg") as cluster, Session(cluster.members[0].address) as session:
        member = cluster.members[0]
        assert snapshot(member)[0] == 200
        session.ask("setACL", "/", PRIVATE, -1)
        assert [snapshot(member, who)[0] for who in ("", "digest ann:wrong", "digest ann:word")] == [401, 403, 403]
        assert snapshot(member, "digest ann:word", "?streaming=false")[0] == 400
        status, body, _ = request(member.admin_port, "POST", "/commands/restore", "x")
        assert status == 501 and b"synod restore" in body


def test_a_snapshot_needs_an_administrator_once_an_api_is_secured():
    consul = [
        "--listen-consul=127.0.0.1:0",
        "--listen-consul-dns=",
        "--consul-acl=deny",
        f"--consul-acl-token={CONSUL_TOKEN}",
    ]
    for flags, administrator in (
        ([f"--zookeeper-super-digest={SUPER_DIGEST}"], f"digest {SUPERUSER}"),
        (consul, f"Bearer {CONSUL_TOKEN}"),
    ):
        with zookeeper.start("synod", admin=True, flags=flags) as cluster:
            member = cluster.members[0]
            assert [snapshot(member, who)[0] for who in ("", "digest super:wrong")] == [401, 403]
            until(10, lambda: snapshot(member, administrator)[0] == 200, "the administrator is refused")  # noqa: B023


def test_snapshots_can_be_disabled():
    with zookeeper.start("synod-cfg", settings={"admin.snapshot.enabled": "false"}) as cluster:
        assert snapshot(cluster.members[0])[0] == 503

"""What ZooKeeper added after 3.8.0, the version that the differential tests run."""

import base64
import hashlib

import pytest
from harness import zookeeper
from harness.secured import CONSUL_TOKEN
from harness.session import ANYONE, Session

NO_AUTH = -102
PRIVATE = [(31, ("digest", "ann:" + base64.b64encode(hashlib.sha1(b"ann:word").digest()).decode()))]


def reply(session, name, *values):
    session.connection.write(session.connection.request(name, values)[1])
    return session.connection.receive()


@pytest.fixture(scope="module")
def address():
    with zookeeper.start("synod-cfg", settings={"4lw.commands.whitelist": "mntr,ruok"}) as cluster:
        yield cluster.members[0].address


def test_events_carry_the_zxid_of_their_change(address):
    with Session(address) as writer, Session(address) as watcher:
        writer.create("/events")
        watcher.ask("getChildren", "/events", True)
        watcher.ask("addWatch", "/events", 1)
        created = reply(writer, "create", "/events/a", b"", ANYONE, 0).zxid
        changed = reply(writer, "setData", "/events/a", b"x", -1).zxid
        assert [watcher.connection.receive()[:2] for _ in range(3)] == [(-1, created), (-1, created), (-1, changed)]


def test_exists_needs_read_permission_and_sets_no_watch_without_it(address):
    with Session(address) as session:
        session.ask("create", "/private", b"", PRIVATE, 0)
        assert reply(session, "exists", "/private", True).error == NO_AUTH
        assert reply(session, "checkWatches", "/private", 3).error == -121
        session.ask("auth", 0, "digest", b"ann:word")
        assert session.stat("/private")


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
        assert reply(session, "reconfig", None, "9", None, -1).error == (NO_AUTH if other_api else 0)

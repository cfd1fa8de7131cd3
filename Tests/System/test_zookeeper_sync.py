"""ZooKeeper's `sync` follows the watch event of every write that was acknowledged before it, at any member."""

from collections.abc import Iterator

import pytest
from harness import zookeeper as servers
from harness.session import Session

WATCH_EVENT_XID = -1
ROUNDS = 100


def exchange(session: Session, name: str, *values: object) -> tuple[int, int]:
    """Sends a request. Returns the zxid of its response and the number of watch events that preceded it."""
    session.connection.write(session.connection.request(name, values)[1])
    events = 0
    while (reply := session.connection.receive()).xid == WATCH_EVENT_XID:
        events += 1
    assert reply.error == 0, f"{name} failed with error {reply.error}"
    return reply.zxid, events


@pytest.fixture(scope="module")
def addresses() -> Iterator[list[str]]:
    with servers.start("synod", 3) as cluster:
        yield [member.address for member in cluster.members]


@pytest.mark.parametrize("watching, path", [(0, "/same"), (1, "/other")], ids=["one member", "different members"])
def test_sync_follows_the_watch_event(addresses: list[str], watching: int, path: str) -> None:
    with Session(addresses[0]) as writer, Session(addresses[watching]) as watcher:
        watcher.create(path)
        for number in range(ROUNDS):
            exchange(watcher, "getData", path, True)
            written, _ = exchange(writer, "setData", path, b"%d" % number, -1)
            synced, events = exchange(watcher, "sync", "/")
            assert events == 1, f"round {number}: {events} watch events preceded the sync"
            assert synced >= written, f"round {number}: the sync has zxid {synced}, the write {written}"

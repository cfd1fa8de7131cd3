#!/usr/bin/env python3
"""ZooKeeper's `sync` follows the watch event of every write that was acknowledged before it, at any member."""

from harness import zookeeper as servers
from harness.report import Report, expect
from harness.session import Session

WATCH_EVENT_XID = -1
ROUNDS = 100


def exchange(session: Session, name: str, *values: object) -> tuple[int, int]:
    """Sends a request. Returns the zxid of its response and the number of watch events that preceded it."""
    session.connection.write(session.connection.request(name, values)[1])
    events = 0
    while (reply := session.connection.receive()).xid == WATCH_EVENT_XID:
        events += 1
    expect(reply.error == 0, f"{name} failed with error {reply.error}")
    return reply.zxid, events


def sync_follows_event(writer_address: str, watcher_address: str, path: str) -> None:
    with Session(writer_address) as writer, Session(watcher_address) as watcher:
        watcher.create(path)
        for number in range(ROUNDS):
            exchange(watcher, "getData", path, True)
            written, _ = exchange(writer, "setData", path, b"%d" % number, -1)
            synced, events = exchange(watcher, "sync", "/")
            expect(events == 1, f"round {number}: {events} watch events preceded the sync")
            expect(synced >= written, f"round {number}: the sync has zxid {synced}, the write {written}")


def main() -> int:
    report = Report("zookeeper-sync")
    with servers.start("synod", 3) as cluster:
        first, second, _ = (member.address for member in cluster.members)
        report.check("writer and watcher use one member", sync_follows_event, first, first, "/same")
        report.check("writer and watcher use different members", sync_follows_event, first, second, "/other")
    return report.close()


if __name__ == "__main__":
    raise SystemExit(main())

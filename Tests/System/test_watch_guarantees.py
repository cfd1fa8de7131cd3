"""What etcd promises about watches, while leaders die and watchers reconnect.

Ordered, unique, reliable, atomic: a thousand watchers on one key, each on a connection of its own, get every
event once, in order, with the events of one transaction together. Resumable: a watcher that was cut off goes
on from the revision after its last and misses nothing, across leader changes. Bookmarkable: after a progress
notice for a revision nothing at or below it comes any more.
"""

import asyncio
import random
import resource
import threading
import time

import pytest
from harness.gateway import Gateway, GatewayError, encode
from harness.options import SERVER, seed
from harness.servers import Cluster
from harness.watcher import LAST, Watcher


class Writer(threading.Thread):
    """Puts in a transaction of three keys of one prefix, one of them twice as often; keeps what was answered."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster, self.stopping, self.acknowledged, self.failures = cluster, threading.Event(), [], 0

    def run(self):
        index, gateway, count = 0, None, 0
        members = self.cluster.members
        while not self.stopping.is_set():
            if gateway is None:
                index += 1
                gateway = Gateway("127.0.0.1", members[index % len(members)].client_port, timeout=2)
            count += 1
            puts = [{"request_put": {"key": encode(f"watched/{k}"), "value": encode(str(count))}} for k in "abc"]
            try:
                answer = gateway.call("/v3/kv/txn", {"success": puts})
                self.acknowledged.append(int(answer["header"]["revision"]))
            except (OSError, GatewayError):
                self.failures += 1
                gateway.close()
                gateway = None
            time.sleep(0.005)


@pytest.fixture(scope="module")
def cluster():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with Cluster(SERVER, 3, ["--experimental-watch-progress-notify-interval=500ms"]) as cluster:
        yield cluster


@pytest.fixture(autouse=True)
def server_logs(cluster):
    """pytest shows this output only for a test that fails."""
    yield
    cluster.print_logs()


def test_a_thousand_watchers_on_one_key_get_every_event_once_and_in_order(cluster):
    """One key, many watchers, on all processes."""
    count, events = 1000, 30
    gateway = cluster.members[0].gateway

    async def watch_all():
        watchers = [Watcher("one/key") for _ in range(count)]
        ports = [member.client_port for member in cluster.members]
        tasks = [
            asyncio.create_task(watcher.run([ports[n % len(ports)]]))
            for n, watcher in enumerate(watchers)
        ]
        await asyncio.wait_for(asyncio.gather(*(watcher.created.wait() for watcher in watchers)), 60)
        revisions = []
        start = time.monotonic()
        for value in [str(n) for n in range(events - 1)] + [LAST]:
            revisions.append(await asyncio.to_thread(gateway.put, "one/key", value))
        await asyncio.wait_for(asyncio.gather(*tasks), 60)
        took = time.monotonic() - start
        for watcher in watchers:
            assert not watcher.problems, str(watcher.problems[:3])
            got = [revision for revision, _, _ in watcher.seen]
            assert got == revisions, f"a watcher got {got} of {revisions}"
            assert watcher.connections == 1, "a watcher lost its connection"
        return f"{count} watchers × {events} events in {took:.2f} s"

    print(asyncio.run(watch_all()))


def test_a_progress_notice_is_a_bookmark(cluster):
    """progress_notify: a notice for the current revision comes to a watcher of a quiet key."""

    async def watch():
        watcher = Watcher("quiet", progress_notify=True)
        watcher.wanted_notices = 2
        port = cluster.members[-1].client_port
        task = asyncio.create_task(watcher.run([port]))
        await asyncio.wait_for(watcher.created.wait(), 10)
        revision = await asyncio.to_thread(cluster.members[0].gateway.put, "loud", "x")
        await asyncio.wait_for(task, 30)
        assert watcher.last >= revision, f"the notice says {watcher.last}, the store is at {revision}"
        assert not watcher.seen, "events of another key"

    asyncio.run(watch())


def test_watchers_resume_across_leader_changes_and_miss_nothing(cluster):
    """Watchers of a prefix that move to another process whenever theirs dies, while leaders die."""
    chance = random.Random(seed())
    writer = Writer(cluster)
    ports = [member.client_port for member in cluster.members]
    start = int(cluster.members[0].gateway.range("x")["header"]["revision"]) + 1

    async def watch_all():
        watchers = [
            Watcher("watched/", "watched0", start_revision=start, progress_notify=n % 2 == 0) for n in range(30)
        ]
        tasks = []
        for n, watcher in enumerate(watchers):
            order = ports[n % len(ports) :] + ports[: n % len(ports)]
            tasks.append(asyncio.create_task(watcher.run(order)))
        await asyncio.wait_for(asyncio.gather(*(watcher.created.wait() for watcher in watchers)), 30)
        writer.start()
        kills = await asyncio.to_thread(kill_leaders, cluster, 12, chance)
        writer.stopping.set()
        await asyncio.to_thread(writer.join)
        await asyncio.to_thread(cluster.wait_ready)
        # What was sent and not answered may have been done: the history says what happened.
        newest = await asyncio.to_thread(cluster.members[0].gateway.put, "watched/a", LAST)
        await asyncio.wait_for(asyncio.gather(*tasks), 60)
        return watchers, newest, kills

    watchers, newest, kills = asyncio.run(watch_all())
    reference = watchers[0].seen
    acknowledged = set(writer.acknowledged)
    by_revision = {}
    for revision, key, _ in reference:
        by_revision.setdefault(revision, []).append(key)
    assert acknowledged <= set(by_revision), "an acknowledged transaction was not seen"
    for revision, keys in by_revision.items():
        assert revision == newest or len(set(keys)) == len(keys) == 3, f"revision {revision} came as {keys}"
    for watcher in watchers:
        assert not watcher.problems, str(watcher.problems[:3])
        assert watcher.seen == reference, "two watchers saw different histories"
    reconnects = sum(watcher.connections - 1 for watcher in watchers)
    print(f"{len(by_revision)} revisions, {kills} leaders killed, {reconnects} reconnections")


def kill_leaders(cluster, seconds, chance):
    kills, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        time.sleep(chance.uniform(0.5, 1.5))
        leader = cluster.leader()
        assert leader, "no leader"
        leader.kill()
        kills += 1
        time.sleep(chance.uniform(0.2, 0.6))
        leader.start()
        cluster.wait_ready(30)
    return kills

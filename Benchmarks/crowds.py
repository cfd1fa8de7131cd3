"""What 10,000 watchers on different keys and 10,000 connections cost in memory, and a put that concerns none of them.

crowd: the watchers share ten streams on as many connections; each connection of the other crowd has made one range.
Memory is the growth of the leader's RssAnon, without the kernel's buffers. Puts have one in flight, and each crowd
meets a fresh cluster.
"""

import argparse
import contextlib
import resource
from collections.abc import Iterator

from binaries import label
from harness.http2 import Connection, field
from harness.report import expect
from harness.servers import Cluster
from long_runs import Figures, fill, put, scaled

OPERATIONS = ["crowd"]
CROWD, STREAMS, PUTS, KEYS = 10_000, 10, 10_000, 1_000
CREATED = field(3, 1)


def watchers(port: int, count: int) -> Iterator[Connection]:
    for number in range(STREAMS):
        connection = Connection("127.0.0.1", port)
        yield connection
        stream = connection.begin("/etcdserverpb.Watch/Watch")
        for key in range(number, count, STREAMS):
            connection.send(stream, field(1, field(1, b"bench/watched/%08d" % key)))
            expect((connection.next_message(stream) or b"").endswith(CREATED), f"watcher {key} was not created")


def connections(port: int, count: int) -> Iterator[Connection]:
    for _ in range(count):
        connection = Connection("127.0.0.1", port)
        yield connection
        connection.call("/etcdserverpb.KV/Range", field(1, b"bench/key"))


CROWDS = {"watchers": watchers, "connections": connections}


def measure_one(kind: str, size: int, crowd: str, options: argparse.Namespace) -> dict[str, Figures | float]:
    count, puts, keys = (20, 20, 256) if options.smoke else (scaled(CROWD, options), scaled(PUTS, options), KEYS)
    with Cluster(kind, size) as cluster, contextlib.ExitStack() as stack:
        leader = cluster.leader()
        fill(cluster, keys)
        # Memory first: what the puts leave in the store would pass for the crowd's.
        before = leader.reading("RssAnon")
        for connection in CROWDS[crowd](leader.client_port, count):
            stack.callback(connection.close)
        each = (leader.reading("RssAnon") - before) / count
        beside = put(cluster, puts, keys, 1)
        stack.close()
        # The first puts wait while the server takes leave of the crowd.
        put(cluster, min(puts, keys), keys, 1)
        alone = put(cluster, puts, keys, 1)
    waits = ", ".join(f"{name} {beside[name]:.2f} ms (alone {alone[name]:.2f})" for name in ("p50", "p99"))
    print(f"{count:,} {crowd}, {label(kind)}: {each:.2f} KiB each; a put beside them: {waits}", flush=True)
    return {"KiB each": each, "beside": beside, "alone": alone}


def measure(kinds: list[str], size: int, options: argparse.Namespace) -> dict[str, dict[str, object]]:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    expect(most > scaled(CROWD, options) + 100, f"a process may open only {most} files: raise `ulimit -Hn`")
    return {crowd: {kind: measure_one(kind, size, crowd, options) for kind in kinds} for crowd in CROWDS}

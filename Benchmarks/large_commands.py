#!/usr/bin/env python3
"""The latency of another API's writes during a large deletion or a restore.

    large_commands.py [--members 3] [--keys 500000] [--instances 50000] [--only etcd,consul,zookeeper,session,restore]

Each operation gets a new cluster. etcd and Consul delete a prefix with one request, and ZooKeeper's client deletes the
znodes with 500 requests in flight. `session` closes a ZooKeeper session that owns as many ephemeral znodes. The restore
replaces Consul's catalog with a snapshot of itself, in which each service instance has a check. Values have 100 bytes.

Meanwhile each member gets 100 writes a second to another API, on 10 connections. Latency counts from the time at which a write
was due, so a stall counts against all writes that it delays. The 10 s after the operation, which include the store flush,
are reported separately.
"""

import argparse
import itertools
import math
import multiprocessing
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "Tests" / "System"))

from harness import four_apis, places
from harness.consul import Client
from harness.report import expect
from harness.secured import Mix, Secured, request

OPERATIONS = ["etcd", "consul", "zookeeper", "session", "restore"]
WRITES_PER_SECOND, CONNECTIONS = 100, 10
INSTANCES_PER_NODE = 25
# A list of ZooKeeper's must fit into one response.
ZNODES_PER_DIRECTORY = 10_000


def prepare_deletion(api: str, member: Any, keys: int) -> Callable[[], None]:
    client = four_apis.client(api, member)
    size = min(keys, ZNODES_PER_DIRECTORY) if api == "zookeeper" else keys
    directories = [f"tree{number}" for number in range(math.ceil(keys / size))]
    for directory in directories:
        client.create(directory, {f"key{number:07}": "v" * 100 for number in range(size)})

    def delete() -> None:
        deleter = four_apis.client(api, member)
        for directory in directories:
            deleter.delete_tree(directory)

    return delete


def prepare_session_end(member: Any, keys: int) -> Callable[[], None]:
    client = four_apis.client("zookeeper", member)
    client.create("tree", {f"key{number:07}": "v" * 100 for number in range(keys)}, ephemeral=True)
    connection = client.session.connection

    def close() -> None:
        connection.write(connection.request("closeSession", ())[1])
        expect(connection.receive(300).error == 0, "the session was not closed")

    return close


def prepare_restore(member: Any, instances: int) -> Callable[[], None]:
    port = member.ports["consul"]
    for first in range(0, instances, INSTANCES_PER_NODE):
        node = f"node{first}"
        steps: list[Any] = [{"Node": {"Verb": "set", "Node": {"Node": node, "Address": "127.0.0.1"}}}]
        for number in range(first, min(first + INSTANCES_PER_NODE, instances)):
            service = {"ID": f"instance{number}", "Service": f"service{number % 500}", "Port": 80}
            check = {"Node": node, "CheckID": f"check{number}", "Name": "up", "ServiceID": service["ID"], "Status": "passing"}
            steps += [{"Service": {"Verb": "set", "Node": node, "Service": service}}, {"Check": {"Verb": "set", "Check": check}}]
        Client(port).put("txn", steps)
    snapshot = request(port, "GET", "/v1/snapshot")[1]
    return lambda: expect(request(port, "PUT", "/v1/snapshot", snapshot)[0] == 200, "the restore has failed")


def write_steadily(api: str, member: Any, is_over: Any, results: Any) -> None:
    """Reports the due time and the latency of each write."""
    clients = [four_apis.client(api, member) for _ in range(CONNECTIONS)]
    clients[0].create("load", {member.name: ""})
    start, samples = time.monotonic(), []

    def write(first: int) -> None:
        for number in itertools.count(first, CONNECTIONS):
            due = start + number / WRITES_PER_SECOND
            if is_over.is_set() and due > time.monotonic():
                return
            time.sleep(max(0.0, due - time.monotonic()))
            clients[first].put("load", member.name, str(number))
            samples.append((due, time.monotonic() - due))

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(write, range(CONNECTIONS)))
    results.put(samples)


def summary(samples: list[tuple[float, float]], start: float, end: float) -> str:
    times = sorted(1000 * latency for due, latency in samples if start <= due <= end)
    if not times:
        return "no write"
    return f"p50 {times[len(times) // 2]:.1f}, p99 {times[len(times) * 99 // 100]:.1f}, max {times[-1]:.1f} ms"


def measure(name: str, options: argparse.Namespace) -> None:
    other = "etcd" if name in ("zookeeper", "session") else "zookeeper"
    with Secured(Mix(), size=options.members, flags=[f"--quota-backend-bytes={16 << 30}"]) as cluster:
        leader = cluster.leader()
        if name == "restore":
            run = prepare_restore(leader, options.instances)
        elif name == "session":
            run = prepare_session_end(leader, options.keys)
        else:
            run = prepare_deletion(name, leader, options.keys)
        is_over = multiprocessing.Event()
        results: multiprocessing.Queue[list[tuple[float, float]]] = multiprocessing.Queue()
        for member in cluster.members:
            multiprocessing.Process(target=write_steadily, args=(other, member, is_over, results), daemon=True).start()
        # The idle ZooKeeper session has a timeout of 10 s.
        time.sleep(min(options.pause / 2, 3))
        start = time.monotonic()
        run()
        end = time.monotonic()
        time.sleep(options.pause)
        is_over.set()
        samples = [sample for _ in cluster.members for sample in results.get(timeout=120)]
    print(f"{name}: {end - start:.1f} s; writes to {other} meanwhile: {summary(samples, start, end)}; "
          f"afterward: {summary(samples, end, end + options.pause)}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--members", type=int, default=3, choices=(1, 3))
    parser.add_argument("--keys", type=int, default=500_000)
    parser.add_argument("--instances", type=int, default=50_000)
    parser.add_argument("--pause", type=float, default=10, metavar="SECONDS", help="time measured after the operation (10)")
    parser.add_argument("--only", type=lambda text: text.split(","), default=OPERATIONS)
    options = parser.parse_args()
    if not set(options.only) <= set(OPERATIONS):
        parser.error(f"--only takes some of {','.join(OPERATIONS)}")
    if min(options.keys, options.instances, options.pause) <= 0:
        parser.error("--keys, --instances and --pause must be positive")
    places.require_optimized(places.synod())
    for name in options.only:
        measure(name, options)


if __name__ == "__main__":
    main()

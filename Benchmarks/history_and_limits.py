#!/usr/bin/env python3
"""What the change history costs a put, and what a client beyond its rate limit costs another client.

    python3 Benchmarks/history_and_limits.py [--turns N] [--scale X] [--members N] [--only history|limits]

History: a cluster with the history and one without it get the same etcd puts in short, alternating turns. The history is
limited to 4 MiB and is full from the start, so the cost of trimming it is included. The result is the ratio of their CPU
times, with its 95% confidence interval.

Limits: one client sends one put at a time, in turns alone, beside a client that sends as many puts as its limit allows, and
beside one that sends ten times as many.
"""

import argparse
import itertools
import json
import math
import multiprocessing
import os
import socket
import statistics
import sys
import time
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "Tests", "System"))

from harness import places
from harness.gateway import encode
from harness.servers import Cluster
from load import generate

ONLY_ETCD = ["--apis=etcd"]
# Requests in flight, and the puts of one turn at --scale 1.
LOADS = {1: 256, 256: 10_000}
WARM_UP_PUTS, HISTORY_BYTES = 150_000, 4 << 20
KEYS, VALUE_BYTES = 50_000, 256
# A turn lasts several seconds, because a client may send one second's requests at once after a pause.
LIMIT_TURNS, LIMIT_PUTS = 3, 12_000
LIMIT, NEIGHBOR_ADDRESS = 200, "127.0.0.2"


def put(port: int, count: int, in_flight: int, seed: int) -> Any:
    connections = min(in_flight, 16)
    return generate(
        port, count, connections, in_flight // connections, keys=KEYS, key="bench/", value_bytes=VALUE_BYTES, seed=seed
    )


def cpu_seconds(cluster: Any) -> float:
    return float(sum(member.cpu_seconds() for member in cluster.members))


def measure_history(options: argparse.Namespace) -> None:
    with (
        Cluster("synod", options.members, [*ONLY_ETCD, f"--history-max-bytes={HISTORY_BYTES}"]) as recording,
        Cluster("synod", options.members, [*ONLY_ETCD, "--history-retention=0"]) as plain,
    ):
        clusters = [recording, plain]
        ports = [each.leader().client_port for each in clusters]
        for port in ports:
            put(port, max(256, int(WARM_UP_PUTS * options.scale)), 256, 0)
        for in_flight, full_count in LOADS.items():
            count = max(256, int(full_count * options.scale))
            # A server flushes during the other one's turn too, so the clocks are read after both have had theirs.
            clocks = [[cpu_seconds(each) for each in clusters]]
            for turn in range(options.turns):
                for port in ports[:: 1 if turn % 2 else -1]:
                    put(port, count, in_flight, turn + 1)
                clocks.append([cpu_seconds(each) for each in clusters])
            turns = [(after[0] - before[0], after[1] - before[1]) for before, after in itertools.pairwise(clocks)]
            with_history, without = (statistics.mean(each) for each in zip(*turns, strict=True))
            ratio = with_history / without
            error = 2 * statistics.stdev(first - ratio * second for first, second in turns) / math.sqrt(len(turns)) / without
            print(
                f"history, {in_flight} in flight: {with_history * 1e6 / count:.1f} µs with, {without * 1e6 / count:.1f} µs without, "
                f"ratio {ratio:.3f} ({ratio - error:.3f} to {ratio + error:.3f})",
                flush=True,
            )


def neighbor(port: int, rate: int, counts: Any) -> None:
    """Counts the admitted and the refused puts. Its connections take turns, so that a put does not delay the next request."""
    links = [socket.create_connection(("127.0.0.1", port), source_address=(NEIGHBOR_ADDRESS, 0)) for _ in range(16)]
    body = json.dumps({"key": encode("flood"), "value": encode("x" * VALUE_BYTES)})
    request = f"POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()
    start = time.monotonic()
    for sent in itertools.count():
        link = links[sent % len(links)]
        if sent >= len(links):
            # The client shares the server's cores, so it does not spend time on parsing.
            counts[b"HTTP/1.1 200" not in link.recv(65536)] += 1
        time.sleep(max(0.0, start + sent / rate - time.monotonic()))
        link.sendall(request)


def measure_limits(options: argparse.Namespace) -> None:
    with Cluster(
        "synod", options.members, [*ONLY_ETCD, f"--client-rate-limits=address:{NEIGHBOR_ADDRESS}={LIMIT}"]
    ) as cluster:
        port, counts = cluster.leader().client_port, multiprocessing.RawArray("q", 2)
        times: dict[int, list[int]] = {0: [], LIMIT: [], 10 * LIMIT: []}
        for turn, rate in enumerate(list(times) * LIMIT_TURNS):
            other = multiprocessing.Process(target=neighbor, args=(port, rate, counts), daemon=True)
            if rate:
                other.start()
            times[rate] += put(port, max(256, int(LIMIT_PUTS * options.scale)), 1, turn)[1]
            if rate:
                other.kill()
    alone, within, beyond = (statistics.quantiles(each, n=100)[98] / 1000 for each in times.values())
    print(
        f"limits: p99 {alone:.2f} ms alone, {within:.2f} ms beside a client at its limit, {beyond:.2f} ms beside one at ten "
        f"times its limit; {counts[1]} of {sum(counts)} puts refused"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--turns", type=int, default=150, choices=range(2, 1000), metavar="N")
    parser.add_argument("--scale", type=float, default=1.0, help="times the number of requests")
    parser.add_argument("--only", choices=("history", "limits"))
    parser.add_argument("--members", type=int, default=1, choices=(1, 3))
    options = parser.parse_args()
    places.require_optimized(places.synod())
    if options.only != "limits":
        measure_history(options)
    if options.only != "history":
        measure_limits(options)


if __name__ == "__main__":
    main()

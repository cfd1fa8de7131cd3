#!/usr/bin/env python3
"""What the change history costs a put, and what a client beyond its rate limit costs another client.

    python3 Benchmarks/history_and_limits.py [--turns N] [--scale X] [--members N]

History: a cluster with the history and one without it get the same etcd puts in short, alternating turns. The history is
limited to 4 MiB and is full from the start, so the cost of trimming it is included. The result is the ratio of their CPU
times, with its 95% confidence interval.

Limits: one client sends one put at a time, in turns alone and beside a client that sends ten times its limit of puts.
"""

import argparse
import http.client
import itertools
import json
import math
import multiprocessing
import os
import statistics
import sys
import time
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "Tests", "System"))

from harness.gateway import encode
from harness.servers import Cluster
from load import generate

ONLY_ETCD = ["--apis=etcd"]
# Requests in flight, and the puts of one turn at --scale 1.
LOADS = {1: 256, 256: 10_000}
WARM_UP_PUTS, HISTORY_BYTES = 150_000, 4 << 20
KEYS, VALUE_BYTES = 50_000, 256
LIMIT, FLOOD_ADDRESS = 200, "127.0.0.2"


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


def flood(port: int, is_on: Any, counts: Any) -> None:
    """Counts the admitted and the refused puts. Its connections take turns, so that a put does not delay the next request."""
    links = [http.client.HTTPConnection("127.0.0.1", port, source_address=(FLOOD_ADDRESS, 0)) for _ in range(16)]
    body = json.dumps({"key": encode("flood"), "value": encode("x" * VALUE_BYTES)}).encode()
    while is_on.wait():
        start, sent = time.monotonic(), 0
        while is_on.is_set() or sent < len(links):
            link = links[sent % len(links)]
            if sent >= len(links):
                response = link.getresponse()
                response.read()
                counts[response.status != 200] += 1
            time.sleep(max(0.0, start + sent / (10 * LIMIT) - time.monotonic()))
            link.request("POST", "/v3/kv/put", body)
            sent += 1
        for link in links:
            link.getresponse().read()


def measure_limits(options: argparse.Namespace) -> None:
    with Cluster("synod", options.members, [*ONLY_ETCD, f"--client-rate-limits=address:{FLOOD_ADDRESS}={LIMIT}"]) as cluster:
        port, is_on, counts = cluster.leader().client_port, multiprocessing.Event(), multiprocessing.RawArray("q", 2)
        flooder = multiprocessing.Process(target=flood, args=(port, is_on, counts), daemon=True)
        flooder.start()
        times: dict[bool, list[int]] = {False: [], True: []}
        flooded_seconds = 0.0
        for turn in range(2 * options.turns):
            is_flooded, start = turn % 2 == 1, time.monotonic()
            (is_on.set if is_flooded else is_on.clear)()
            times[is_flooded] += put(port, max(256, int(LOADS[1] * options.scale)), 1, turn)[1]
            flooded_seconds += is_flooded * (time.monotonic() - start)
        flooder.kill()
    alone, beside = (statistics.quantiles(times[each], n=100)[98] / 1000 for each in (False, True))
    print(
        f"limits: p99 {alone:.2f} ms alone, {beside:.2f} ms beside {sum(counts) / flooded_seconds:.0f} puts a second of which "
        f"{counts[1] / flooded_seconds:.0f} are refused, ratio {beside / alone:.2f}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--turns", type=int, default=50, choices=range(2, 1000), metavar="N")
    parser.add_argument("--scale", type=float, default=1.0, help="times the number of requests")
    parser.add_argument("--members", type=int, default=1, choices=(1, 3))
    options = parser.parse_args()
    measure_history(options)
    measure_limits(options)


if __name__ == "__main__":
    main()

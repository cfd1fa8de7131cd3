"""The slowest puts, in runs that are long enough to meet several of the store's durable points, and what a large store costs.

tail: a fresh cluster for each number of keys and each server, one after the other, so that no server's work in the
background delays another's. Values have 100 bytes. One process holds 100,000, a million and ten million keys, three hold
100,000; --scale multiplies keys and requests. Memory of the process is RssAnon, that of files' pages RssFile.
At 256 in flight a run has a million puts, and three million among ten million keys.
A shared machine's speed changes by half between two rows. So the growth of Synod's CPU with the keys is measured apart: the
largest store and a fresh one of the smallest size take those puts in alternating turns.
After the runs a lone process is killed and started again; its files are still in the system's cache.
The row `bare` is the machine's floor (`bare_write.py`). A row says little where time was stolen (`stolen_time.py`).
"""

import argparse
import time
from typing import Any

import bare_write
import stolen_time
from binaries import column
from figures import PERCENTILES, Cell, cpu_seconds, processes, revision
from harness.report import expect
from harness.servers import Cluster, Member
from load import generate

OPERATIONS = ["tail"]
KEYS = {1: (100_000, 1_000_000, 10_000_000), 3: (100_000,)}
# In flight: connections and streams on each, and requests.
SHAPES = {1: (1, 50_000), 256: (16, 1_000_000)}
# A large store's durable points are further apart, and a run at 256 in flight must meet several.
LEAST_PUTS_PER_KEY = 0.3
TURNS = 20
FLAGS = [f"--quota-backend-bytes={16 << 30}"]
PREFIX = "bench/random/"
HEAD = (f"{'keys':>10}{'in flight':>10}  {column('server')}{'ops/s':>9}"
        + "".join(f"{name + ' ms':>10}" for name in [*PERCENTILES, "worst"]) + f"{'CPU µs':>8}{'stolen %':>10}")

Figures = dict[str, float]


def scaled(count: int, options: argparse.Namespace) -> int:
    # In a smoke run only the largest store has more keys than there are requests in flight.
    return max(256, count // 20_000) if options.smoke else max(1_000, int(count * options.scale))


def length_of_run(keys: int, in_flight: int, options: argparse.Namespace) -> int:
    return max(scaled(SHAPES[in_flight][1], options), round(keys * LEAST_PUTS_PER_KEY) if in_flight > 1 else 0)


def put(cluster: Cluster, count: int, keys: int, in_flight: int, **options: Any) -> Figures:
    """Puts at the leader, to keys that are drawn evenly unless they are asked for `in_order`."""
    width = SHAPES[in_flight][0]
    before, cpu, cell = revision(cluster), cpu_seconds(cluster), Cell()
    ticks = stolen_time.ticks()
    said, times = generate(
        cluster.leader().client_port, count, width, width, keys=keys, key=PREFIX, value_bytes=100, patience=120, **options)
    cell.add(said["seconds"], cpu_seconds(cluster) - cpu, times)
    expect(revision(cluster) - before == count, f"the revision did not grow by {count}")
    return {**cell.figures(), "worst": said["worst"] / 1000, "stolen": stolen_time.percent_since(ticks)}


def fill(cluster: Cluster, keys: int) -> Figures:
    return put(cluster, keys, keys, 256, in_order=True)


def cpu_in_turns(kind: str, large: Cluster, most: int, fewest: int, options: argparse.Namespace) -> Figures:
    """Microseconds for a put. They include what a server does while the other has its turn."""
    with Cluster(kind, 1, FLAGS) as small:
        fill(small, fewest)
        runs = {"most keys": (large, most), "fewest keys": (small, fewest)}
        turns = 1 if options.smoke else TURNS
        counts = {name: max(256, length_of_run(keys, 256, options) // turns) for name, (_, keys) in runs.items()}
        before = {name: cpu_seconds(cluster) for name, (cluster, _) in runs.items()}
        for turn in range(turns):
            for name, (cluster, keys) in runs.items():
                put(cluster, counts[name], keys, 256, seed=1_000 + turn)
        return {
            name: (cpu_seconds(cluster) - before[name]) * 1e6 / (counts[name] * turns)
            for name, (cluster, _) in runs.items()}


def print_growth(kind: str, cpu: Figures, fewest: int) -> None:
    large, small = cpu["most keys"], cpu["fewest keys"]
    print(f"{'':>22}{column(kind)}in turns with a store of {fewest:,} keys: CPU {large:.1f} µs and {small:.1f}, "
          f"{large / max(small, 0.1):.2f} times as much", flush=True)


def mebibytes(member: Member) -> Figures:
    names = {"peak": "VmHWM", "process": "RssAnon", "files' pages": "RssFile"}
    return {name: member.reading(field) / 1024 for name, field in names.items()}


def restart(cluster: Cluster) -> Figures:
    """Seconds from the start after kill -9 to the first linearizable read."""
    (member,), before = cluster.members, revision(cluster)
    member.kill()
    begun = time.monotonic()
    member.start()
    cluster.wait_ready(timeout=600)
    seconds = time.monotonic() - begun
    return {"seconds": seconds, "puts lost": before - revision(cluster)}


def print_load(keys: int, in_flight: int, kind: str, figures: Figures) -> None:
    waits = "".join(f"{figures[name]:>10.2f}" for name in [*PERCENTILES, "worst"])
    costs = f"{figures['cpu']:>8.1f}{figures['stolen']:>10.1f}"
    print(f"{keys:>10,}{in_flight:>10}  {column(kind)}{figures['rate']:>9.0f}{waits}{costs}", flush=True)


def measure_one(
    kind: str, size: int, keys: int, key_counts: list[int], options: argparse.Namespace
) -> dict[str, Figures]:
    rows = {}
    with Cluster(kind, size, FLAGS) as cluster:
        fill(cluster, keys)
        for in_flight in (flight for flight in SHAPES if flight in options.in_flight):
            count = length_of_run(keys, in_flight, options)
            rows[str(in_flight)] = put(cluster, count, keys, in_flight, seed=in_flight)
            print_load(keys, in_flight, kind, rows[str(in_flight)])
        rows["MiB"] = mebibytes(cluster.leader())
        print(f"{'':>22}{column(kind)}MiB: " + ", ".join(f"{name} {value:.0f}" for name, value in rows["MiB"].items()), flush=True)
        if kind == "synod" and keys == max(key_counts) > min(key_counts) and 256 in options.in_flight:
            rows["in turns"] = cpu_in_turns(kind, cluster, keys, min(key_counts), options)
            print_growth(kind, rows["in turns"], min(key_counts))
        if size == 1:
            rows["restart"] = restart(cluster)
            seconds, lost = rows["restart"].values()
            print(f"{'':>22}{column(kind)}back after kill -9 in {seconds:.1f} s, {lost} answered puts lost", flush=True)
            expect(lost == 0 or kind.startswith("etcd"), "Synod has lost puts that it had answered")
    return rows


def measure(kinds: list[str], size: int, options: argparse.Namespace) -> dict[int, dict[str, dict[str, Figures]]]:
    """{keys: {server: {in flight, "MiB", "in turns" or "restart": figures}}}"""
    print(f"{processes(size)}, long runs of puts\n{HEAD}", flush=True)
    if size == 1 and 1 in options.in_flight:
        print_load(0, 1, "bare", bare_write.measure(scaled(SHAPES[1][1], options)))
    key_counts = list(dict.fromkeys(scaled(count, options) for count in KEYS.get(size, KEYS[3])))
    return {keys: {kind: measure_one(kind, size, keys, key_counts, options) for kind in kinds} for keys in key_counts}

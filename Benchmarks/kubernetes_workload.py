"""The load of a Kubernetes cluster of 100,000 nodes on its store, sent by `load kubernetes` in Benchmarks/Load.

The requests are those of kube-apiserver, and go to all members in turn (with --no-spread, to the leader):

    node leases    100,000 of 560 bytes, each updated in turn by a compare-and-swap transaction, at --rate
    pods           10,000 of 8 KiB, each created, updated four times and deleted, at 1/13 of --rate
    events         740 bytes, created at 1/65 of --rate, with one etcd lease for up to 1,000 events or 60 s
    watches        one on each resource, with prev_kv and progress notifications
    cache reads    each second for leases and for pods: a read of the revision, then progress requests for the watcher
    lists          one every 30 s, in turn: leases and pods in pages of 10,000 and by RangeStream, events in pages of 500,
                   and a count of the events. A server without RangeStream gets a paged list instead.
    compaction     a transaction on compact_rev_key, then a compaction up to the revision of the previous round

--scale multiplies the numbers of nodes and pods and the default rate.

The loop is open: requests are due at a fixed rate, and latency counts from that time, so a stall counts against every
request that it delays. The generator writes to its sockets once in --send-interval, and the row `send delay` shows what that
adds. Watcher lag runs from the time at which a put was due to the arrival of its event. Percentiles are exact to 0.8%.

The API server first compacts real history in its third round. The measurement therefore starts after a warm-up of 1.25
compaction intervals, so that ten minutes include two full compactions. The store holds up to two intervals of history.

Every transaction must succeed. Each watcher must receive exactly the acknowledged changes, in order and with the right
prev_kv. Lists must be complete and sorted, and every value must be intact. A server sustains a rate if the p99 latency of
each kind of write is under --latency-bound and the p99 watcher lag is under twice that. --find-rate searches for the highest
such rate to within 10%, with a fresh cluster and a whole run for each trial.

`apiserver_capture.py` records the requests of a real kube-apiserver and of this workload through a proxy, and compares the
fields that they set and the sizes of their values. With Kubernetes 1.34.3, both send the same kinds of request for leases,
pods, events and compaction, and the sizes agree: 562 bytes for a lease, 738 for an event, and 7.3 to 8.9 kB for a pod with
two containers. The differences are:

- That API server does not use RangeStream, and watches events in the store only for a client that watches them.
- The API server also reads and watches compact_rev_key and asks for Status when it starts, and watches some 50 other resources.
- The API server repeats a transaction when its cache was stale. In the workload, no comparison fails.
- The capture gives no rates. Those of leases and pods are a large cluster's; those of events and lists are assumptions.
"""

import argparse
import json
import math
import shutil
import subprocess
import tempfile
from collections.abc import Callable
from typing import Any

from binaries import label
from figures import cpu_seconds, processes
from harness.report import expect
from harness.servers import Cluster
from load import GENERATOR

OPERATIONS = ["kubernetes"]
NODES, PODS, RATE = 100_000, 10_000, 13_000
LEASE_UPDATES_PER_POD_CHANGE, LEASE_UPDATES_PER_EVENT = 13, 65
# What the store grows by for one lease update and its share of the pods and events, with keys and indexes.
STORED_BYTES_PER_LEASE_UPDATE = 1_600
WARM_UP_INTERVALS = 1.25
WRITES = ("lease update", "pod change", "event creation")
LATENCIES = ("p50", "p99", "p99.9", "max")
SEARCH_PRECISION, MAX_TRIALS = 1.1, 12

Figures = dict[str, Any]


def add_arguments(parser: argparse.ArgumentParser, number: Callable[..., float]) -> None:
    def seconds(text: str) -> float:
        return number(text, float, 0.001, 36_000)

    group = parser.add_argument_group("kubernetes")
    group.add_argument("--rate", type=number, help="lease updates per second (13,000 times --scale)")
    group.add_argument("--duration", type=seconds, default=600, metavar="SECONDS", help="time of the measurement (600)")
    group.add_argument("--warm-up", type=lambda text: number(text, float, 0, 36_000), metavar="SECONDS",
                       help="time under load before the measurement (1.25 compaction intervals)")
    group.add_argument("--compaction-interval", type=seconds, default=300, metavar="SECONDS",
                       help="time between compactions (300)")
    group.add_argument("--list-interval", type=seconds, default=30, metavar="SECONDS", help="time between lists (30)")
    group.add_argument("--send-interval", type=lambda text: number(text, int, 1, 1_000), default=1, metavar="MS",
                       help="time between the generator's writes to its sockets (1)")
    group.add_argument("--watchers", type=lambda text: number(text, int, 1, 50), default=1,
                       help="watchers of each resource, one for each API server (1)")
    group.add_argument("--latency-bound", type=number, default=50, metavar="MS", help="p99 of a sustained rate (50)")
    group.add_argument("--find-rate", action="store_true", help="search for the highest sustained rate, starting at --rate")


def generator_flags(rate: int, options: argparse.Namespace) -> dict[str, int]:
    warm_up = WARM_UP_INTERVALS * options.compaction_interval if options.warm_up is None else options.warm_up
    seconds = {"warm-up": warm_up, "duration": options.duration, "compaction": options.compaction_interval,
               "list": options.list_interval, "patience": 5 if options.find_rate else 30}
    if options.smoke:
        seconds = {"warm-up": 0, "duration": 0.7, "compaction": 0.6, "list": 0.1, "patience": 60}
    return {
        "nodes": math.ceil(NODES * options.scale), "pods": math.ceil(PODS * options.scale), "lease-rate": rate,
        "pod-rate": math.ceil(rate / LEASE_UPDATES_PER_POD_CHANGE), "event-rate": math.ceil(rate / LEASE_UPDATES_PER_EVENT),
        "watchers": options.watchers, "send-ms": options.send_interval,
        **{f"{name}-ms": round(value * 1000) for name, value in seconds.items()}}


def generator_command(ports: list[int], flags: dict[str, int]) -> list[str]:
    words = [word for name, value in flags.items() for word in (f"--{name}", str(value))]
    return [GENERATOR, "kubernetes", "--port", ",".join(map(str, ports)), *words]


def quota_bytes(size: int, flags: dict[str, int]) -> int:
    """A quota that the run cannot reach, even if compaction frees nothing."""
    run_seconds = (flags["warm-up-ms"] + flags["duration-ms"]) / 1000
    growth = flags["lease-rate"] * STORED_BYTES_PER_LEASE_UPDATE
    needed = size * growth * min(run_seconds, 2 * flags["compaction-ms"] / 1000)
    free = shutil.disk_usage(tempfile.gettempdir()).free
    if needed > 0.8 * free:
        print(f"notice: the stores need about {needed / 1e9:.0f} GB, and {free / 1e9:.0f} GB of disk space are free")
    return (8 << 30) + round(3 * growth * run_seconds)


def print_progress(report: Figures) -> None:
    rows = report["rows"]
    parts = [f"{name} p99 {rows[name]['p99']:.1f}, max {rows[name]['max']:.0f}"
             for name in ("lease update", "watcher lag") if name in rows]
    parts += [f"{name} {rows[name]['max']:.0f}" for name in ("paged list", "streamed list", "compaction") if name in rows]
    print(f"{report['seconds']:>8.0f} s, in ms: {'; '.join(parts) or 'no response'}", flush=True)


def run_generator(cluster: Cluster, ports: list[int], flags: dict[str, int]) -> tuple[Figures, float]:
    """The generator's result, and the CPU seconds of all members during the measurement."""
    result: Figures = {}
    cpu_at_start = None
    command = generator_command(ports, flags)
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as generator:
        assert generator.stdout and generator.stderr
        try:
            for report in map(json.loads, generator.stdout):
                if report["type"] == "start":
                    cpu_at_start = cpu_seconds(cluster)
                elif report["type"] == "progress":
                    print_progress(report)
                else:
                    result = report
            expect(generator.wait() == 0, generator.stderr.read().strip())
        finally:
            generator.kill()
    return result, 0 if cpu_at_start is None else cpu_seconds(cluster) - cpu_at_start


def shortfall(result: Figures, bound: float) -> str | None:
    """Why the rate was not sustained, or None if it was."""
    if result["overload"]:
        return str(result["overload"])
    for name, limit in {**dict.fromkeys(WRITES, bound), "watcher lag": 2 * bound}.items():
        if name in result["rows"] and result["rows"][name]["p99"] >= limit:
            return f"the p99 of {name} is not under {limit} ms"
    return None


def run(kind: str, size: int, rate: int, options: argparse.Namespace) -> Figures:
    flags = generator_flags(rate, options)
    print(f"{label(kind)}, {processes(size)}, {flags['nodes']:,} nodes: {rate:,} lease updates, "
          f"{flags['pod-rate']:,} pod changes and {flags['event-rate']:,} events a second", flush=True)
    with Cluster(kind, size, [f"--quota-backend-bytes={quota_bytes(size, flags)}"]) as cluster:
        ports = [member.client_port for member in (cluster.members if options.spread else [cluster.leader()])]
        result, server_cpu = run_generator(cluster, ports, flags)
        expect(all(member.running for member in cluster.members), "a member has exited")
        memory = {name: max(member.reading(field) for member in cluster.members) / 1024
                  for name, field in (("peak MiB", "VmHWM"), ("anonymous MiB", "RssAnon"))}
    seconds = max(result["seconds"], 1e-9)
    writes = max(1, sum(row["count"] for name, row in result["rows"].items() if name in WRITES))
    figures: Figures = {
        "rows": {name: {"rate": row["count"] / seconds, **row} for name, row in result["rows"].items()},
        "server": {"cores": server_cpu / seconds, "cpu": server_cpu / writes * 1e6, **memory},
        "generator": {"cores": result["cpu"] / seconds, "cpu": result["cpu"] / writes * 1e6}}
    if reason := shortfall(result, options.latency_bound):
        figures["not sustained"] = reason
    print_figures(figures)
    return figures


def print_figures(figures: Figures) -> None:
    print(f"{'':<17}{'count':>11}{'per second':>12}" + "".join(f"{name + ' ms':>10}" for name in LATENCIES))
    for name, row in figures["rows"].items():
        print(f"{name:<17}{row['count']:>11,}{row['rate']:>12.1f}" + "".join(f"{row[name]:>10.2f}" for name in LATENCIES))
    server, generator = figures["server"], figures["generator"]
    print(f"CPU of all members: {server['cores']:.2f} cores, {server['cpu']:.1f} µs per write; "
          f"of the generator: {generator['cores']:.2f} cores, {generator['cpu']:.1f} µs per write")
    print(f"memory of one member: peak {server['peak MiB']:.0f} MiB with mapped files, "
          f"{server['anonymous MiB']:.0f} MiB anonymous at the end")
    print(f"not sustained: {figures['not sustained']}\n" if "not sustained" in figures else "sustained\n", flush=True)


def highest_rate(first: int, is_sustained: Callable[[int], bool]) -> int:
    """Doubles or halves the rate until the outcome changes, and then bisects. The result is 0 if no trial was sustained."""
    low, high, rate = 0, math.inf, first
    for _ in range(MAX_TRIALS):
        low, high = (rate, high) if is_sustained(rate) else (low, rate)
        rate = 2 * low if high == math.inf else round(math.sqrt(low * high)) if low else rate // 2
        if high <= low * SEARCH_PRECISION or not low < rate < high:
            break
    return low


def search(kind: str, size: int, first: int, options: argparse.Namespace) -> Figures:
    trials: dict[int, Figures] = {}

    def is_sustained(rate: int) -> bool:
        trials[rate] = run(kind, size, rate, options)
        return "not sustained" not in trials[rate]

    rate = highest_rate(first, is_sustained)
    print(f"{label(kind)}: the highest sustained rate is {rate:,} lease updates a second ({len(trials)} trials)\n")
    return {"rate": rate, "trials": trials}


def measure(kinds: list[str], size: int, options: argparse.Namespace) -> dict[str, Figures]:
    rate = options.rate or (200 if options.smoke else math.ceil(RATE * options.scale))
    return {kind: (search if options.find_rate else run)(kind, size, rate, options) for kind in kinds}

"""Chubby's clients and the library for Swift, by the programs of `Clients`."""

import argparse
import os
import shutil
import statistics
import subprocess
import tempfile
from typing import Any

import built
from figures import cpu_seconds, processes
from harness import places
from harness.cells import Cell
from load import GENERATOR, generate
from many_sessions import measure_sessions

SERVERS = ["synod"]
OPERATIONS = ["cell", "cachers", "sessions", "swift-client"]
FOLDER = os.path.join(places.ROOT, "Benchmarks", "Clients")
SWIFT = built.program("Clients", "ClientLoad")
# Name, load, workers, bytes of a file, operations at --scale 1. The writes are those of "Paxos Made Live", table 1.
ROWS = [
    *((f"SetContents, {size:,} bytes", "SetContents", workers, size, 1_500 * min(workers, 4))
      for workers, size in ((1, 5), (10, 5), (20, 5), (1, 8192), (4, 8192), (1, 32768))),
    ("a read from the cache", "cached", 1, 100, 200_000), ("a read at the master", "GetSequencer", 1, 100, 3_000),
    ("Open and Close", "Open", 1, 100, 1_500), ("Acquire and Release", "Acquire", 1, 100, 1_000),
    ("a session begun and ended", "CreateSession", 1, 100, 300)]


def find(_: str) -> None:
    """Synod is always there."""


def unmet(_: argparse.Namespace) -> str | None:
    """What is not on this machine and is needed, or None."""
    return None if os.access(SWIFT, os.X_OK) and os.access(GENERATOR, os.X_OK) else "the loads are not built: `make load client-load`"


def run(program: str, *words: object) -> list[float]:
    """Seconds, the client's CPU seconds, and the median of an operation."""
    done = subprocess.run([program, *map(str, words)], check=True, stdout=subprocess.PIPE, text=True, timeout=900)
    return [float(word) for word in done.stdout.split()]


def operations(cell: Cell, scale: float) -> dict[str, Any]:
    print(f"{'':28} workers      ops/s   p50 ms  servers' CPU µs")
    figures = {}
    for name, load, workers, size, count in ROWS:
        count, cpu = max(1, int(count * scale) // workers) * workers, cpu_seconds(cell)
        seconds, _, median = run(SWIFT, load, cell.cell_endpoints, workers, count, size)
        row = figures[f"{name} {workers}"] = {"ops/s": count / seconds, "p50 ms": median * 1e3, "CPU µs": (cpu_seconds(cell) - cpu) / count * 1e6}
        print(f"{name:28} {workers:7} {row['ops/s']:10,.0f} {row['p50 ms']:8.3f} {row['CPU µs']:16.0f}", flush=True)
    return figures


def go_client(folder: str) -> str | None:
    """Built against Debian's sources of etcd's client, where they are."""
    if shutil.which("go") and os.path.isdir("/usr/share/gocode/src/go.etcd.io/etcd/clientv3"):
        subprocess.run(["go", "build", "-o", f"{folder}/load", os.path.join(FOLDER, "go", "main.go")], check=True,
                       env={**os.environ, "GO111MODULE": "off", "GOPATH": "/usr/share/gocode"})
        return f"{folder}/load"
    print("notice: without golang-go and golang-etcd-server-dev there is no client for Go to compare with")
    return None


def client_cpu(cell: Cell, program: str, load: str, in_flight: int, count: int) -> float:
    """Microseconds for a put or an event. A watcher's events come from our own generator."""
    member = cell.master()
    if load == "put":
        return run(program, load, member.endpoint, in_flight, count, 256)[1] / count * 1e6
    with subprocess.Popen([program, load, member.endpoint, "1", str(count), "256"], stdout=subprocess.PIPE, text=True) as watcher:
        watcher.stdout.readline()
        generate(member.client_port, count, connections=1, streams=in_flight, key="bench/", keys=1000, value_bytes=256)
        return float(watcher.communicate(timeout=120)[0].split()[1]) / count * 1e6


def clients(cell: Cell, options: argparse.Namespace) -> dict[str, Any]:
    figures = {}
    with tempfile.TemporaryDirectory() as folder:
        programs = {name: path for name, path in (("SynodClient", SWIFT), ("Go", go_client(folder))) if path}
        for load in ("put", "watch"):
            for in_flight, count in ((1, 4_000), (64, 64_000)):
                count = max(1, int(count * options.scale) // in_flight) * in_flight
                rounds = [{name: client_cpu(cell, path, load, in_flight, count) for name, path in programs.items()} for _ in range(options.rounds)]
                row = figures[f"{load} {in_flight}"] = {name: statistics.median(each[name] for each in rounds) for name in programs}
                ratio = f" ({row['SynodClient'] / row['Go']:.2f})" if "Go" in row else ""
                print(f"client's CPU, {load}, {in_flight} in flight: " + ", ".join(f"{name} {cpu:.1f} µs" for name, cpu in row.items()) + ratio, flush=True)
    return figures


def measure(_: list[str], size: int, options: argparse.Namespace) -> dict[str, Any]:
    """Everything of one cluster size, as --json writes it."""
    figures: dict[str, Any] = {}
    print(processes(size), flush=True)
    with Cell(size) as cell:
        if "cell" in options.operations:
            figures["cells"] = operations(cell, options.scale)
        if "cachers" in options.operations:
            cachers = 5 if options.smoke else 1_000
            figures["cachers ms"] = run(SWIFT, "cachers", cell.cell_endpoints, cachers, 11, 100)[2] * 1e3
            print(f"a write with {cachers:,} cachers, each on a connection of its own: {figures['cachers ms']:.1f} ms", flush=True)
        if "swift-client" in options.operations:
            figures["client CPU µs"] = clients(cell, options)
    if "sessions" in options.operations:
        with Cell(size) as cell:
            figures["sessions"] = measure_sessions(cell, max(100, int(90_000 * options.scale)), options.smoke)
    return figures

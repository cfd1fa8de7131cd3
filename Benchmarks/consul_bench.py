"""What Consul's clients ask most, of servers that hold 100,000 keys: Synod's and HashiCorp's.

`synod-leases` is Synod with `--lease-reads-clock-drift=1000`: its leader answers reads as HashiCorp's does, without asking the others.
Reads are compared only where they give the same guarantee. The row `consistent-get` has Synod's default reads beside Consul's
`?consistent`, and the row `consul-get` has Synod's lease reads beside Consul's default.
"""

import argparse
import contextlib
import os
import random
from collections.abc import Iterator
from typing import Any

import consul_growth
from figures import HEAD, Cell, cpu_seconds, memory, print_memory, print_own, print_row, processes
from harness import consul
from harness.consul import Agents, Consul
from load import GENERATOR, generate

SERVERS = ["synod", "synod-leases", "consul"]
LOADS = {"consul-put": "put", "consul-get": "get"}
# The rows of each operation, and the generator's request for each server in a row.
ROWS = {
    "consul-put": {"consul-put": dict.fromkeys(SERVERS, "put")},
    "consul-get": {
        "consistent-get": {"synod": "get", "consul": "consistent-get"},
        "consul-get": {"synod-leases": "get", "consul": "get"}},
}
OPERATIONS = [*LOADS, "growth"]
VALUE_BYTES, KEYS = 100, 100_000
# In flight: connections, and writes of all rounds at --scale 1.
SHAPES = {1: (1, 3_000), 64: (64, 24_000)}
READS_OF_A_WRITE = 4


def find(kind: str) -> None:
    """Raises Skip where the server is not on this machine."""
    if kind == "consul":
        consul.program()


def unmet(options: argparse.Namespace) -> str | None:
    """What is not on this machine and is needed, or None."""
    is_ready = os.access(GENERATOR, os.X_OK) or not set(LOADS) & set(options.operations)
    return None if is_ready else "the load generator is not built: `make load`"


def cluster(kind: str, size: int) -> Any:
    if kind == "consul":
        return Consul(size)
    return Agents(size, *(["--lease-reads-clock-drift=1000"] if kind == "synod-leases" else []))


class Keys:
    """A cluster that holds so many keys."""

    def __init__(self, cluster: Any, keys: int) -> None:
        self.cluster, self.keys = cluster, keys
        self.generate("put", 16, keys, in_order=True)

    def generate(self, operation: str, connections: int, count: int, **more: Any) -> Any:
        return generate(
            self.cluster.leading_port(), count, connections=connections, consul=operation, key="bench/", keys=self.keys,
            value_bytes=VALUE_BYTES, **more)

    def load(self, operation: str, connections: int, count: int, cell: Cell) -> float:
        """Adds to the cell, and says what the generator took."""
        cpu = cpu_seconds(self.cluster)
        said, times = self.generate(operation, connections, count, seed=random.randrange(1 << 32))
        cell.add(said["seconds"], cpu_seconds(self.cluster) - cpu, times)
        return said["cpu"] / count * 1e6


def measure(kinds: list[str], size: int, options: argparse.Namespace) -> dict[str, Any]:
    """Everything of one cluster size, as --json writes it."""
    figures = measure_loads(kinds, size, options) if set(LOADS) & set(options.operations) else {}
    if "growth" in options.operations and size == 1:
        # Leases change nothing for a single member.
        figures["growth"] = consul_growth.measure([kind for kind in kinds if kind != "synod-leases"], options)
    return figures


def rows(kinds: list[str], options: argparse.Namespace) -> Iterator[tuple[str, str, dict[str, str]]]:
    """The operation, the name and the requests of each row that has one of these servers."""
    for operation in (operation for operation in ROWS if operation in options.operations):
        for name, requests in ROWS[operation].items():
            if present := {kind: requests[kind] for kind in kinds if kind in requests}:
                yield operation, name, present


def measure_loads(kinds: list[str], size: int, options: argparse.Namespace) -> dict[str, Any]:
    keys = max(100 if options.smoke else 1_000, int(KEYS * options.scale))
    cells: dict[str, Any] = {}
    own: dict[int, list[float]] = {}
    with contextlib.ExitStack() as stack:
        started = {kind: stack.enter_context(cluster(kind, size)) for kind in kinds}
        held = {kind: Keys(cluster, keys) for kind, cluster in started.items()}
        print(f"{processes(size)}, {keys:,} keys\n{HEAD}", flush=True)
        for operation, name, requests in rows(kinds, options):
            for in_flight, (connections, writes) in SHAPES.items():
                count = writes * (READS_OF_A_WRITE if LOADS[operation] == "get" else 1)
                count = max(in_flight, int(count * options.scale / options.rounds))
                row = {kind: Cell() for kind in requests}
                for _ in range(options.rounds):
                    for kind, request in requests.items():
                        own.setdefault(in_flight, []).append(held[kind].load(request, connections, count, row[kind]))
                cells[f"{name} {in_flight}"] = {kind: cell.figures() for kind, cell in row.items()}
                print_row(name, str(in_flight), cells[f"{name} {in_flight}"])
        print_own(own)
        peaks = memory(started)
        print_memory(peaks)
    return {"cells": cells, "peak MiB": peaks}

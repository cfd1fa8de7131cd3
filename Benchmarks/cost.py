#!/usr/bin/env python3
"""Counts the instructions, allocations and system calls of a request to each API, under valgrind's callgrind.

    cost.py [--earlier PROGRAM] [--apis etcd,zookeeper] [--in-flight 32] [--top 10]

Each API gets a new member, which is a cluster of its own, and 100 keys with values of 256 bytes. Counting begins after a
warm-up and covers all threads. A write includes its share of the WAL and of the store flush. What the idle member executes
in the same time is measured first, and subtracted.

The counts depend far less on the machine's other work than the CPU time that bench.py reports. They leave out the kernel's
instructions and the misses of the CPU's caches. Valgrind runs one thread at a time, so a real server hands over work
between its threads in other batches. To see the remaining noise, pass the same program as --earlier.
"""

import argparse
import shutil
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path
from typing import Any, NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "Tests" / "System"))

from binaries import executable  # noqa: E402
from callgrind import Callgrind, parse  # noqa: E402
from cost_clients import CLIENTS, KEYS, Client, Send  # noqa: E402
from harness import places  # noqa: E402
from harness.servers import Cluster, free_port  # noqa: E402

# The store is flushed at most 5 s after a write.
FLUSH_SECONDS = 6.0
IDLE_SECONDS = 4.0
KEEP_ALIVE_SECONDS = 2.0


class Cost(NamedTuple):
    """Of one request, by function."""

    instructions: dict[str, float]
    allocations: dict[str, float]
    system_calls: dict[str, float]


class Driver:
    """Sends a client's requests or waits, and renews its session at the same rate in both cases."""

    def __init__(self, client: Client, in_flight: int) -> None:
        self.client, self.in_flight, self.renewed = client, in_flight, 0.0

    def keep_alive(self) -> None:
        if time.monotonic() >= self.renewed + KEEP_ALIVE_SECONDS:
            self.renewed = time.monotonic()
            self.client.keep_alive()

    def send(self, send: Send, requests: int) -> None:
        for first in range(0, requests, self.in_flight):
            self.keep_alive()
            send(range(first, min(first + self.in_flight, requests)))

    def wait(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.keep_alive()
            time.sleep(0.05)


def per_request(busy: Counter[str], idle: Counter[str], idle_share: float, requests: int) -> dict[str, float]:
    return {name: (busy[name] - idle[name] * idle_share) / requests for name in busy.keys() | idle.keys()}


def count_requests(callgrind: Callgrind, client: Client, options: argparse.Namespace) -> dict[str, tuple[Cost, Path]]:
    driver, operations = Driver(client, options.in_flight), client.reads | client.writes
    # Valgrind translates all code anew when counting begins, which delays the timers. That belongs to the warm-up.
    callgrind.begin()
    for send in operations.values():
        driver.send(send, max(min(KEYS, options.requests), options.in_flight))
    driver.wait(0 if options.smoke else FLUSH_SECONDS)
    callgrind.dump()
    driver.wait(0 if options.smoke else IDLE_SECONDS)
    idle_file, idle_seconds = callgrind.dump()
    dumps = {}
    for name, send in operations.items():
        driver.send(send, options.requests)
        driver.wait(FLUSH_SECONDS if name in client.writes and not options.smoke else 0)
        dumps[name] = callgrind.dump()
    idle, costs = parse(idle_file.read_text()), {}
    for name, (file, seconds) in dumps.items():
        busy, share = parse(file.read_text()), 0 if options.smoke else seconds / idle_seconds
        counts = (per_request(getattr(busy, kind), getattr(idle, kind), share, options.requests) for kind in Cost._fields)
        costs[name] = Cost(*counts), file
    return costs


def measure(program: str, label: str, api: str, options: argparse.Namespace) -> dict[str, Cost]:
    cluster = Cluster("synod", flags=["--listen-consul-dns="])
    member: Any = cluster.members[0]
    member.ports = {name: free_port() for name in ("zookeeper", "consul", "chubby")}
    member.flags = [f"--listen-{name}=127.0.0.1:{port}" for name, port in member.ports.items()]
    callgrind = Callgrind(program, Path(cluster.directory))
    member.binary = str(callgrind.launcher)
    with cluster:
        costs = count_requests(callgrind, CLIENTS[api](member), options)
        if options.profiles:
            options.profiles.mkdir(parents=True, exist_ok=True)
            for name, (_, file) in costs.items():
                shutil.copy(file, options.profiles / f"{label}-{api}-{name.replace(' ', '-')}.callgrind")
    return {name: cost for name, (cost, _) in costs.items()}


def print_row(request: str, label: str, cells: list[str]) -> None:
    print(f"{request:<32}{label:<9}" + "".join(f"{cell:>14}" for cell in cells), flush=True)


def totals(cost: Cost) -> list[float]:
    return [sum(counts.values()) for counts in cost]


def print_top(instructions: dict[str, float], count: int) -> None:
    names = sorted(instructions, key=lambda name: -abs(instructions[name]))[:count]
    demangled = subprocess.run(
        ["swift", "demangle", "--simplified"], input="\n".join(names), capture_output=True, text=True, check=True).stdout
    for name, readable in zip(names, demangled.splitlines(), strict=True):
        print(f"{instructions[name]:>12,.0f}  {readable[:110]}")


def print_costs(request: str, costs: dict[str, Cost], top: int) -> None:
    for label, cost in costs.items():
        instructions, allocations, system_calls = totals(cost)
        print_row(request, label, [f"{instructions:,.0f}", f"{allocations:.1f}", f"{system_calls:.2f}"])
    functions = costs["synod"].instructions
    if earlier := costs.get("earlier"):
        pairs = zip(totals(costs["synod"]), totals(earlier), strict=True)
        print_row(request, "ratio", [f"{now / before:.3f}" if before > 0 else "-" for now, before in pairs])
        names = functions.keys() | earlier.instructions.keys()
        functions = {name: functions.get(name, 0) - earlier.instructions.get(name, 0) for name in names}
    if top:
        print_top(functions, top)


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("it must be at least 1")
    return int(text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--earlier", metavar="PROGRAM", type=executable, help="compare with this build of synod")
    parser.add_argument("--apis", default=",".join(CLIENTS), help="the APIs to measure (default: %(default)s)")
    parser.add_argument("--requests", type=positive, default=2000, help="requests of each kind (default: %(default)s)")
    parser.add_argument("--in-flight", type=positive, default=1, help="requests that are sent at once (default: 1)")
    parser.add_argument("--top", metavar="COUNT", type=positive, default=0,
                        help="list the functions with the most instructions, or with --earlier the largest differences")
    parser.add_argument("--profiles", metavar="FOLDER", type=Path, help="keep the profiles for callgrind_annotate")
    parser.add_argument("--smoke", action="store_true", help="only show that the script works: wait for nothing")
    options = parser.parse_args()
    apis = options.apis.split(",")
    if unknown := set(apis) - CLIENTS.keys():
        parser.error(f"--apis: there is no API named {min(unknown)}; choose from {', '.join(CLIENTS)}")
    if not shutil.which("valgrind"):
        raise SystemExit("cost.py needs valgrind; install it with `apt-get install valgrind`")
    programs = {"synod": places.synod()} | ({"earlier": options.earlier} if options.earlier else {})
    if not options.smoke:
        for program in programs.values():
            places.require_optimized(program)
    print_row("per request", "program", ["instructions", "allocations", "system calls"])
    for api in apis:
        costs = {label: measure(program, label, api, options) for label, program in programs.items()}
        for name in costs["synod"]:
            print_costs(f"{api} {name}", {label: each[name] for label, each in costs.items()}, options.top)


if __name__ == "__main__":
    main()

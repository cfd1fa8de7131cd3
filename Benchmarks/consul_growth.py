"""The server's CPU time for one request of Consul's API, with some data and with ten times as much.

At --scale 1 the smaller size has 500 nodes with 5,000 instances of 50 services, 1,000 sessions and 1,000 TTL checks on
one node each, and 10,000 keys. Each of the three kinds of data gets a new server of one member. Each figure is the
median of up to five turns. The servers alternate, so that a change in the machine's speed affects both.
"""

import argparse
import base64
import contextlib
import itertools
import json
import resource
import statistics
import time
import urllib.parse
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any

from consul_probe import PTR, SRV, A, Cost, Probe, started

# One turn of a measurement, which gives the cost of one row or more. It can be repeated until the next one is taken.
Measurement = Callable[[], dict[str, Cost]]
Rows = Iterator[Measurement]
TURNS, LEAST_TURNS = 5, 3
# A measurement gets no fourth or fifth turn after this time, and no second one after the longer time.
SECONDS_FOR_ALL_TURNS, SECONDS_FOR_LEAST_TURNS = 5, 50
NODES, SERVICES_PER_NODE, SERVICE_GROUPS = 500, 10, 5
SERVICE = "s0-0"
PATTERN = urllib.parse.quote('Output matches "(?i)timeout|refused"')
# Consul's limit.
TRANSACTION_OPERATIONS = 64
RENEWED_SESSIONS = 1_000
# Release 0.4, which a run may compare, writes a renewal up to this long after its response.
RENEWAL_DELAY_SECONDS = 0.25


def transactions(operations: list[Any], size: int = TRANSACTION_OPERATIONS) -> list[list[Any]]:
    return [operations[start:start + size] for start in range(0, len(operations), size)]


def address(number: int) -> str:
    return f"127.2.{number // 250}.{number % 250 + 1}"


def check(number: int, place: int, status: str = "passing") -> dict[str, str]:
    return {"Node": f"n{number}", "CheckID": f"c{place}", "Name": "HTTP", "ServiceID": f"i{place}", "Status": status,
            "Output": "HTTP GET /health: 200 OK"}


def node_operations(number: int) -> Iterator[Any]:
    yield {"Node": {"Verb": "set", "Node": {"Node": f"n{number}", "Address": address(number)}}}
    for place in range(SERVICES_PER_NODE):
        service = {"ID": f"i{place}", "Service": f"s{number % SERVICE_GROUPS}-{place}", "Port": 8000 + place,
                   "Tags": ["v1", f"zone-{number % 3}"]}
        yield {"Service": {"Verb": "set", "Node": f"n{number}", "Service": service}}
        yield {"Check": {"Verb": "set", "Check": check(number, place)}}


def row(name: str, measure: Callable[..., Cost], *arguments: Any) -> Measurement:
    return lambda: {name: measure(*arguments)}


def snapshot(probe: Probe, name: str) -> Rows:
    yield row(f"snapshot of the {name}", probe.get, "snapshot")
    archive = probe.ask("GET", "snapshot")
    yield row(f"restore of the {name}", probe.large_write, "PUT", "snapshot", archive, len(archive))


def blocking_queries(probe: Probe) -> Rows:
    statuses = itertools.cycle(["critical", "passing"])

    def change() -> None:
        probe.ask("PUT", "txn", [{"Check": {"Verb": "set", "Check": check(0, 0, next(statuses))}}])

    def watch(watchers: int, headers: str = "") -> tuple[Cost, Cost]:
        return probe.watch(f"health/service/{SERVICE}", watchers // (50 if probe.is_smoke else 1), change, headers)

    def both_costs(watchers: int) -> dict[str, Cost]:
        names = (f"{watchers:,} blocking queries begin", f"one change, {watchers:,} watchers")
        return dict(zip(names, watch(watchers), strict=True))

    for watchers in (100, 1000):
        yield partial(both_costs, watchers)
    yield row("memory after that", probe.memory)
    yield row("one change, 100 watchers, gzip", lambda: watch(100, "Accept-Encoding: gzip\r\n")[1])
    probe.ask("PUT", "txn", [{"Check": {"Verb": "set", "Check": check(0, 0)}}])


def catalog(probe: Probe, nodes: int) -> Rows:
    operations = [operation for number in range(nodes) for operation in node_operations(number)]
    probe.fill("txn", transactions(operations, 3 * (1 + 2 * SERVICES_PER_NODE)))
    yield row("memory with the catalog", probe.memory)
    yield row("a registration", probe.repeated, lambda turn: probe.ask("PUT", "catalog/register", {
        "Node": "n1", "Address": address(1), "Service": {"ID": "new", "Service": "new", "Port": 1 + turn}}))
    for path in ("health/service", "catalog/service"):
        yield row(path, probe.get, f"{path}/{SERVICE}")
    for path in ("catalog/services", "catalog/nodes", "health/state/any", "health/state/critical", "internal/ui/services",
                 "agent/metrics", "agent/members"):
        yield row(path, probe.get, path)
    yield row("health/state/any with a pattern", probe.get, f"health/state/any?filter={PATTERN}")
    yield row("DNS, A of a service", probe.repeated, lambda _: probe.resolve(f"{SERVICE}.service.consul", A))
    yield row("DNS, SRV over TCP", probe.repeated, lambda _: probe.resolve(f"{SERVICE}.service.consul", SRV))
    yield row("DNS, a node", probe.repeated, lambda _: probe.resolve("n1.node.consul", A))
    yield row("DNS, reverse, not found", probe.repeated, lambda _: probe.resolve("9.9.9.127.in-addr.arpa", PTR, finds=False))
    yield from blocking_queries(probe)
    yield from snapshot(probe, "catalog")


def renewal(probe: Probe) -> Cost:
    """Each session is renewed once, as in a cluster with many clients. Writes that follow the responses are included."""
    sessions = [session["ID"] for session in json.loads(probe.ask("GET", "session/list"))][:RENEWED_SESSIONS]

    def renew() -> int:
        size = sum(len(probe.ask("PUT", f"session/renew/{session}")) for session in sessions)
        time.sleep(0 if probe.is_smoke else RENEWAL_DELAY_SECONDS)
        return size

    total = probe.once(renew)
    return Cost(total.milliseconds / len(sessions), total.size // len(sessions))


def one_node(probe: Probe, nodes: int) -> Rows:
    def set_check(name: str, status: str, turn: int = 0) -> bytes:
        return probe.ask("PUT", "catalog/register", {
            "Node": "holder", "Address": address(0), "Check": {"Name": name, "Status": status, "Output": str(turn)}})

    set_check("alive", "passing")
    session = {"Node": "holder", "Checks": ["alive"], "NodeChecks": ["alive"], "TTL": "1h"}
    probe.fill("session/create", [session] * (2 * nodes))
    yield row("session/list", probe.get, "session/list")
    yield row("renew a session", renewal, probe)
    yield row("create a session", probe.repeated, lambda _: probe.ask("PUT", "session/create", session))
    yield row("a check fails beside the sessions", probe.repeated, lambda turn: set_check(f"other{turn}", "critical", turn))
    checks = [{"CheckID": f"t{number}", "TTL": "1h", "Status": "passing"} for number in range(2 * nodes)]
    for number, some in enumerate(transactions(checks, 250)):
        probe.ask("PUT", "agent/service/register", {"Name": f"checked{number}", "Checks": some})
    yield row("agent/checks", probe.get, "agent/checks")
    yield row("pass a TTL check", probe.repeated, lambda _: probe.ask("PUT", "agent/check/pass/t0"))
    yield row("register a TTL check", probe.repeated,
              lambda turn: probe.ask("PUT", "agent/check/register", {"Name": f"new{turn}", "TTL": "1h"}))


def keys(probe: Probe, nodes: int) -> Rows:
    value, count = base64.b64encode(b"v" * 100).decode(), 20 * nodes
    writes = transactions(
        [{"KV": {"Verb": "set", "Key": f"tree/{number % 10}/{number}", "Value": value}} for number in range(count)])

    def deletion() -> Cost:
        probe.fill("txn", writes)
        return probe.with_flush(partial(probe.ask, "DELETE", "kv/tree/?recurse"), count)

    probe.fill("txn", writes)
    yield row("memory with the keys", probe.memory)
    yield row("kv?recurse", probe.get, "kv/tree/?recurse")
    yield row("kv?keys", probe.get, "kv/tree/?keys")
    yield row("kv?keys&separator, ten names", probe.get, "kv/tree/?keys&separator=/")
    yield from snapshot(probe, "keys")
    yield row("delete the tree", deletion)


def medians(measurements: Sequence[Measurement], is_smoke: bool) -> list[dict[str, Cost]]:
    """Takes one measurement of each server in turn, and returns each server's median costs."""
    start, turns = time.monotonic(), [[measurement() for measurement in measurements]]
    is_repeated = not is_smoke and time.monotonic() - start < SECONDS_FOR_LEAST_TURNS
    while is_repeated and (len(turns) < LEAST_TURNS or len(turns) < TURNS and time.monotonic() - start < SECONDS_FOR_ALL_TURNS):
        turns.append([measurement() for measurement in measurements])
    return [
        {name: Cost(statistics.median(turn[name].milliseconds for turn in own), cost.size) for name, cost in own[0].items()}
        for own in zip(*turns, strict=True)]


def print_table(costs: dict[str, dict[str, list[Cost]]]) -> None:
    """Memory is in MiB and counts for no summary. A row grows too fast if its CPU grows twice as much as its size."""
    ratios: list[tuple[float, str]] = []
    steep = []
    for name, figures in costs.items():
        line = f"{name:<36}" + "".join(f"{cost.milliseconds:>12.2f}" for pair in figures.values() for cost in pair)
        if "synod" in figures and not name.startswith("memory"):
            small, large = figures["synod"]
            growth, size_growth = large.milliseconds / small.milliseconds, large.size / small.size
            line += f"   Synod's CPU ×{growth:.1f}, size ×{size_growth:.1f}"
            if growth > 2 * size_growth:
                steep.append(name)
            if "consul" in figures:
                pair = [ours.milliseconds / theirs.milliseconds for ours, theirs in zip(*figures.values(), strict=True)]
                ratios += [(ratio, name) for ratio in pair]
                line += f", ratios {pair[0]:.3f} {pair[1]:.3f}"
        print(line)
    print(f"rows whose CPU grows faster than their size: {'; '.join(steep) or 'none'}")
    if ratios:
        behind = dict.fromkeys(name for ratio, name in ratios if ratio > 1)
        print(f"rows that cost more CPU than Consul's: {'; '.join(behind) or 'none'}")
        print(f"geometric mean of the CPU ratios: {statistics.geometric_mean(ratio for ratio, _ in ratios):.3f}")
    print(flush=True)


def measure(kinds: list[str], options: argparse.Namespace) -> dict[str, dict[str, list[float]]]:
    """{row: {server: [figure at the smaller size, at the larger size]}}"""
    # The servers inherit the limit, which must allow for the watchers.
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    nodes = max(SERVICE_GROUPS, int(NODES * options.scale))
    print(f"growth: CPU in ms, with N = {nodes * SERVICES_PER_NODE:,} instances")
    print(" " * 36 + "".join(f"{kind + size:>12}" for kind in kinds for size in (" N", " 10 N")), flush=True)
    costs: dict[str, dict[str, list[Cost]]] = {}
    for part in (catalog, one_node, keys):
        for count in (nodes, 10 * nodes):
            with contextlib.ExitStack() as stack:
                probes = [stack.enter_context(started(kind, options.smoke)) for kind in kinds]
                for measurements in zip(*(part(probe, count) for probe in probes), strict=True):
                    for kind, found in zip(kinds, medians(measurements, options.smoke), strict=True):
                        for name, cost in found.items():
                            costs.setdefault(name, {}).setdefault(kind, []).append(cost)
    print_table(costs)
    return {name: {kind: [cost.milliseconds for cost in pair] for kind, pair in pairs.items()} for name, pairs in costs.items()}

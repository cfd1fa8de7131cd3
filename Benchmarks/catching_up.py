"""The puts of others, one in flight, while a member of three catches up.

catch-up: first a follower is stopped while a million keys change, and starts again. Then a cluster of two that holds
ten million keys takes in an empty third member. The figures are of the puts from the member's start until it has
applied what the leader had applied by then, in runs of 1,000. --scale multiplies the keys.
"""

import argparse
import time

from binaries import label
from figures import Cell, revision
from harness.gateway import GatewayError
from harness.report import expect
from harness.servers import Cluster, Member, until
from load import generate
from long_runs import FLAGS, PREFIX, Figures, fill, scaled

OPERATIONS = ["catch-up"]
CHANGED, HELD, PATIENCE_SECONDS = 1_000_000, 10_000_000, 1_800


def has_reached(member: Member, wanted: int) -> bool:
    expect(member.running, f"{member.name} has ended")
    try:
        return int(member.gateway.status(timeout=0.2)["header"]["revision"]) >= wanted
    except (OSError, GatewayError):
        return False


def puts_beside(cluster: Cluster, member: Member, keys: int, run: int) -> Figures:
    port, wanted, cell = cluster.leader().client_port, revision(cluster), Cell()
    begun = time.monotonic()
    member.start()
    while not cell.count or not has_reached(member, wanted):
        expect(time.monotonic() - begun < PATIENCE_SECONDS, f"{member.name} did not catch up")
        said, times = generate(port, run, keys=keys, key=PREFIX, value_bytes=100, seed=cell.count, patience=120)
        cell.add(said["seconds"], 0, times)
    figures = {name: figure for name, figure in cell.figures().items() if name != "cpu"}
    return {**figures, "worst": max(cell.times) / 1000, "seconds": time.monotonic() - begun}


def returning(kind: str, keys: int, run: int) -> Figures:
    with Cluster(kind, 3, FLAGS) as cluster:
        leader = cluster.leader()
        away = next(member for member in reversed(cluster.members) if member is not leader)
        away.stop()
        fill(cluster, keys)
        return puts_beside(cluster, away, keys, run)


def joining(kind: str, keys: int, run: int) -> Figures:
    with Cluster(kind, 2, FLAGS) as cluster:
        fill(cluster, keys)
        new = Member(cluster, 2)
        new.flags = ["--initial-cluster-state=existing"]
        asked = cluster.leader().gateway
        until(60, lambda: asked.call("/v3/cluster/member/add", {"peerURLs": [new.peer_url]}), "no member is added")
        cluster.members.append(new)
        return puts_beside(cluster, new, keys, run)


def measure(kinds: list[str], options: argparse.Namespace) -> dict[str, dict[str, Figures]]:
    rows: dict[str, dict[str, Figures]] = {}
    for verb, scenario, keys in (("returns after", returning, CHANGED), ("joins", joining, HELD)):
        name = f"a member {verb} {scaled(keys, options):,} keys"
        for kind in kinds:
            figures = rows.setdefault(name, {})[kind] = scenario(kind, scaled(keys, options), 20 if options.smoke else 1_000)
            waits = ", ".join(f"{part} {figures[part]:.2f}" for part in ("p50", "p99", "p99.9", "worst"))
            print(f"{name}, {label(kind)}: there after {figures['seconds']:.1f} s; puts meanwhile, ms: {waits}", flush=True)
    return rows

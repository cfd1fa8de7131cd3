"""The CPU time per put of each of Synod's threads, and the throughput that it predicts for machines with more cores.

The leader receives a million puts of 256 bytes to 100,000 keys, with 256 in flight; --scale multiplies both numbers. The
times come from /proc/PID/task/TID/schedstat, and a follower's are the mean of all followers.

The prediction assumes that each member has a machine of its own, that a put costs there what it costs here, and that neither
the disk nor the network is a limit. No thread can use more than one core, and no member more than all cores:

    puts per second = min(1 / cost of the busiest thread, cores / cost of the busiest member)

Every thread counts as serial. An event loop (NIO-ELT) runs a short turn of the replica itself while synod-replica sleeps, so
the row of synod-replica can understate the replica's serial work, most of all in a follower. If the busiest one is an event
loop for clients, the prediction is too low, because a larger machine has up to four of those. Batches are smaller when no
thread waits for a core, which raises the cost of a put.
"""

import argparse
import contextlib
from collections import Counter
from pathlib import Path
from typing import Any

from figures import processes
from harness.report import expect
from harness.servers import Cluster, Member
from load import generate

OPERATIONS = ["threads"]
KEYS, PUTS, VALUE_BYTES = 100_000, 1_000_000, 256
CONNECTIONS = STREAMS = 16
CORES = (8, 32)
# Threads that cost less than this many microseconds per put in every member are not printed.
LEAST_PRINTED = 0.005

# Microseconds per put, by thread name.
Costs = dict[str, float]


def thread_nanoseconds(member: Member) -> dict[tuple[str, str], int]:
    """The CPU time of each thread, by its ID and its name."""
    assert member.process
    times = {}
    for task in Path(f"/proc/{member.process.pid}/task").iterdir():
        # A thread may exit while the folder is being read.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            times[task.name, (task / "comm").read_text().strip()] = int((task / "schedstat").read_text().split()[0])
    return times


def costs_since(before: dict[tuple[str, str], int], member: Member, puts: int) -> Costs:
    nanoseconds: Counter[str] = Counter()
    for thread, total in thread_nanoseconds(member).items():
        nanoseconds[thread[1]] += total - before.get(thread, 0)
    return {name: total / puts / 1000 for name, total in nanoseconds.most_common() if total > 0}


def mean(members: list[Costs]) -> Costs:
    names = dict.fromkeys(name for costs in members for name in costs)
    return {name: sum(costs.get(name, 0) for costs in members) / len(members) for name in names}


def predicted_ceiling(roles: dict[str, Costs], cores: int) -> tuple[float, str]:
    """Puts per second, and what limits them."""
    limits = [(1e6 / cost, f"the {role}'s {name}") for role, costs in roles.items() for name, cost in costs.items()]
    limits += [(cores * 1e6 / sum(costs.values()), f"the {role}'s cores") for role, costs in roles.items()]
    return min(limits)


def print_costs(roles: dict[str, Costs]) -> None:
    print(f"{'CPU µs per put':<18}" + "".join(f"{role:>10}" for role in roles))
    for name in mean(list(roles.values())):
        row = [costs.get(name, 0) for costs in roles.values()]
        if max(row) >= LEAST_PRINTED:
            print(f"{name:<18}" + "".join(f"{cost:>10.2f}" for cost in row))
    print(f"{'all threads':<18}" + "".join(f"{sum(costs.values()):>10.2f}" for costs in roles.values()))


def measure_one(kind: str, size: int, options: argparse.Namespace) -> dict[str, Any]:
    keys, puts = (max(CONNECTIONS * STREAMS, round(count * options.scale)) for count in (KEYS, PUTS))
    with Cluster(kind, size, [f"--quota-backend-bytes={(2 << 30) + 2_000 * puts}"]) as cluster:
        leader = cluster.leader()
        load = {"connections": CONNECTIONS, "streams": STREAMS, "keys": keys, "value_bytes": VALUE_BYTES}
        generate(leader.client_port, keys, in_order=True, **load)
        cluster.wait_ready()
        before = {member: thread_nanoseconds(member) for member in cluster.members}
        result, _ = generate(leader.client_port, puts, **load)
        # A linearizable read at each member waits until it has applied all puts.
        cluster.wait_ready()
        costs = {member: costs_since(times, member, puts) for member, times in before.items()}
        expect(cluster.leader() is leader, "the leader changed during the measurement")
    roles = {"leader": costs.pop(leader)}
    if costs:
        roles["follower"] = mean(list(costs.values()))
    rate = puts / result["seconds"]
    print(f"{kind}, {processes(size)}, {puts:,} puts to {keys:,} keys, 256 in flight: measured {rate:,.0f} puts a second")
    print_costs(roles)
    ceilings = {cores: predicted_ceiling(roles, cores) for cores in CORES}
    for cores, (ceiling, limit) in ceilings.items():
        print(f"prediction, not a measurement: at most {ceiling:,.0f} puts a second with {cores} cores for each member, "
              f"limited by {limit}")
    print(flush=True)
    return {"rate": rate, **roles, "predicted": {f"{cores} cores": {"rate": each[0]} for cores, each in ceilings.items()}}


def measure(kinds: list[str], size: int, options: argparse.Namespace) -> dict[str, dict[str, Any]]:
    """etcd is left out, because its goroutines move between threads."""
    return {kind: measure_one(kind, size, options) for kind in kinds if not kind.startswith("etcd")}

#!/usr/bin/env python3
"""A replicated counter in Python: `Replica.apply` beside PySyncObj, each with three processes on this machine.

    replicas.py [--seconds 8] [--warm-up 2] [--in-flight 1,64] [--states memory,disk]

Every member keeps so many increments outstanding, and waits for their results. PySyncObj runs with its defaults for many
increments, and with `appendEntriesUseBatch=False`, which its manual recommends for latency, for one. On disk, Synod
fsyncs at a majority before it returns a result, and PySyncObj writes its journal through a memory map.
"""

import argparse
import asyncio
import json
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path += [os.path.join(ROOT, "Tests", "System"), os.path.join(ROOT, "Python")]

from harness import peers, places  # noqa: E402
from harness.servers import free_port  # noqa: E402

ENVIRONMENT = os.path.join(ROOT, ".build-python", "venv-replicas")


async def measure(increment: Callable[[], Awaitable[object]], in_flight: int, warm_up: float, seconds: float) -> None:
    await increment()
    start = time.monotonic() + warm_up
    latencies: list[float] = []

    async def work() -> None:
        while (sent := time.monotonic()) < start + seconds:
            await increment()
            if sent >= start:
                latencies.append(time.monotonic() - sent)

    await asyncio.gather(*(work() for _ in range(in_flight)))
    print(json.dumps({"count": len(latencies), "median": statistics.median(latencies)}), flush=True)
    # The others may still need this member's vote.
    await asyncio.to_thread(sys.stdin.read)


async def synod(address: str, addresses: list[str], folder: str, in_flight: int, warm_up: float, seconds: float) -> None:
    from synod_groups import Replica

    class Counter(Replica):
        state = 0

        def on_command(self, command: int) -> int:
            self.state += command
            return int(self.state)

    async with Counter("counter", address, addresses, state_dir=folder or None, failure_timeout=5) as counter:
        while counter.view is None or len(counter.view.members) < len(addresses):
            await asyncio.sleep(0.01)
        await measure(lambda: counter.apply(1), in_flight, warm_up, seconds)


async def pysyncobj(address: str, addresses: list[str], folder: str, in_flight: int, warm_up: float, seconds: float) -> None:
    from pysyncobj import SyncObj, SyncObjConf  # type: ignore[import-not-found, import-untyped, unused-ignore]
    from pysyncobj.batteries import ReplCounter  # type: ignore[import-not-found, import-untyped, unused-ignore]

    files = {"journalFile": f"{folder}.journal", "fullDumpFile": f"{folder}.dump"} if folder else {}
    counter, loop = ReplCounter(), asyncio.get_running_loop()
    others = [other for other in addresses if other != address]
    member = SyncObj(address, others, SyncObjConf(appendEntriesUseBatch=in_flight > 1, **files), consumers=[counter])
    await asyncio.to_thread(member.waitReady)

    async def increment() -> None:
        while True:
            failure: asyncio.Future[int] = loop.create_future()
            counter.add(1, callback=lambda _, reason, failure=failure: loop.call_soon_threadsafe(failure.set_result, reason))
            if not await failure:
                return

    await measure(increment, in_flight, warm_up, seconds)


def run(system: str, is_durable: bool, in_flight: int, warm_up: float, seconds: float) -> str:
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
        members = [
            subprocess.Popen(
                [f"{ENVIRONMENT}/bin/python3", __file__, "--member",
                 json.dumps([system, address, addresses, f"{folder}/{place}" if is_durable else "", in_flight, warm_up, seconds])],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env={**os.environ, "SYNOD_BINARY": places.synod()})
            for place, address in enumerate(addresses)]
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        results = [json.loads(member.stdout.readline()) for member in members if member.stdout]
        for member in members:
            member.communicate()
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    rate = sum(result["count"] for result in results) / seconds
    cpu = (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) / (rate * (seconds + warm_up))
    return f"{rate:>10,.0f} {statistics.median(result['median'] for result in results) * 1000:>8.1f} {cpu * 1e6:>8.0f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=8)
    parser.add_argument("--warm-up", type=float, default=2, help="seconds before each measurement")
    parser.add_argument("--states", default="memory,disk")
    parser.add_argument("--in-flight", default="1,64", help="increments that each member has outstanding")
    parser.add_argument("--member", type=json.loads, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.member:
        return asyncio.run({"synod": synod, "pysyncobj": pysyncobj}[options.member[0]](*options.member[1:]))
    if not peers.ensure(["grpcio==1.86.1", "pysyncobj"], ENVIRONMENT):
        sys.exit("cannot install grpcio and pysyncobj")
    print(f"{'state':<7} {'in flight':>9} {'system':<10} {'results/s':>10} {'p50 ms':>8} {'µs CPU':>8}")
    for is_durable in ({"memory": False, "disk": True}[state] for state in options.states.split(",")):
        for in_flight in map(int, options.in_flight.split(",")):
            for system in ("synod", "pysyncobj"):
                row = run(system, is_durable, in_flight, options.warm_up, options.seconds)
                print(f"{'disk' if is_durable else 'memory':<7} {in_flight:>9} {system:<10} {row}", flush=True)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Lists the functions that a server runs, so that the linker can place them next to each other.

    function_order.py [--smoke] FILE

A server runs a twentieth of the program's functions. Scattered over the binary, they make most of its code resident, because
the kernel maps a page's neighbors with it, and a request on a quiet server misses the TLB for hundreds of pages. FILE gets
the mangled names of the functions that serve single requests, and then of the others that run during the start and under
load. Each part is sorted, so that a new list differs little from the last.

The linker ignores names that it does not find. An outdated list therefore costs some memory and CPU time, and nothing else.
To measure the gain, keep a release that was linked with an empty list, and pass it to `bench.py --earlier`.
--smoke traces only one small load, to show that the script works.
"""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "Tests" / "System"))

import consul_growth  # noqa: E402
import consul_probe  # noqa: E402
import ensemble  # noqa: E402
import one_key  # noqa: E402
import znodes  # noqa: E402
from consul_bench import Keys  # noqa: E402
from figures import Cell  # noqa: E402
from harness import places  # noqa: E402
from harness.certificates import Authority  # noqa: E402
from harness.consul import Agents  # noqa: E402
from harness.servers import Cluster, until  # noqa: E402
from kubernetes_workload import generator_command  # noqa: E402
from load import generate  # noqa: E402

# Enough writes to cause store flushes and a new WAL segment.
MANY = 150_000
FEW = 300


def functions(program: str) -> dict[int, str]:
    """One name for each address at which a function begins."""
    table = subprocess.run(["readelf", "--syms", "--wide", program], check=True, capture_output=True, text=True).stdout
    rows = (line.split() for line in table.splitlines())
    found = [(int(row[1], 16), row[7]) for row in rows if len(row) == 8 and row[3] == "FUNC" and row[6] != "UND"]
    return dict(sorted(found, reverse=True))


def trace_single_requests(members: list[Any], send: Callable[[], None]) -> None:
    """Sends the requests once in the current phase, so that what runs only the first time stays out of the next."""
    send()
    for member in members:
        member.process.send_signal(signal.SIGUSR1)
        ready = Path(os.environ["TRACE_FOLDER"], f"{member.process.pid}.ready")
        until(60, ready.exists, "the tracer has not set its breakpoints again")
    send()


def run_single_member(puts: int) -> None:
    with Cluster("synod") as cluster:
        port = cluster.leader().client_port
        generate(port, puts, connections=16, streams=16, keys=puts, value_bytes=256, in_order=True)

        def send() -> None:
            generate(port, FEW, keys=puts, value_bytes=256, puts=50)

        trace_single_requests(cluster.members, send)


def run_etcd() -> None:
    with Cluster("synod", 3, ["--election-timeout=5000", "--quota-backend-bytes=4000000000"]) as cluster:
        port = cluster.leader().client_port
        generate(port, MANY, connections=16, streams=16, keys=MANY, value_bytes=256, in_order=True)
        flags = {"nodes": 1000, "pods": 100, "lease-rate": 500, "pod-rate": 50, "event-rate": 20, "warm-up-ms": 0,
                 "duration-ms": 7000, "compaction-ms": 1500, "list-ms": 500}
        subprocess.run(generator_command([member.client_port for member in cluster.members], flags), check=True,
                       stdout=subprocess.DEVNULL)
        for path in ("/metrics", "/health"):
            cluster.leader().gateway.get(path)

        def send() -> None:
            generate(port, FEW, keys=MANY, value_bytes=256, puts=50)

        trace_single_requests(cluster.members, send)


def run_zookeeper() -> None:
    with ensemble.start("synod", 3) as cluster:
        tree = znodes.Tree(cluster, MANY // 5)

        def send() -> None:
            for operation in ("create", "delete", "set", "get", "exists", "children"):
                tree.load(operation, (1, 1, FEW), False, 1)

        trace_single_requests(cluster.members, send)


def run_consul() -> None:
    with Agents(3, "--election-timeout=5000") as cluster:
        keys = Keys(cluster, MANY // 5)

        def send() -> None:
            for operation in ("put", "get"):
                keys.generate(operation, 1, FEW)

        trace_single_requests(cluster.members, send)


def run_catalog() -> None:
    with consul_probe.started("synod", is_smoke=True) as probe:
        for part in (consul_growth.catalog, consul_growth.one_node):
            for measurement in part(probe, 20):
                measurement()

        def send() -> None:
            probe.ask("GET", f"health/service/{consul_growth.SERVICE}")
            probe.ask("PUT", "agent/check/pass/t0")
            probe.resolve(f"{consul_growth.SERVICE}.service.consul", consul_probe.A)

        trace_single_requests([probe.process], send)


def run_tls(folder: str) -> None:
    encryption = Authority(folder, asks_clients=False)
    for certificate in ("server", "member"):
        encryption.sign(certificate)
    Path(folder, "put").write_bytes(one_key.frame("put"))
    with one_key.running(["synod"], 3, encryption) as clusters:
        cluster = clusters["synod"]
        port = cluster.leader().client_port
        # It stays in the first phase, as every run of the generator begins with a handshake.
        one_key.run(cluster, folder, "put", (1, 1, FEW), [port], Cell())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--smoke", action="store_true")
    options = parser.parse_args()
    program = places.synod()
    places.require_optimized(program)
    names = functions(program)
    with tempfile.TemporaryDirectory(prefix="synod-functions-") as folder:
        Path(folder, "addresses").write_text("\n".join(f"{address:x}" for address in names))
        os.environ.update(SYNOD_BINARY=str(HERE / "function_tracer.py"), TRACED_PROGRAM=program, TRACE_FOLDER=folder)
        run_single_member(FEW if options.smoke else MANY)
        if not options.smoke:
            run_etcd()
            run_zookeeper()
            run_consul()
            run_catalog()
            run_tls(folder)
        hits = [line.split() for trace in Path(folder).glob("*.trace") for line in trace.read_text().splitlines()]
    hot = {names[int(address, 16)] for phase, address in hits if phase != "0"}
    others = {names[int(address, 16)] for _, address in hits} - hot
    lines = ["# Generated by `make function-order`.", "# Single requests", *sorted(hot), "# Start and load", *sorted(others)]
    options.file.write_text("\n".join(lines) + "\n")
    print(f"{len(hot):,} functions serve single requests, and {len(others):,} others ran, of {len(names):,}")


if __name__ == "__main__":
    main()

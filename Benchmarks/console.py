#!/usr/bin/env python3
"""What the web console costs a member with much data.

    python3 Benchmarks/console.py [--scale X]

One member gets 1,000,000 etcd keys in 1,000 prefixes, a directory of 100,000 entries in etcd, ZooKeeper and Consul, and 50,000
service instances on 1,000 nodes. It prints the size and the server CPU time of each view's first request. Then ten Chromium
tabs stay open while nothing changes, and one follows the timeline while clients write as fast as they can.
"""

import argparse
import json
import os
import shutil
import sys
import threading
import time
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "Tests", "System"))

from harness import places
from harness.console import Page, Routes, with_console
from harness.consul import Client
from harness.four_apis import client, pieces
from load import generate

KEYS, DIRECTORY, INSTANCES, NODES, SERVICES = 1_000_000, 100_000, 50_000, 1_000, 500
REQUESTS: list[tuple[str, dict[str, str]]] = [
    ("overview", {}),
    ("timeline", {}),
    ("timeline", {"prefix": "/none/"}),
    ("locks", {}),
    ("sessions", {}),
    ("keys", {"api": "etcd", "directory": "/"}),
    ("keys", {"api": "etcd", "directory": "/wide/"}),
    ("keys", {"api": "zookeeper", "directory": "/wide/"}),
    ("keys", {"api": "consul", "directory": "wide/"}),
    ("history", {"api": "etcd", "key": "/wide/k0"}),
    ("search", {"api": "etcd", "directory": "/", "text": "absent"}),
    ("services", {}),
    ("nodes", {}),
    ("service", {"name": "s0"}),
    ("node", {"name": "n0"}),
]
OPEN_VIEWS: list[str] = ["overview"] * 3 + ["timeline"] * 3 + ["services", "services?service=s0", "locks", "data"]


def fill(member: Any, scale: float) -> None:
    etcd = client("etcd", member)
    for prefix in range(max(1, int(KEYS * scale) // 1000)):
        etcd.create(f"p{prefix}", {f"k{number}": "v" for number in range(1000)})
    for api in ("etcd", "zookeeper", "consul"):
        client(api, member).create("wide", {f"k{number}": "v" for number in range(int(DIRECTORY * scale))})
    operations: list[dict[str, Any]] = [
        {"Node": {"Verb": "set", "Node": {"Node": f"n{number}", "Address": "10.0.0.1"}}}
        for number in range(max(1, int(NODES * scale)))
    ]
    nodes = len(operations)
    for number in range(int(INSTANCES * scale)):
        node, status = f"n{number % nodes}", "passing" if number % 97 else "critical"
        operations += [
            {"Service": {"Verb": "set", "Node": node, "Service": {"ID": f"i{number}", "Service": f"s{number % SERVICES}"}}},
            {
                "Check": {
                    "Verb": "set",
                    "Check": {
                        "Node": node,
                        "CheckID": f"c{number}",
                        "Name": "c",
                        "ServiceID": f"i{number}",
                        "Status": status,
                    },
                }
            },
        ]
    consul = Client(member.ports["consul"])
    for some in pieces(operations, 64):
        consul.put("txn", some)


def measure_pages(member: Any, scale: float) -> None:
    page, seconds = Page(), max(1.0, 20 * scale)

    def share_of_a_core() -> float:
        before = member.cpu_seconds()
        time.sleep(seconds)
        return float(100 * (member.cpu_seconds() - before) / seconds)

    alone = share_of_a_core()
    for view in OPEN_VIEWS:
        page.open_tab()
        page.visit(member, view)
        page.settle()
    print(f"idle: {alone:.2f} % of a core alone, {share_of_a_core():.2f} % with {len(OPEN_VIEWS)} consoles", flush=True)
    page.close()

    page = Page()
    page.visit(member, "timeline")
    page.settle()
    count, start, delays = max(256, int(300_000 * scale)), time.monotonic(), [0.0]
    writers = threading.Thread(
        target=generate, args=(member.client_port, count, 4, 16), kwargs={"keys": 1000, "key": "load/"}
    )
    writers.start()
    while writers.is_alive():
        asked = time.monotonic()
        page.evaluate("new Promise(requestAnimationFrame)")
        delays.append(time.monotonic() - asked)
        writers.join(0.05)
    rate = count / (time.monotonic() - start)
    page.see("Skipped revisions")
    rows = page.evaluate("document.querySelectorAll('tbody tr').length")
    print(f"timeline: {rate:.0f} writes a second, {rows} rows, longest wait for a frame {1000 * max(delays):.0f} ms")
    page.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scale", type=float, default=1.0, help="times the amount of data and the duration")
    scale: float = parser.parse_args().scale
    places.require_optimized(places.synod())
    with with_console() as server:
        member = server.members[0]
        fill(member, scale)
        for route, parameters in REQUESTS:
            before = member.cpu_seconds()
            answer = Routes(member).get(route, **parameters)
            print(
                f"{route} {' '.join(parameters.values())}: {len(json.dumps(answer))} bytes, "
                f"{1000 * (member.cpu_seconds() - before):.1f} ms of CPU",
                flush=True,
            )
        if shutil.which("chromium"):
            measure_pages(member, scale)


if __name__ == "__main__":
    main()

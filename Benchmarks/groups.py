#!/usr/bin/env python3
"""Groups of three members on this machine that multicast as much as they can, and then a tenth of that.

    groups.py [--orders fifo,causal,sequencer,agreed] [--size 1000] [--seconds 8] [--warm-up 2] [--rounds 3]
              [--window 1024] [--state-dir FOLDER] [--beside COMMAND]

--beside: another system's command, which is given {order}, {seconds} and {rate} (multicasts of each member a second, or nothing) and
prints a line of JSON for each member with `delivered_per_second` and `cpu_seconds`, and with a rate `own_p50_us`, `own_p99_us`,
`other_p50_us` and `other_p99_us`. The two take turns, and the medians are compared.

To compare with JGroups 5.6, run it on JDK 17, with its tcp.xml (and SEQUENCER for total
order), 30 s to warm up, and ten threads that only send.
"""

import argparse
import json
import os
import shlex
import statistics
import subprocess
import sys
import tempfile

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "Tests", "System"))

import built  # noqa: E402
from harness.servers import free_port  # noqa: E402

MEMBER = built.program("Groups", "group-member")
ORDERS = ["fifo", "causal", "sequencer", "agreed"]


def free_ports(count):
    return [free_port() for _ in range(count)]


def synod(options, order, rate):
    addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
    with tempfile.TemporaryDirectory(dir=options.state_dir) as folder:
        members = [
            subprocess.Popen(
                [MEMBER, "--listen", address, "--seeds", ",".join(addresses), "--members", "3", "--order", order,
                 "--size", str(options.size), "--warm-up", str(options.warm_up), "--seconds", str(options.seconds),
                 "--window", str(options.window), "--rate", str(rate),
                 *(["--state-dir", f"{folder}/{address}"] if options.state_dir else [])],
                stdout=subprocess.PIPE, text=True)
            for address in addresses]
        return [json.loads(member.communicate(timeout=options.seconds + 120)[0]) for member in members]


def other(options, order, rate):
    words = shlex.split(options.beside.format(order=order, seconds=options.seconds, rate=rate or ""))
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, timeout=options.seconds + 300)
    return [json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")]


def summary(members, seconds):
    """Of one run: what a member was delivered a second, and the CPU of all three for one multicast, in microseconds."""
    delivered = statistics.mean(member["delivered_per_second"] for member in members)
    cpu = sum(member["cpu_seconds"] for member in members) / seconds / max(delivered, 1) * 1e6
    return delivered, cpu


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--orders", default=",".join(ORDERS))
    parser.add_argument("--size", type=int, default=1000, help="bytes of each multicast")
    parser.add_argument("--seconds", type=int, default=8)
    parser.add_argument("--warm-up", type=float, default=2, help="seconds before each measurement of Synod")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--window", type=int, default=1024, help="multicasts that one member of Synod may have in flight")
    parser.add_argument("--state-dir", help="gives each member of Synod a temporary state directory in this folder")
    parser.add_argument("--beside")
    options = parser.parse_args()
    systems = {"synod": synod, **({"beside": other} if options.beside else {})}
    print(f"{'order':<10} {'system':<8} {'delivered/s':>12} {'µs CPU':>7}   at a tenth, µs: own p50, p99; others' p50, p99")
    for order in options.orders.split(","):
        runs = {name: [] for name in systems}
        for _ in range(options.rounds):
            for name, run in systems.items():
                runs[name].append(summary(run(options, order, 0), options.seconds))
        medians = {name: [statistics.median(values) for values in zip(*found)] for name, found in runs.items()}
        # The same load for both: a tenth of what the slower one delivers, from three senders. A rate of 0 would mean no limit.
        rate = max(10, int(min(delivered for delivered, _ in medians.values()) / 30))
        for name, run in systems.items():
            members = run(options, order, rate)
            times = [
                statistics.median(member[part] for member in members)
                for part in ("own_p50_us", "own_p99_us", "other_p50_us", "other_p99_us")]
            delivered, cpu = medians[name]
            print(f"{order:<10} {name:<8} {delivered:>12,.0f} {cpu:>7.1f}   {', '.join(f'{each:,.0f}' for each in times)}",
                  flush=True)
        if len(medians) == 2:
            print(f"{order:<10} ratio    {medians['synod'][0] / medians['beside'][0]:>12.2f} "
                  f"{medians['synod'][1] / medians['beside'][1]:>7.2f}", flush=True)


if __name__ == "__main__":
    main()

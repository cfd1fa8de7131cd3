#!/usr/bin/env python3
"""What a global snapshot costs a program that is busy: processes on this machine pass money to each other as fast as they can, and
one asks for a snapshot of all again and again.

    snapshots.py [--processes 16] [--megabytes 200] [--seconds 30] [--pause 3]

Prints what all processes received a second while no snapshot was taken, and while one was. Every snapshot must hold all the money.
"""

import argparse
import bisect
import statistics
import subprocess

import built
from groups import free_ports

MEMBER = built.program("Groups", "program-member")


def run(options):
    addresses = [f"127.0.0.1:{port}" for port in free_ports(options.processes)]
    share = options.megabytes * 1_000_000 // options.processes
    members = [
        subprocess.Popen(
            ["stdbuf", "-oL", MEMBER, f"m{number}", address, ",".join(addresses), str(options.processes), str(share),
             str(options.seconds), *([str(options.pause)] if number == 0 else [])], stdout=subprocess.PIPE, text=True)
        for number, address in enumerate(addresses)]
    try:
        first = members[0].communicate(timeout=options.seconds + 120)[0]
    finally:
        # The others run until they see the first one leave, and a lone survivor never does.
        for member in members:
            member.kill()
    return [first.splitlines(), *(member.communicate()[0].splitlines() for member in members[1:])]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--processes", type=int, default=16)
    parser.add_argument("--megabytes", type=int, default=200, help="state of all processes together")
    parser.add_argument("--seconds", type=int, default=30)
    parser.add_argument("--pause", type=float, default=3, help="seconds between two snapshots")
    options = parser.parse_args()
    outputs = run(options)
    counts = [[tuple(map(float, line.split()[1:])) for line in lines if line.startswith("received")] for lines in outputs]
    snapshots = [tuple(map(float, line.split()[1:])) for line in outputs[0] if line.startswith("snapshot")]
    money = options.processes * 1_000_000
    if len(snapshots) < 2:
        print(f"{len(snapshots)} snapshots in {options.seconds} s are too few to compare")
        return 1
    wrong = [held for *_, held in snapshots if held != money]

    def received(at):
        """By all, until that time."""
        total = 0
        for samples in counts:
            # Interpolated, because a small snapshot can begin and end between two samples.
            place = max(1, min(bisect.bisect(samples, (at,)), len(samples) - 1))
            (start, first), (end, last) = samples[place - 1], samples[place]
            total += first + (last - first) * (at - start) / (end - start)
        return total

    def rate(start, end):
        return (received(end) - received(start)) / (end - start)

    taking = [rate(start, end) for start, end, _ in snapshots]
    # Between two snapshots, when the last one has been put away.
    calm = [rate(before[1] + options.pause / 6, after[0]) for before, after in zip(snapshots, snapshots[1:])]
    print(f"{len(snapshots)} snapshots of {options.megabytes} MB in {options.processes} processes, "
          f"{len(wrong)} of them with another sum than {money}")
    print(f"each took {statistics.median(end - start for start, end, _ in snapshots):.2f} s")
    print(f"messages a second: {statistics.median(calm):,.0f} without, {statistics.median(taking):,.0f} while one is taken: "
          f"{statistics.median(taking) / statistics.median(calm):.2f}")
    return 1 if wrong else 0


if __name__ == "__main__":
    raise SystemExit(main())

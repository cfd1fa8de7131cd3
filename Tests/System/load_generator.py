#!/usr/bin/env python3
"""The load generator of the benchmark: every answer counted once and judged, every error loud.

    load_generator.py [--server …]

First against a server, of which etcd's and Apache's answer only what they know, then against scripted ones, which say
what no server should.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile

from generator import etcd_server, scripted_http2, scripted_sessions, znodes
from generator.command import build, refused
from harness import places, zookeeper
from harness.report import Report, expect
from harness.servers import KINDS, Cluster


def command_lines():
    """A wrong command line is refused with one line and exit code 2."""
    for word, words in (
        ("--count is missing", ()), ("from 1 to", ("--count", "0")), ("from 1 to", ("--count", "many")),
        ("wants a value", ("--count",)), ("no option", ("--speed", "9")), ("from 0 to 100", ("--count", "1", "--puts", "101")),
        ("more than the 9 requests", ("--count", "9", "--connections", "10")), ("1 to 1000 bytes", ("--count", "9", "--key", "")),
        ("--seed wants", ("--count", "9", "--seed", "-1")),
        ("wants one of create,", ("--count", "9", "--zookeeper", "put")),
        ("wants a path", ("--count", "9", "--zookeeper", "get")),
    ):
        refused(word, 1, *words, code=2)
    for port in (70_000, "1,", "1,x"):
        refused("from 1 to 65535", port, "--count", 1, code=2)
    refused("IPv4", 1, "--count", 1, "--host", "nowhere")
    refused("No such file", 1, "--count", 1, "--latencies", "/nowhere/file")


def long_benches():
    """The benches that take minutes run through at a thousandth of their size, and each has its figures."""
    with tempfile.NamedTemporaryFile() as file:
        done = subprocess.run(
            [sys.executable, os.path.join(places.ROOT, "Benchmarks", "bench.py"), "--servers", "synod", "--no-reads",
             "--operations", "tail,crowd,catch-up", "--scale", "0.001", "--json", file.name],
            capture_output=True, text=True, timeout=600)
        expect(done.returncode == 0, done.stdout + done.stderr)
        one, three = json.load(file)["etcd"].values()
    expect(list(one["long runs"]) == ["1000", "10000"], f"long runs: {list(one['long runs'])}")
    expect(list(one["crowds"]) == ["watchers", "connections"], f"crowds: {list(one['crowds'])}")
    rows = [row["synod"] for row in three["catching up"].values()]
    expect(len(rows) == 2 and all(0 < row["p50"] <= row["worst"] for row in rows), f"catching up: {rows}")


def against_etcd(kind, report):
    with Cluster(kind) as cluster:
        member = cluster.members[0]
        report.check("counts are exact", etcd_server.exact_counts, member)
        report.check("it fills and finds a whole key space", etcd_server.whole_key_space, member)
        report.check("keys are drawn evenly from a seed", etcd_server.drawn_from_seed, member)
        report.check("percentiles are exact", etcd_server.exact_percentiles, member)
        report.check("an error that the server answers is loud", etcd_server.errors, member)
    report.check("a server that ends or stands still is loud", etcd_server.servers_end, kind)


def against_zookeeper(kind, report):
    with zookeeper.start(kind) as cluster:
        member = cluster.members[0]
        report.check("znodes: counts are exact", znodes.exact_counts, member)
        report.check("znodes: they are drawn evenly from a seed", znodes.drawn_from_seed, member)
        report.check("znodes: an error that the server answers is loud", znodes.errors, member)
    report.check("znodes: a server that ends or stands still is loud", znodes.servers_end, kind)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", choices=(*KINDS, "apache"), default="synod")
    kind = parser.parse_args().server
    report = Report("load generator")
    report.check("it builds", build)
    if kind in KINDS:
        against_etcd(kind, report)
    if kind == "synod":
        report.check("the long benches run", long_benches)
    if kind in zookeeper.KINDS:
        against_zookeeper(kind, report)
    report.check("an answer that is no success is loud", scripted_http2.scripted_answers)
    report.check("a range that finds something else is loud", scripted_http2.scripted_ranges)
    report.check("headers, frames and pings are taken in every form", scripted_http2.scripted_successes)
    report.check("windows are kept", scripted_http2.scripted_windows)
    report.check("znodes: an answer that is not what was asked for is loud", scripted_sessions.scripted_answers)
    report.check("znodes: sessions are opened and ended", scripted_sessions.scripted_sessions)
    report.check("wrong command lines are refused", command_lines)
    return report.close()


if __name__ == "__main__":
    raise SystemExit(main())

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
from harness.servers import KINDS, Cluster, program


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


def benchmark(script, *words):
    return subprocess.run(
        [sys.executable, os.path.join(places.ROOT, "Benchmarks", script), *words], capture_output=True, text=True, timeout=600)


def builds_take_turns():
    with tempfile.NamedTemporaryFile() as file:
        done = benchmark(
            "bench.py", "--earlier", program("synod")[0], "--no-reads", "--sizes", "1", "--operations", "put,get",
            "--in-flight", "32", "--scale", "0.001", "--rounds", "1", "--json", file.name)
        expect(done.returncode == 0, done.stdout + done.stderr)
        orders = [list(turn["etcd"]["1"]["cells"]["put 32"]) for turn in json.load(file)]
        pooled = benchmark("comparison.py", file.name).stdout
    expect(orders == [["synod", "earlier"], ["earlier", "synod"]], f"the builds went in this order: {orders}")
    expect("zookeeper 1 get 32" in pooled and pooled in done.stdout, f"the file gives {pooled} after {done.stdout}")
    done = benchmark("bench.py", "--turns", "3")
    expect(done.returncode == 2 and "needs --earlier" in done.stderr, done.stderr)


def losses_are_marked():
    """Three ratios that are a factor f apart have an interval of f to the power of ±4.303/√3."""
    def turn(step, sign):
        ours = {"rate": 80 * 1.01**step, "cpu": 120 * 1.01**step, "p50": 110 * 1.5**step, "p99": 80, "worst": 900}
        return {"etcd": {"3": {
            "cells": {"put 1": dict(list({"synod": ours, "earlier": dict.fromkeys(ours, 100)}.items())[::sign])},
            "outage": {"synod": [1, 2, 90], "earlier": [4, 4, 4]}}}}

    with tempfile.NamedTemporaryFile("w") as first, tempfile.NamedTemporaryFile("w") as second:
        for file, turns in ((first, [turn(-1, 1), turn(0, -1)]), (second, [turn(1, 1)])):
            json.dump(turns, file)
            file.flush()
        rows = [" ".join(line.split()) for line in benchmark("comparison.py", first.name, second.name).stdout.splitlines()]
    expect(rows[1:] == [
        "etcd 3 put 1 rate 0.80 (0.78–0.82)! cpu 1.20 (1.17–1.23)! p50 1.10 (0.40–3.01)? p99 0.80 (0.80–0.80)",
        "etcd 3 outage 0.50 (0.50–0.50)"], "\n".join(rows))
    for text in ("", "{}", "[{}]"):
        with tempfile.NamedTemporaryFile("w") as file:
            file.write(text)
            file.flush()
            done = benchmark("comparison.py", file.name)
            expect(done.returncode == 2 and file.name in done.stderr, f"{text!r}: {done.stderr}")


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
        report.check("two builds are measured in turns", builds_take_turns)
        report.check("a loss against an earlier build is marked by its interval", losses_are_marked)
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

"""The load generator of the benchmark: every answer counted once and judged, every error loud.

First against a server, of which etcd's and Apache's answer only what they know, then against scripted ones, which say
what no server should.
"""

import json
import os
import sys
import tempfile

import pytest
from generator import etcd_server, scripted_http2, scripted_sessions, znodes
from generator.command import build, refused
from harness import options, places, zookeeper
from harness.commands import run_program
from harness.servers import KINDS, Cluster, program

pytestmark = pytest.mark.release


def needs(kinds):
    return pytest.mark.skipif(options.SERVER not in kinds, reason=f"this does not apply to {options.SERVER}")


@pytest.fixture(scope="module")
def etcd_member():
    with Cluster(options.SERVER) as cluster:
        yield cluster.members[0]


@pytest.fixture(scope="module")
def zookeeper_member():
    with zookeeper.start(options.SERVER) as cluster:
        yield cluster.members[0]


def test_it_builds():
    build()


@needs(KINDS)
@pytest.mark.parametrize("check", [
    etcd_server.exact_counts, etcd_server.whole_key_space, etcd_server.drawn_from_seed, etcd_server.exact_percentiles,
    etcd_server.errors])
def test_it_measures_an_etcd_server(etcd_member, check):
    check(etcd_member)


@needs(KINDS)
def test_an_etcd_server_that_ends_or_stands_still_is_reported():
    etcd_server.servers_end(options.SERVER)


@needs(zookeeper.KINDS)
@pytest.mark.parametrize("check", [znodes.exact_counts, znodes.drawn_from_seed, znodes.errors])
def test_it_measures_a_zookeeper_server(zookeeper_member, check):
    check(zookeeper_member)


@needs(zookeeper.KINDS)
def test_a_zookeeper_server_that_ends_or_stands_still_is_reported():
    znodes.servers_end(options.SERVER)


@pytest.mark.parametrize("check", [
    scripted_http2.scripted_answers, scripted_http2.scripted_ranges, scripted_http2.scripted_successes,
    scripted_http2.scripted_windows])
def test_it_checks_the_responses_of_a_scripted_etcd_server(check):
    print(check() or "")


@pytest.mark.parametrize("check", [scripted_sessions.scripted_answers, scripted_sessions.scripted_sessions])
def test_it_checks_the_responses_of_a_scripted_zookeeper_server(check):
    print(check() or "")


@needs(["synod"])
def test_two_builds_are_measured_in_turns():
    with tempfile.NamedTemporaryFile() as file:
        done = benchmark(
            "bench.py", "--earlier", program("synod")[0], "--no-reads", "--sizes", "1", "--operations", "put,get",
            "--in-flight", "32", "--scale", "0.001", "--rounds", "1", "--json", file.name)
        assert done.returncode == 0, done.stdout + done.stderr
        orders = [list(turn["etcd"]["1"]["cells"]["put 32"]) for turn in json.load(file)]
        pooled = benchmark("comparison.py", file.name).stdout
    assert orders == [["synod", "earlier"], ["earlier", "synod"]], f"the builds went in this order: {orders}"
    assert "zookeeper 1 get 32" in pooled and pooled in done.stdout, f"the file gives {pooled} after {done.stdout}"
    done = benchmark("bench.py", "--turns", "3")
    assert done.returncode == 2 and "needs --earlier" in done.stderr, done.stderr


def benchmark(script, *words):
    return run_program(sys.executable, os.path.join(places.ROOT, "Benchmarks", script), *words, timeout=600)


def test_a_loss_against_an_earlier_build_is_marked_by_its_interval():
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
    assert rows[1:] == [
        "etcd 3 put 1 rate 0.80 (0.78–0.82)! cpu 1.20 (1.17–1.23)! p50 1.10 (0.40–3.01)? p99 0.80 (0.80–0.80)",
        "etcd 3 outage 0.50 (0.50–0.50)"]
    for text in ("", "{}", "[{}]"):
        with tempfile.NamedTemporaryFile("w") as file:
            file.write(text)
            file.flush()
            done = benchmark("comparison.py", file.name)
            assert done.returncode == 2 and file.name in done.stderr, f"{text!r}: {done.stderr}"


def test_wrong_command_lines_are_refused():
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

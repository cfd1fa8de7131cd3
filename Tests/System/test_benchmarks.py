"""Runs every benchmark at its smallest size. Each must finish and report all of its rows; no test asserts a speed."""

import contextlib
import json
import math
import os
import platform
import re
import shlex
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import pytest
from generator import command as generator
from harness import places
from harness.report import need
from harness.swift_flags import FAST_BUILD

ROOT = Path(places.ROOT)
BENCHMARKS = ROOT / "Benchmarks"
# The examples are built here, so SwiftNIO and Synod's libraries are not compiled a second time.
SCRATCH = ROOT / ".build-examples"
BASE_PORT = int(os.environ.get("SYNOD_TEST_BASE_PORT", "28000"))
ORDERS = ["fifo", "causal", "sequencer", "agreed"]
# These figures may be zero or negative.
ANY_NUMBER = {"stolen", "puts lost", "KiB each"}


class Smoke(NamedTuple):
    """One run of bench.py. A row is a path into its JSON file, below the client kind and the cluster size."""

    clients: str
    servers: str
    size: int
    operations: str
    rows: list[str]
    flags: str = "--no-reads"


def cells(operations, in_flight):
    return [f"cells/{operation} {count}" for operation in operations.split(",") for count in in_flight.split(",")]


ZNODE_ROWS = "create,delete,set,get,exists,children"
CHUBBY_ROWS = [
    *(f"SetContents, {row}" for row in (
        "5 bytes 1", "5 bytes 10", "5 bytes 20", "8,192 bytes 1", "8,192 bytes 4", "32,768 bytes 1")),
    "a read from the cache 1", "a read at the master 1", "Open and Close 1", "Acquire and Release 1",
    "a session begun and ended 1"]
SMOKES = {
    "etcd-one-key": Smoke(
        "etcd", "synod,etcd-3.4,etcd-3.5", 1, "put,range,serializable",
        [*cells("put,range,serializable", "1,32,256,1000"), "peak MiB"]),
    "etcd-tls": Smoke("etcd", "synod", 3, "put,range", cells("put,range", "1,255*"), "--tls --in-flight 1"),
    "etcd-many-keys": Smoke(
        "etcd", "synod,etcd-3.5", 1, "random-put,mix,count,page",
        [*cells("random-put", "1,256"), *cells("mix", "256"), *cells("count,page", "1"), "peak MiB of many keys",
         *(f"puts beside/{load}" for load in ("alone", "120 keys", "1 MB", "count", "keys only"))], flags=""),
    "etcd-tail": Smoke(
        "etcd", "synod", 1, "tail",
        [*(f"long runs/{keys}/synod/{row}" for keys in (256, 500) for row in ("1", "256", "MiB", "restart")),
         "long runs/500/synod/in turns"]),
    "etcd-crowd": Smoke("etcd", "synod", 1, "crowd", ["crowds/watchers", "crowds/connections"]),
    "etcd-catch-up": Smoke(
        "etcd", "synod", 3, "catch-up",
        ["catching up/a member returns after 256 keys", "catching up/a member joins 500 keys"]),
    "etcd-threads": Smoke(
        "etcd", "synod", 3, "threads", [f"threads/synod/{row}" for row in ("rate", "leader", "follower", "predicted/32 cores")]),
    "etcd-kubernetes": Smoke(
        "etcd", "synod", 3, "kubernetes",
        ["kubernetes/synod/server", "kubernetes/synod/generator", *(f"kubernetes/synod/rows/{row}" for row in (
            "lease update", "pod change", "event creation", "watcher lag", "consistent read", "paged list", "streamed list",
            "count", "compaction"))]),
    "etcd-large-store": Smoke(
        "etcd", "synod", 3, "large-store",
        [f"large store/synod/256/{step}" for step in (
            "fill", "put", "restart", "count", "page", "streamed list", "backup", "overwrite", "catch-up", "join", "compaction",
            "defrag", "scrub")]),
    "zookeeper-one": Smoke(
        "zookeeper", "synod,apache", 1, "create,set,get,exists,children,listings",
        [*cells(ZNODE_ROWS, "1,32"), "peak MiB",
         *(f"sets beside/{load}" for load in ("alone", "a list a second", "endless lists", "busy cores"))],
        "--in-flight 1,32"),
    "zookeeper-memory": Smoke("zookeeper", "synod", 1, "memory", ["peak MiB of many znodes"]),
    "zookeeper-three": Smoke(
        "zookeeper", "synod", 3, "get,failover", [*cells("get", "32,32*"), "seconds without a leader"], "--in-flight 32"),
    "consul": Smoke(
        "consul", "synod,synod-leases,consul", 3, "consul-put,consul-get",
        [*cells("consul-put,consistent-get,consul-get", "1,64"), "peak MiB"]),
    "consul-growth": Smoke(
        "consul", "synod", 1, "growth", ["growth", "growth/one change, 1,000 watchers", "growth/delete the tree"]),
    "chubby": Smoke(
        "chubby", "synod", 3, "cell,cachers,sessions,swift-client",
        [*(f"cells/{row}" for row in CHUBBY_ROWS), "cachers ms", "sessions",
         *(f"client CPU µs/{load} {count}/SynodClient" for load in ("put", "watch") for count in (1, 64))]),
}
# Each row of Consul reads leaves out the Synod whose reads give another guarantee.
UNLIKE_READS = {"cells/consistent-get": "synod-leases", "cells/consul-get": "synod"}
# The test that runs each script of Benchmarks.
SCRIPTS = {}


def runs(script):
    def register(test):
        SCRIPTS[script] = test
        return test
    return register


def run(*command, port=BASE_PORT, cwd=ROOT):
    """The output of a command that must succeed."""
    environment = {**os.environ, "SYNOD_TEST_BASE_PORT": str(port), "SYNOD_BINARY": places.synod() or ""}
    environment["SYNOD_BENCH_PROGRAMS"] = str(SCRATCH / "debug")
    with subprocess.Popen(
        [str(word) for word in command], env=environment, cwd=cwd, text=True, start_new_session=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
    ) as process:
        try:
            output = process.communicate(timeout=180)[0]
        finally:
            # After a timeout, the interrupt makes the benchmark stop its servers.
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGINT)
    assert process.returncode == 0, output
    return output


def script(name, *words, **options):
    return run(sys.executable, BENCHMARKS / name, *words, **options)


def build(package):
    done = subprocess.run(
        places.online("swift", "build", "--package-path", BENCHMARKS / package, "--scratch-path", SCRATCH, *FAST_BUILD),
        check=False, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=1200)
    assert done.returncode == 0, done.stdout[-3000:]


@pytest.fixture(scope="module")
def load():
    generator.build()


@pytest.fixture(scope="module")
def group_programs():
    build("Groups")


@pytest.fixture
def h2load():
    need("h2load")


def implausible(figures, path=()):
    """The paths of all figures that are missing, not finite or not positive."""
    if isinstance(figures, dict) and figures:
        return [found for name, inner in figures.items() for found in implausible(inner, (*path, name))]
    if isinstance(figures, list) and figures:
        return [found for inner in figures for found in implausible(inner, path)]
    is_number = isinstance(figures, (int, float)) and math.isfinite(figures)
    return [] if is_number and (figures > 0 or path[-1] in ANY_NUMBER) else [(*path, figures)]


def numbers(pattern, output):
    """The groups of the pattern in the first line that it matches. `#` stands for a number."""
    found = re.search(pattern.replace("#", r"(\d[\d,]*(?:\.\d+)?)").replace(" ", " +"), output, re.MULTILINE)
    assert found, f"no line like {pattern!r} in:\n{output}"
    return [float(group.replace(",", "")) for group in found.groups()]


@runs("bench.py")
@pytest.mark.parametrize("name", SMOKES)
def test_bench(name, load, request, tmp_path):
    smoke, file = SMOKES[name], tmp_path / "figures.json"
    if smoke.clients == "etcd":
        request.getfixturevalue("h2load")
    if smoke.clients == "chubby":
        build("Clients")
    output = script(
        "bench.py", "--smoke", "--clients", smoke.clients, "--servers", smoke.servers, "--sizes", smoke.size,
        "--operations", smoke.operations, "--json", file, *smoke.flags.split())
    servers = re.search("servers: (.*?);", output)[1].split(", ")
    for row in smoke.rows:
        figures = json.loads(file.read_text())[smoke.clients][str(smoke.size)]
        for step in row.split("/"):
            figures = figures[step]
        assert implausible(figures, (row,)) == []
        if len(servers) > 1:
            left_out = UNLIKE_READS.get(row.split()[0])
            assert list(figures) == [server for server in servers if server != left_out], row
    if name == "etcd-tail":
        assert min(numbers("^ 0 1 bare # # # # #", output)) > 0
    assert all(re.fullmatch(r"synod(-leases)?|(etcd|zookeeper|consul)-\d+\.\d+\.\S+", server) for server in servers)
    if len(servers) < len(smoke.servers.split(",")):
        pytest.skip(f"passed with {', '.join(servers)} only: {re.findall('notice: (.*)', output)}")


def test_a_binary_given_by_path_is_started_and_labeled_with_its_version(load, tmp_path):
    wrapper, file = tmp_path / "etcd", tmp_path / "figures.json"
    wrapper.write_text(
        f'#!/bin/sh\n[ "$1" = --version ] && exec echo "etcd Version: 9.8.7"\nexec {shlex.quote(places.synod())} serve "$@"\n')
    wrapper.chmod(0o755)
    output = script(
        "bench.py", "--smoke", "--etcd", wrapper, "--sizes", 1, "--operations", "mix", "--no-reads", "--json", file)
    assert "servers: synod, etcd-9.8.7;" in output and min(numbers("^ etcd-9.8.7 # #", output)) > 0
    assert list(json.loads(file.read_text())["etcd"]["1"]["cells"]["mix 256"]) == ["synod", "etcd-9.8.7"]


@pytest.mark.parametrize(("flag", "path", "message"), [
    ("--etcd", "/bin/true", "does not print a version of etcd"), ("--consul", BENCHMARKS, "is not an executable file"),
    ("--zookeeper", BENCHMARKS, "there is no zookeeper*.jar")])
def test_a_path_that_is_not_such_a_server_is_refused(flag, path, message):
    done = subprocess.run([sys.executable, BENCHMARKS / "bench.py", flag, path], capture_output=True, text=True, timeout=60)
    assert done.returncode == 2 and message in done.stderr


@runs("comparison.py")
def test_comparison_of_two_builds(h2load, tmp_path):
    file = tmp_path / "turns.json"
    script(
        "bench.py", "--smoke", "--earlier", places.synod(), "--sizes", 1, "--operations", "put", "--in-flight", 32,
        "--no-reads", "--json", file)
    assert min(numbers(r"^etcd 1 put 32 rate # .* cpu # ", script("comparison.py", file))) > 0


@runs("apiserver_capture.py")
@pytest.mark.skipif(not os.environ.get("SYNOD_LONG_TESTS"), reason="starts kube-apiserver: set SYNOD_LONG_TESTS=1")
def test_the_kubernetes_workload_sends_what_the_apiserver_sends(load):
    output = script("apiserver_capture.py")
    if output.startswith("notice: "):
        pytest.skip(output)
    assert numbers("^# mismatches", output) == [0]


@runs("large_commands.py")
def test_large_commands():
    output = script("large_commands.py", "--members", 1, "--keys", 100, "--instances", 30, "--pause", 0.2)
    assert output.count("afterward: p50") == 5


@runs("history_and_limits.py")
def test_history_and_limits(load):
    output = script("history_and_limits.py", "--turns", 2, "--scale", 0.001)
    for pattern in "history, 1 in flight: # µs with, # µs without, ratio #", "history, 256 in flight: #", "limits: p99 # ms alone, #":
        assert min(numbers(pattern, output)) > 0


@runs("console.py")
def test_console(load):
    output = script("console.py", "--scale", 0.002)
    for pattern in "keys zookeeper /wide/: # bytes", "services : # bytes":
        assert min(numbers(pattern, output)) > 0


@runs("generators.py")
def test_generators(load, h2load):
    output = script("generators.py", "--rounds", 1, "--scale", 0.001)
    for operation in ("put", "range"):
        for in_flight in (1, 256):
            assert min(numbers(rf"^{operation} {in_flight} h2load # # # # #\n ours # # # # #$", output)) > 0


@runs("replicas.py")
def test_replicas():
    output = script("replicas.py", "--seconds", 1, "--warm-up", 0, "--in-flight", 4, "--states", "disk")
    for system in ("synod", "pysyncobj"):
        assert min(numbers(f"^disk 4 {system} # # #$", output)) > 0


@runs("groups.py")
def test_groups(group_programs):
    """The orders run side by side, because members wait for most of their time. `echo` stands in for another system."""
    member = {"delivered_per_second": 3000, "cpu_seconds": 3} | dict.fromkeys(
        ("own_p50_us", "own_p99_us", "other_p50_us", "other_p99_us"), 7)
    other = "echo " + shlex.quote("{" + json.dumps(member) + "}")

    def measure(order):
        return script(
            "groups.py", "--orders", order, "--seconds", 1, "--warm-up", 0.2, "--rounds", 1, "--window", 8,
            "--beside", other, port=BASE_PORT + 10 * ORDERS.index(order))

    with ThreadPoolExecutor(len(ORDERS)) as pool:
        for order, output in zip(ORDERS, pool.map(measure, ORDERS), strict=True):
            assert min(numbers(f"^{order} synod # # #, #, #, #$", output)) > 0
            assert numbers(f"^{order} beside # # #, #, #, #$", output) == [3000, 1000, 7, 7, 7, 7]
            assert min(numbers(f"^{order} ratio # #$", output)) > 0


@runs("snapshots.py")
def test_snapshots(group_programs):
    output = script("snapshots.py", "--processes", 2, "--megabytes", 1, "--seconds", 0, "--pause", 0.5)
    assert "2 snapshots of 1 MB in 2 processes, 0 of them with another sum" in output
    assert min(numbers("^messages a second: # without, # while one is taken: #$", output)) > 0


@runs("histories.py")
def test_histories(tmp_path):
    (tmp_path / "etcd_000.log").write_text("0 invoke write 1\n0 ok write 1\n1 invoke read nil\n1 ok read 2\n")
    (tmp_path / "c01-ok.txt").write_text("".join(
        f'{{:process 0, :type :{kind}, :f :put, :key "k", :value "3"}}\n' for kind in ("invoke", "ok")))
    output = script("histories.py", tmp_path, "--rounds", 1)
    assert min(numbers(r"^c01-ok.txt Ok # ms\netcd_000.log Illegal # ms$", output)) > 0


@pytest.mark.parametrize("model", ["lamport-paxos --max-ballot 1", "two-phase-commit --resource-managers 5"])
def test_model_checker(model):
    output = run(places.synod(), "check", *model.split(), "--workers", 1)
    assert min(numbers("^# distinct states, .* # states/s .* # bytes/state", output)) > 0


@runs("function_order.py")
@runs("function_tracer.py")
@pytest.mark.skipif(platform.machine() != "x86_64", reason="the tracer needs x86-64")
def test_function_order(tmp_path):
    script("function_order.py", "--smoke", tmp_path / "order.txt")
    single, others = (part.split() for part in (tmp_path / "order.txt").read_text().split("# Start and load"))
    assert "swift_retain" in single and "_start" in others
    assert any("EtcdDialect" in name for name in single) and not any("Impossibility" in name for name in single)


@runs("cost.py")
@pytest.mark.skipif(not shutil.which("valgrind"), reason="valgrind is not installed")
def test_cost():
    """Only one API, because each needs a server of its own, which starts slowly under valgrind."""
    output = script("cost.py", "--smoke", "--apis", "etcd", "--requests", 4, "--in-flight", 2)
    for request in ("etcd put", "etcd range", "etcd range of 100 keys"):
        assert min(numbers(f"^{request} synod # # #$", output)) > 0


def test_every_script_has_a_smoke_run():
    files = [*BENCHMARKS.glob("*.py"), *BENCHMARKS.glob("*.sh"), *BENCHMARKS.glob("*/*.py"), *BENCHMARKS.glob("*/*.sh")]
    found = {str(file.relative_to(BENCHMARKS)) for file in files if re.search(r"\A#!|__main__", file.read_text())}
    assert found == {*SCRIPTS, "chart.py"}


def test_every_operation_and_server_has_a_smoke_run():
    # In a process of its own, because modules of Benchmarks have the names of system tests.
    clients, orders = json.loads(run(sys.executable, "-c", (
        "import json, bench, groups\n"
        "clients = {name: [sorted(part.OPERATIONS), sorted(part.SERVERS)] for name, part in bench.CLIENTS.items()}\n"
        "print(json.dumps([clients, groups.ORDERS]))"), cwd=BENCHMARKS))

    def covered(kind, field):
        return sorted({name for each in SMOKES.values() if each.clients == kind for name in getattr(each, field).split(",")})

    assert clients == {kind: [covered(kind, "operations"), covered(kind, "servers")] for kind in clients}
    assert orders == ORDERS

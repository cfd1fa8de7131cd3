"""The Kubernetes workload of the benchmarks must notice wrong responses, and must not hide a stall."""

import contextlib
import json
import re
import signal
import socket
import subprocess
import sys
import threading
from pathlib import Path

import pytest
from generator import command as generator
from harness import places
from harness.commands import killed_afterward
from harness.servers import Cluster

BENCHMARKS = Path(places.ROOT) / "Benchmarks"
SMALL = "--nodes 50 --pods 12 --lease-rate 200 --pod-rate 50 --event-rate 50"


@pytest.fixture(scope="module", autouse=True)
def load():
    generator.build()


@pytest.fixture
def member():
    with Cluster("synod") as cluster:
        yield cluster.members[0]


def workload(port, flags):
    command = [generator.GENERATOR, "kubernetes", "--port", str(port), *SMALL.split(), *flags.split()]
    return killed_afterward(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))


@contextlib.contextmanager
def proxy(target_port, pattern, replacement):
    """Yields a port that forwards to the target, and replaces the first match of the pattern in the responses."""
    replaced = threading.Event()

    def forward(source, sink, is_response):
        with contextlib.suppress(OSError), source:
            while data := source.recv(1 << 20):
                if is_response and not replaced.is_set() and re.search(pattern, data, re.DOTALL):
                    replaced.set()
                    data = re.sub(pattern, replacement, data, count=1, flags=re.DOTALL)
                sink.sendall(data)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                client, server = listener.accept()[0], socket.create_connection(("127.0.0.1", target_port))
                for arguments in (client, server, False), (server, client, True):
                    threading.Thread(target=forward, args=arguments, daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield listener.getsockname()[1]
        listener.shutdown(socket.SHUT_RDWR)


# An event is field 11 (0x5A) of a watch response, and a client skips the unknown field 12 (0x62).
@pytest.mark.parametrize(("pattern", "replacement", "message"), [
    (rb"\x5a(..\x12..\x0a./registry/events/)", rb"b\1", "events that differ from the"),
    (rb"\x5a(..\x12..\x0a./registry/leases/)", rb"b\1", "but last saw that object at revision"),
    (rb"(\x0a./registry/leases/.{200})....", rb"\1oops", "has a value that was not written to it"),
], ids=["lost creation", "lost update", "damaged value"])
def test_a_wrong_watch_response_fails_the_run(member, pattern, replacement, message):
    with proxy(member.client_port, pattern, replacement) as port, workload(port, "--duration-ms 300") as process:
        output, errors = process.communicate(timeout=120)
    assert process.returncode == 1 and message in errors and "result" not in output


def test_a_failed_comparison_fails_the_run(member):
    for expected in 0, 1:
        with workload(member.client_port, "--duration-ms 10") as process:
            errors = process.communicate(timeout=120)[1]
        assert process.returncode == expected
    assert "the workload needs an empty store" in errors


def test_a_stall_counts_against_every_request_that_was_due(member):
    # One node allows one update in flight, so a closed loop would see only one slow update.
    with workload(member.client_port, "--nodes 1 --warm-up-ms 0 --duration-ms 500 --report-ms 100") as process:
        reports = map(json.loads, process.stdout)
        assert next(reports)["type"] == "start"
        member.signal(signal.SIGSTOP)
        early = 0
        while (report := next(reports))["type"] == "progress":
            early += report["rows"].get("lease update", {"count": 0})["count"]
            if report["seconds"] > 0.6:
                break
        member.signal(signal.SIGCONT)
        *_, result = report, *reports
    updates = result["rows"]["lease update"]
    assert updates["count"] == 100
    # The other updates were due by 0.5 s and had no response at 0.6 s. On a busy machine, the signal may come too late.
    assert early >= 50 or report["type"] == "result" or updates["p50"] >= 100


def test_a_server_that_stops_responding_is_reported_as_overloaded(member):
    with workload(member.client_port, "--duration-ms 600000 --patience-ms 100") as process:
        assert json.loads(process.stdout.readline())["type"] == "start"
        member.signal(signal.SIGSTOP)
        result = json.loads(process.communicate(timeout=120)[0].splitlines()[-1])
    assert process.returncode == 0 and "more than 100 ms" in result["overload"]


@pytest.mark.parametrize(("flags", "message"), [
    ("--nodes 0", "needs a number from 1"), ("--nodes", "needs a value"), ("--speed 1", "is not an option")])
def test_a_wrong_command_line_is_refused(flags, message):
    with workload(1, flags) as process:
        errors = process.communicate(timeout=120)[1]
    assert process.returncode == 2 and message in errors


def evaluate(expression):
    # In a process of its own, because modules of Benchmarks have the names of system tests.
    source = f"import json, bench, kubernetes_workload, thread_costs; print(json.dumps({expression}))"
    return json.loads(subprocess.check_output([sys.executable, "-c", source], cwd=BENCHMARKS, timeout=60))


def test_the_search_finds_the_highest_rate_to_within_a_tenth():
    limits = [0, 900, 13_000, 70_000]
    found = evaluate(f"[kubernetes_workload.highest_rate(13_000, lambda rate: rate <= limit) for limit in {limits}]")
    assert all(limit / 1.1 <= rate <= limit for limit, rate in zip(limits, found, strict=True)), found


def test_the_predicted_ceiling_is_set_by_the_busiest_thread_or_by_the_cores():
    roles = {"leader": {"replica": 4, "log": 3, "network": 3}, "follower": {"replica": 2}}
    assert evaluate(f"[thread_costs.predicted_ceiling({roles}, cores) for cores in (2, 8)]") == [
        [200_000, "the leader's cores"], [250_000, "the leader's replica"]]

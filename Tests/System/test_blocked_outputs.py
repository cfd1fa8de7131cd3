"""An output whose reader has stalled stops no server, client agent, proxy or sidecar."""

import contextlib
import json
import os
import re
import socket
import subprocess

import pytest
from harness import places
from harness.cells import Cell, post
from harness.commands import killed_afterward, synod
from harness.gateway import Gateway, encode, successor
from harness.servers import free_port, until

WAIT = 60


def fill(path):
    filler = os.open(path, os.O_WRONLY | os.O_NONBLOCK)
    for size in (4096, 1):
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(filler, b"\n" * size)
    os.close(filler)


@pytest.fixture
def blocked():
    """The write end of a full pipe that nobody reads."""
    reader, writer = os.pipe()
    fill(f"/proc/self/fd/{writer}")
    yield writer
    os.close(reader)
    os.close(writer)


@contextlib.contextmanager
def running(*words, **options):
    """Runs a command, and expects SIGTERM to end it."""
    with killed_afterward(subprocess.Popen([places.synod(), *words], stdin=subprocess.DEVNULL, **options)) as process:
        yield process
        process.terminate()
        assert process.wait(WAIT) in (0, 143)


def serve(folder, port, *flags):
    url, peers = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{free_port()}"
    return [
        "serve", "--apis=etcd", f"--data-dir={folder}/data", f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
        f"--listen-peer-urls={peers}", f"--initial-advertise-peer-urls={peers}", f"--initial-cluster=default={peers}", *flags,
    ]  # fmt: skip


@contextlib.contextmanager
def server(folder, *flags, **options):
    port = free_port()
    with running(*serve(folder, port, *flags), cwd=folder, **options), contextlib.closing(Gateway("127.0.0.1", port)) as gateway:
        until(WAIT, lambda: gateway.put("ready", ""), "the server does not serve")
        yield gateway


def dropped(gateway, output):
    return int(re.search(rf'^synod_output_dropped_lines_total{{output="{output}"}} (\d+)', gateway.get("/metrics")[1], re.M)[1])


def log_a_line(gateway):
    """The server log and the audit log both record an administrative request."""
    gateway.call("/v3/maintenance/defragment", {}, timeout=WAIT)


class Lines:
    """Collects the lines that have arrived at a descriptor, without waiting."""

    def __init__(self, descriptor):
        os.set_blocking(descriptor, False)
        self.descriptor, self.received = descriptor, b""

    def read(self):
        with contextlib.suppress(BlockingIOError):
            while chunk := os.read(self.descriptor, 1 << 20):
                self.received += chunk
        return [line for line in self.received.decode().split("\n")[:-1] if line]


def test_a_server_serves_and_stops_while_all_its_outputs_are_blocked(tmp_path, blocked):
    for name in "log", "audit":
        os.mkfifo(tmp_path / name)
    # The log's pipe has no reader at all when the server starts.
    with server(tmp_path, "--log-outputs=stderr,stdout,log", "--audit-log=audit", stdout=blocked, stderr=blocked) as gateway:
        for name in "log", "audit":
            fill(tmp_path / name)
        for number in range(3):
            log_a_line(gateway)
            gateway.put("key", str(number))
            assert gateway.range("key")["count"] == "1"


def test_dropped_lines_are_counted_and_reported_when_the_output_resumes(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    reader = os.open(tmp_path / "pipe", os.O_RDONLY | os.O_NONBLOCK)
    with open(tmp_path / "pipe", "wb") as pipe, server(tmp_path, "--audit-log=stdout", stdout=pipe) as gateway:
        first = Lines(reader)
        until(WAIT, lambda: gateway.put("key", "") and any('"change"' in line for line in first.read()), "no change is logged")
        os.close(reader)
        gateway.put("unread", "")
        for _ in range(3):
            log_a_line(gateway)
        until(WAIT, lambda: dropped(gateway, "stdout") == 3, "the dropped lines are not counted")

        lines = Lines(os.open(tmp_path / "pipe", os.O_RDONLY | os.O_NONBLOCK))
        until(WAIT, lambda: any('"dropped"' in line for line in lines.read()), "the dropped lines are not reported")
        until(WAIT, lambda: any('"unread"' in line for line in lines.read()), "the change is not logged later")
        assert [each["lines"] for each in map(json.loads, lines.read()) if each["type"] == "dropped"] == [3]
    os.close(lines.descriptor)


def test_the_last_lines_of_a_server_that_cannot_start_reach_every_output(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        words = serve(tmp_path, taken.getsockname()[1], "--log-outputs=stderr,stdout,log")
        done = synod(*words, cwd=tmp_path, timeout=WAIT)
    assert done.returncode == 1
    for text in done.stdout, done.stderr, (tmp_path / "log").read_text():
        assert " fatal cannot listen" in text.splitlines()[-1]


def test_an_audit_log_on_a_stalled_socket_gets_each_change_once(tmp_path):
    journal, reader = socket.socketpair()
    log = tmp_path / "log"
    with journal, reader, server(tmp_path, "--audit-log=/dev/stdout", f"--log-outputs={log}", stdout=journal) as gateway:
        lines = Lines(reader.fileno())
        until(WAIT, lambda: any('"start"' in line for line in lines.read()), "the audit log does not start")
        keys = [f"k/{number:03}{'.' * 1000}" for number in range(600)]
        for first in range(0, len(keys), 100):
            gateway.call("/v3/kv/txn", {"success": [{"request_put": {"key": encode(key)}} for key in keys[first : first + 100]]})
        until(WAIT, lambda: len(lines.read()) >= len(keys), "the puts are not logged")
        # The lines of this one revision fill the socket and several batches.
        gateway.delete("k/", successor("k/"))
        until(WAIT, lambda: "stdout is blocked" in log.read_text(), "the server log does not report the blocked audit log")
        gateway.put("last", "")
        until(WAIT, lambda: '"last"' in lines.read()[-1], "the audit log does not catch up")
        changes = [each for each in map(json.loads, lines.read()) if each.get("key", "").startswith("k/")]
        assert sorted((each["action"], each["key"]) for each in changes) == [(a, key) for a in ("delete", "put") for key in keys]


def test_a_client_agent_serves_and_stops_with_a_blocked_output(blocked):
    consul, own = free_port(), free_port()
    with Cell(1, f"--listen-consul=127.0.0.1:{consul}"):
        words = ["agent", f"--join=127.0.0.1:{consul}", f"--listen=127.0.0.1:{own}", "--listen-dns=", "--node=a"]
        with running(*words, stdout=blocked, stderr=blocked), contextlib.closing(Gateway("127.0.0.1", own)) as gateway:
            until(WAIT, lambda: gateway.get("/v1/status/leader")[0] == 200, "the agent does not serve")


def test_a_proxy_serves_and_stops_with_a_blocked_output(blocked):
    address = f"127.0.0.1:{free_port()}"
    with Cell(1) as cell, running("proxy", f"--endpoints={cell.cell_endpoints}", f"--listen={address}", stdout=blocked):
        until(WAIT, lambda: post(address, "KeepAlive", {}, timeout=5), "the proxy does not serve")


def test_a_sidecar_stops_with_a_blocked_output(blocked):
    port = free_port()
    words = ["group", f"--listen=127.0.0.1:{free_port()}", f"--listen-metrics=127.0.0.1:{port}"]
    with running(*words, stdout=blocked, stderr=blocked), contextlib.closing(Gateway("127.0.0.1", port)) as gateway:
        until(WAIT, lambda: gateway.get("/metrics")[0] == 200, "the sidecar does not serve")

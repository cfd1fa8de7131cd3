"""Sends HTTP requests and DNS queries to one server of Consul's API, and measures the CPU time that they cost it."""

import contextlib
import http.client
import itertools
import json
import selectors
import socket
import struct
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

from harness.consul import Agents, Consul
from harness.report import expect
from harness.servers import free_port

TIMEOUT = 600
A, PTR, SRV = 1, 12, 33
# Synod flushes its store within five seconds of a write.
FLUSH_SECONDS = 5.5


class Cost(NamedTuple):
    milliseconds: float
    # The bytes of the response, or of the data that the request restores or deletes.
    size: int


class Probe:
    """One server. In a smoke run it repeats nothing and does not wait for the server to become idle."""

    def __init__(self, process: Any, port: int, dns_port: int, is_smoke: bool) -> None:
        self.process, self.port, self.dns_port, self.is_smoke = process, port, dns_port, is_smoke
        self.link, self.index = self.connect(), 0
        self.numbers = itertools.count()

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)

    def ask(self, method: str, path: str, body: Any = None, link: http.client.HTTPConnection | None = None) -> bytes:
        link = link or self.link
        link.request(method, "/v1/" + path, body if body is None or isinstance(body, bytes) else json.dumps(body).encode())
        response = link.getresponse()
        content = response.read()
        expect(response.status == 200, f"{method} {path}: {response.status} {content[:200]!r}")
        self.index = int(response.getheader("X-Consul-Index") or 0)
        return content

    def fill(self, path: str, bodies: Sequence[Any]) -> None:
        """Sends the bodies over several connections, so that they share their fsyncs."""
        def send(share: Sequence[Any]) -> None:
            with contextlib.closing(self.connect()) as link:
                for body in share:
                    self.ask("PUT", path, body, link)

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(send, [bodies[first::8] for first in range(8)]))

    def resolve(self, name: str, kind: int, finds: bool = True) -> bytes:
        """Asks for SRV records over TCP, and for other records over UDP without EDNS."""
        labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
        query = struct.pack(">6H", 7, 0, 1, 0, 0, 0) + labels + struct.pack(">BHH", 0, kind, 1)
        with socket.socket(type=socket.SOCK_STREAM if kind == SRV else socket.SOCK_DGRAM) as client:
            client.settimeout(TIMEOUT)
            client.connect(("127.0.0.1", self.dns_port))
            if kind == SRV:
                client.sendall(struct.pack(">H", len(query)) + query)
                with client.makefile("rb") as stream:
                    response = stream.read(int.from_bytes(stream.read(2)))
            else:
                client.send(query)
                response = client.recv(65535)
        expect((int.from_bytes(response[6:8]) > 0) == finds, f"the DNS response for {name} is {response[:40]!r}")
        return response

    def cpu(self) -> float:
        return float(self.process.cpu_seconds()) * 1000

    def cpu_since(self, start: float) -> float:
        """Never zero, although the clock of a thread that is still running advances only with the kernel's tick."""
        return max(self.cpu() - start, 0.001)

    def memory(self) -> Cost:
        """The resident memory in MiB, in the place of the time."""
        return Cost(self.process.reading("VmRSS") / 1024, 1)

    def settle(self) -> None:
        """Waits until the server uses less than 3% of a core, or for two minutes."""
        for _ in range(0 if self.is_smoke else 600):
            before = self.cpu()
            time.sleep(0.2)
            if self.cpu() - before < 6 and not self.is_runnable():
                return

    def is_runnable(self) -> bool:
        """On a busy machine, a server that has work may get almost no CPU time."""
        for thread in Path(f"/proc/{self.process.process.pid}/task").iterdir():
            with contextlib.suppress(OSError):
                if (thread / "stat").read_text().rpartition(") ")[2].startswith("R"):
                    return True
        return False

    def repeated(self, request: Callable[[int], bytes]) -> Cost:
        """The mean of 3 to 200 requests, which stop after 0.5 s of CPU. One more comes first and is not measured.

        Each request gets a number that no other has had.
        """
        size = len(request(next(self.numbers)))
        self.settle()
        start, count = self.cpu(), 0
        while count < 3 or (not self.is_smoke and count < 200 and self.cpu() - start < 500):
            count += 1
            request(next(self.numbers))
        return Cost(self.cpu_since(start) / count, max(1, size))

    def once(self, action: Callable[[], int]) -> Cost:
        """Includes what the server does afterward, until it is idle. The action returns its size."""
        self.settle()
        start = self.cpu()
        size = action()
        self.settle()
        return Cost(self.cpu_since(start), size)

    def large_write(self, method: str, path: str, body: bytes | None, size: int) -> Cost:
        """On a busy machine it can outlast Synod's request timeout. The server still completes it, so it is measured."""
        def write() -> int:
            try:
                self.ask(method, path, body)
            except AssertionError as error:
                if "no response in time" not in str(error):
                    raise
                print(f"notice: {error}", flush=True)
            return size

        return self.once(write)

    def with_flush(self, action: Callable[[], object], size: int) -> Cost:
        """As `once`, but includes a store flush that follows later, and none that was due before. The CPU time of an
        equally long idle period is subtracted."""
        def pause() -> int:
            time.sleep(0 if self.is_smoke else FLUSH_SECONDS)
            return size

        def act() -> int:
            action()
            return pause()

        pause()
        total = self.once(act).milliseconds
        return Cost(max(total - self.once(pause).milliseconds, 0.001), size)

    def get(self, path: str) -> Cost:
        return self.repeated(lambda _: self.ask("GET", path))

    def watch(self, path: str, watchers: int, change: Callable[[], object], headers: str = "") -> tuple[Cost, Cost]:
        """What it costs to begin that many blocking queries, and to answer them after the change."""
        self.ask("GET", path)
        request = f"GET /v1/{path}?index={self.index}&wait=10m HTTP/1.1\r\nHost: localhost\r\n{headers}Connection: close\r\n\r\n"
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(socket.create_connection(("127.0.0.1", self.port))) for _ in range(watchers)]

            def begin() -> int:
                for client in clients:
                    client.sendall(request.encode())
                return watchers

            def answer() -> int:
                change()
                return receive(clients)

            return self.once(begin), self.once(answer)


def receive(clients: list[socket.socket]) -> int:
    """Reads a successful response to its end from each client, and returns the bytes of all."""
    buffer, sizes = bytearray(1 << 20), dict.fromkeys(clients, 0)
    with selectors.DefaultSelector() as selector:
        for client in clients:
            selector.register(client, selectors.EVENT_READ, client)
        while selector.get_map():
            events = selector.select(TIMEOUT)
            expect(events, "a blocking query got no response")
            for key, _ in events:
                count = key.data.recv_into(buffer)
                expect(sizes[key.data] or (count and buffer.startswith(b"HTTP/1.1 200")), "a blocking query failed")
                sizes[key.data] += count
                if not count:
                    selector.unregister(key.data)
    expect(max(sizes.values()) < 1.01 * min(sizes.values()) + 64, "a response to a blocking query was cut short")
    return sum(sizes.values())


@contextlib.contextmanager
def started(kind: str, is_smoke: bool) -> Iterator[Probe]:
    """A new server of one member."""
    dns_port = free_port()
    cluster: Any = (
        Consul(1, limits={"http_max_conns_per_client": 5000}) if kind == "consul"
        else Agents(1, f"--listen-consul-dns=127.0.0.1:{dns_port}"))
    with cluster:
        member = cluster.members[0]
        probe = Probe(member, cluster.leading_port(), member.names_port if kind == "consul" else dns_port, is_smoke)
        with contextlib.closing(probe.link):
            yield probe

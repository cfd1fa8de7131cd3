"""Three members with 1,024 file descriptors and 512 MiB each serve normal clients while other clients flood them.

One process for each API floods all members from a loopback address of its own, with idle connections, unread responses,
huge request bodies and costly queries. A normal client of each API must get no error. Its p99 latency is printed beside
its p99 without the flood.

The members run with the buffer limit that they would derive from 512 MiB. The test needs no cgroup: it fails if the
resident memory of a member has ever been above 512 MiB. Socket buffers in the kernel are not part of that figure.
"""

import base64
import contextlib
import http.client
import itertools
import json
import multiprocessing
import socket
import struct
import threading
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest
from harness import http2, limited
from harness.cells import SERVICE, PlainSession
from harness.limited import LimitedCluster, Ports, ZooKeeperSession, request
from harness.zookeeper import HANDSHAKE

pytestmark = [pytest.mark.long, pytest.mark.release]

APIS = ("etcd", "ZooKeeper", "Consul", "DNS", "Chubby")
SECONDS = 300
MEMORY_BYTES = 512 << 20
LARGE = b"x" * 250_000
ROWS = 1000
# The connections that a flooding client keeps to each member, for each kind of traffic.
IDLE, UNREAD, HUGE, COSTLY = 600, 100, 100, 20
ROUND_SECONDS = 0.1
PAUSE_SECONDS = 0.01
LIMITS = ("max-connections", "max-connections-per-address", "max-peer-connections", "max-buffered-bytes")


def http_request(method: str, path: str, body: bytes = b"", missing: int = 0) -> bytes:
    return f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body) + missing}\r\n\r\n".encode() + body


def grpc_calls(path: str, message: bytes, count: int, missing: int = 0) -> bytes:
    """A whole connection. The client's flow control windows never grow."""
    fields = [(b":method", b"POST"), (b":scheme", b"http"), (b":path", path.encode()), (b":authority", b"x"),
              (b"content-type", b"application/grpc")]
    head = b"".join(http2.literal(*pair) for pair in fields)
    body = struct.pack(">BI", 0, len(message) + missing) + message
    frames = [http2.PREFACE, http2.frame(http2.SETTINGS, 0, 0)]
    for stream in range(1, 2 * count, 2):
        frames.append(http2.frame(http2.HEADERS, http2.END_HEADERS, stream, head))
        frames += [http2.frame(http2.DATA, 0, stream, body[at : at + http2.FRAME_BYTES])
                   for at in range(0, len(body), http2.FRAME_BYTES)]
        if not missing:
            frames.append(http2.frame(http2.DATA, http2.END_STREAM, stream))
    return b"".join(frames)


def flood_traffic(api: str, ports: Ports, cell: PlainSession, handles: dict[str, str]) -> list[tuple[int, int, bytes]]:
    """Each kind of traffic as its port, its number of connections and the bytes to send on each."""
    if api == "etcd":
        everything = http2.field(1, b"rows/") + http2.field(2, b"rows0") + http2.field(5, 2) + http2.field(6, 4)
        gateway = http_request("POST", "/v3/kv/range", json.dumps({"key": base64.b64encode(b"large").decode()}).encode())
        return [(ports.etcd, IDLE, b""), (ports.peer, UNREAD, b""), (ports.etcd, UNREAD, gateway * 50),
                (ports.etcd, UNREAD, grpc_calls("/etcdserverpb.KV/Range", http2.field(1, b"large"), 20)),
                (ports.etcd, HUGE, grpc_calls("/etcdserverpb.KV/Put", LARGE * 6, 2, missing=1)),
                (ports.etcd, COSTLY, grpc_calls("/etcdserverpb.KV/Range", everything, 20))]
    if api == "ZooKeeper":
        start = limited.sized(HANDSHAKE)
        return [(ports.zookeeper, IDLE, b""), (ports.admin, UNREAD, b""),
                (ports.zookeeper, UNREAD, start + limited.zookeeper_frame(limited.GET_DATA, "/large") * 50),
                (ports.zookeeper, HUGE, start + limited.zookeeper_frame(limited.SET_DATA, "/large", LARGE * 4)[:-1]),
                (ports.zookeeper, COSTLY, start + limited.zookeeper_frame(limited.GET_CHILDREN, "/rows") * 20)]
    if api == "Consul":
        costly = http_request("GET", "/v1/health/state/any?filter=Output+matches+%22.%7B0%2C50%7Derror%22")
        return [(ports.consul, IDLE, b""), (ports.consul, UNREAD, http_request("GET", "/v1/kv/large?raw") * 50),
                (ports.consul, HUGE, http_request("PUT", "/v1/kv/huge", LARGE * 2, missing=1)),
                (ports.consul, HUGE, http_request("POST", "/v1/snapshot", LARGE * 16, missing=200 << 20)),
                (ports.consul, COSTLY, (costly + http_request("GET", "/v1/kv/rows?recurse")) * 2)]
    if api == "DNS":
        return [(ports.dns, IDLE, b""), (ports.dns, UNREAD, limited.dns_frame("large.node.consul", 16) * 200),
                (ports.dns, HUGE, b"\xff\xff" + bytes(65_000)),
                (ports.dns, COSTLY, limited.dns_frame("crowd.service.consul", 33) * 20)]

    def read(method: str, name: str) -> bytes:
        return http_request("POST", SERVICE + method, json.dumps({"caller": cell.caller, "handle": handles[name]}).encode())

    return [(ports.cell, IDLE, b""), (ports.cell, UNREAD, read("GetContentsAndStat", "large") * 50),
            (ports.cell, HUGE, http_request("POST", SERVICE + "SetContents", LARGE * 4, missing=1)),
            (ports.cell, COSTLY, read("ReadDir", "rows") * 20)]


def flood(source: str, traffic: list[tuple[int, int, bytes]]) -> None:
    """Keeps the connections of each kind open, replaces the oldest hundredth in every round, and never reads."""
    pools: list[deque[list]] = [deque() for _ in traffic]
    deadline = time.monotonic() + SECONDS
    # Fractions of new connections add up over the rounds.
    due = [0.0] * len(traffic)
    while time.monotonic() < deadline:
        for index, ((port, count, data), pool) in enumerate(zip(traffic, pools, strict=True)):
            due[index] += count / (10 if len(pool) < count else 100)
            while due[index] >= 1:
                due[index] -= 1
                if len(pool) >= count:
                    pool.popleft()[0].close()
                connection = socket.socket()
                # A reset leaves no connection in TIME_WAIT, which would use up the local ports.
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                connection.setblocking(False)
                connection.bind((source, 0))
                connection.connect_ex(("127.0.0.1", port))
                pool.append([connection, memoryview(data)])
            for entry in pool:
                try:
                    if entry[1]:
                        entry[1] = entry[1][entry[0].send(entry[1]):]
                except BlockingIOError:
                    pass
                except OSError:
                    entry[1] = b""
        time.sleep(ROUND_SECONDS)


def keep_alive(session: PlainSession, stop: threading.Event) -> None:
    """A failure shows as an error of the session's next call."""
    with contextlib.suppress(Exception):
        for number in itertools.count(1):
            if stop.is_set():
                return
            session.call("KeepAlive", number=number, holdMillis=2000)


def load(ports: Ports, cell: PlainSession) -> dict[str, str]:
    """Stores the data that the flood reads, and returns the cell's handles for it."""
    etcd, zookeeper = http2.Connection("127.0.0.1", ports.etcd), ZooKeeperSession(ports.zookeeper)
    zookeeper.call(limited.CREATE, "/large", LARGE)
    for path in "/normal", "/rows":
        zookeeper.call(limited.CREATE, path)
    zookeeper.socket.sendall(b"".join(limited.zookeeper_frame(limited.CREATE, f"/rows/{n:050}") for n in range(ROWS)))
    assert all(zookeeper.frame()[12:16] == bytes(4) for _ in range(ROWS)), "ZooKeeper's API refuses a write"
    rows = [http2.field(1, b"rows/%d" % number) + http2.field(2, LARGE[:500]) for number in range(ROWS)]
    for stream in [etcd.begin("/etcdserverpb.KV/Put", row) for row in rows]:
        etcd.finish(stream)
    pair = {"key": base64.b64encode(b"large").decode(), "value": base64.b64encode(LARGE).decode()}
    assert request(ports.etcd, "POST", "/v3/kv/put", json.dumps(pair).encode())[0] == 200, "etcd's API refuses a write"

    def put(path: str, body: object) -> None:
        status, text = request(ports.consul, "PUT", path, body if isinstance(body, bytes) else json.dumps(body).encode())
        assert status == 200, f"PUT {path}: {status} {text!r}"

    put("/v1/kv/large", LARGE)
    for start in range(0, ROWS, 50):
        put("/v1/txn", [{"KV": {"Verb": "set", "Key": f"rows/{start + n}", "Value": "eHh4" * 100}} for n in range(50)])
    put("/v1/catalog/register", {"Node": "large", "Address": "127.0.0.9", "NodeMeta": {f"k{n}": "v" * 500 for n in range(60)}})
    for number in range(100):
        put("/v1/catalog/register", {
            "Node": f"node{number}", "Address": f"127.0.1.{number + 1}", "Service": {"Service": "crowd", "Port": 80},
            "Check": {"Name": "check", "Status": "passing", "Output": "fine " * 50}})
    handles = {"large": cell.open("/ls/local/large")["handle"], "rows": cell.open("/ls/local/rows", directory=True)["handle"]}
    cell.call("SetContents", handle=handles["large"], contents=LARGE)
    for number in range(ROWS // 5):
        cell.call("Close", handle=cell.open(f"/ls/local/rows/{number}")["handle"])
    return handles


def normal_client(api: str, ports: Ports, cell: PlainSession) -> Callable[[], None]:
    """Returns a function that writes and reads once. The clients of DNS and the cell connect again for each request."""
    if api == "etcd":
        etcd = http2.Connection("127.0.0.1", ports.etcd)

        def use() -> None:
            etcd.call("/etcdserverpb.KV/Put", http2.field(1, b"normal") + http2.field(2, b"value"))
            assert b"value" in etcd.call("/etcdserverpb.KV/Range", http2.field(1, b"normal")), "the value is missing"
    elif api == "ZooKeeper":
        zookeeper = ZooKeeperSession(ports.zookeeper)

        def use() -> None:
            zookeeper.call(limited.SET_DATA, "/normal", b"value")
            assert b"value" in zookeeper.call(limited.GET_DATA, "/normal"), "the value is missing"
    elif api == "Consul":
        consul = http.client.HTTPConnection("127.0.0.1", ports.consul, timeout=30)

        def use() -> None:
            for method, body, expected in ("PUT", b"value", b"true"), ("GET", None, b"value"):
                consul.request(method, "/v1/kv/normal?raw", body)
                text = consul.getresponse().read()
                assert text.strip() == expected, f"{method}: {text!r}"
    elif api == "DNS":
        def use() -> None:
            with limited.connect(ports.dns) as connection:
                connection.sendall(limited.dns_frame("node1.node.consul"))
                assert bytes([127, 0, 1, 2]) in limited.dns_response(connection), "the address is missing"
    else:
        handle = cell.open("/ls/local/normal")["handle"]

        def use() -> None:
            cell.call("SetContents", handle=handle, contents=b"value")
            assert cell.call("GetContentsAndStat", handle=handle)["contents"] == "dmFsdWU=", "the value is missing"
    return use


@dataclass
class Measurement:
    seconds: list[float] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)

    @property
    def p99(self) -> str:
        return f"{sorted(self.seconds)[len(self.seconds) * 99 // 100] * 1000:.1f} ms" if self.seconds else "none"


def measure(api: str, ports: Ports, cell: PlainSession, seconds: float) -> Measurement:
    result, use = Measurement(), None
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            use = use or normal_client(api, ports, cell)
            start = time.monotonic()
            use()
            result.seconds.append(time.monotonic() - start)
        except Exception as error:  # noqa: BLE001
            result.errors.append(repr(error))
            use = None
        time.sleep(PAUSE_SECONDS)
    return result


@pytest.fixture(scope="module")
def run():
    stop = threading.Event()
    with LimitedCluster(3, f"--max-buffered-bytes={MEMORY_BYTES // 4}") as cluster, ThreadPoolExecutor(len(APIS)) as pool:
        leader = cluster.leader()
        assert leader, "the cluster has no leader"
        ports = cluster.ports_of(leader)
        own_cell, flood_cell = (PlainSession(f"127.0.0.1:{ports.cell}") for _ in range(2))
        for session in own_cell, flood_cell:
            # The cell ends an idle session that has no handle.
            session.open("/ls/local/normal")
            threading.Thread(target=keep_alive, args=(session, stop), daemon=True).start()
        handles = load(ports, flood_cell)
        alone = dict(pool.map(lambda api: (api, measure(api, ports, own_cell, 20)), APIS))
        floods = [
            multiprocessing.get_context("spawn").Process(target=flood, daemon=True, args=(
                f"127.0.0.{2 + number}",
                [kind for target in cluster.ports for kind in flood_traffic(api, target, flood_cell, handles)]))
            for number, api in enumerate(APIS)]
        for process in floods:
            process.start()
        flooded = dict(pool.map(lambda api: (api, measure(api, ports, own_cell, SECONDS)), APIS))
        for process in floods:
            process.join()
        stop.set()
        yield SimpleNamespace(cluster=cluster, floods=floods, alone=alone, flooded=flooded)


def test_every_flooding_client_runs_to_its_end(run):
    assert [process.exitcode for process in run.floods] == [0] * len(APIS)


@pytest.mark.parametrize("api", APIS)
def test_a_normal_client_gets_no_error(run, api):
    alone, flooded = run.alone[api], run.flooded[api]
    print(f"{api}: p99 {flooded.p99} in {len(flooded.seconds)} rounds, alone {alone.p99} in {len(alone.seconds)}")
    errors = alone.errors + flooded.errors
    assert not errors and flooded.seconds, f"{len(errors)} errors, first {errors[:3]}"


@pytest.mark.parametrize("index", range(3))
def test_a_member_stays_up_within_512_mib(run, index):
    member = run.cluster.members[index]
    assert member.running, f"it exited with {member.process.returncode}:\n{member.log_tail()}"
    peak = member.reading("VmHWM") << 10
    counts = {limit: int(limited.exceeded(member.client_port, limit)) for limit in LIMITS}
    print(f"{member.name}: peak {peak >> 20} MiB; refused or closed: {counts}")
    assert peak < MEMORY_BYTES
    assert counts["max-connections"] > 0, "the flood did not reach the limits"

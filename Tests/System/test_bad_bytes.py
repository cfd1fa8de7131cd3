"""Ten thousand streams of wrong bytes on each port: the process stays up and keeps nothing of them.

A stream is random bytes, or something valid with bytes changed, dropped, doubled or cut off: HTTP/2 prefaces
and frames with gRPC messages, JSON requests, requests of ZooKeeper's, and on the peer port what a peer really
said, recorded by a relay between two processes. Some connections are closed at once, some half-closed, some left open until the
end. Between rounds the process must answer; at the end its descriptors are back where they were, and memory
and the number of threads have not grown with the number of streams. Requests over the limits are refused in
the protocol's words.

SYNOD_TEST_STREAMS sets the number of streams.
"""

import os
import random
import socket
import struct
import threading
import time

import pytest
from harness import options
from harness.gateway import GatewayError
from harness.http2 import PREFACE, frame, literal
from harness.limited import sized
from harness.mutated_streams import mutated
from harness.servers import Cluster, Member, free_port

STREAMS = int(os.environ.get("SYNOD_TEST_STREAMS", "10000"))


def grpc_call(path, message, stream=1, end=True):
    fields = [
        (b":method", b"POST"), (b":scheme", b"http"), (b":path", path), (b":authority", b"localhost"),
        (b"content-type", b"application/grpc"), (b"te", b"trailers"),
    ]
    head = frame(1, 4, stream, b"".join(literal(*field) for field in fields))
    body = b"\0" + struct.pack(">I", len(message)) + message
    return head + frame(0, 1 if end else 0, stream, body)


def valid_client_streams():
    settings = PREFACE + frame(4, 0, 0, b"")
    put = b"\x0a\x03key\x12\x05value"
    watch = b"\x0a\x05\x0a\x03key"
    yield settings + grpc_call(b"/etcdserverpb.KV/Put", put)
    yield settings + grpc_call(b"/etcdserverpb.KV/Range", b"\x0a\x01\x00\x12\x01\x00")
    yield settings + grpc_call(b"/etcdserverpb.KV/Txn", b"\x12\x10\x12\x0e" + put)
    yield settings + grpc_call(b"/etcdserverpb.Watch/Watch", watch, end=False)
    yield settings + grpc_call(b"/etcdserverpb.Lease/LeaseKeepAlive", b"\x08\x01", end=False)
    yield settings + b"".join(grpc_call(b"/etcdserverpb.KV/Range", b"\x0a\x01k", 2 * n + 1) for n in range(20))
    yield settings + frame(6, 0, 0, b"12345678") + frame(8, 0, 0, struct.pack(">I", 1 << 20))
    calls = [
        b"POST %b HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%b" % (path, len(body), body)
        for path, body in (
            (b"/v3/kv/put", b'{"key":"Zm9v","value":"YmFy"}'), (b"/v3/kv/range", b'{"key":"Zm9v"}'),
            (b"/v3/watch", b'{"create_request":{"key":"Zm9v"}}'),
            (b"/v3/kv/txn", b'{"compare":[{"key":"Zm9v"}],"success":[{"request_put":{"key":"Zm9v"}}]}'),
        )
    ]
    yield from calls
    # One behind the other, and behind a stream, where they wait for as long as the connection is there.
    yield b"".join(calls)
    pages = [b"%b HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: gzip\r\n\r\n" % page for page in (
        b"GET /metrics", b"HEAD /health", b"GET /version", b"OPTIONS /v3/kv/range", b"GET /v3//kv%2Frange")]
    yield from pages
    yield b"".join(pages * 20)
    chunked = b"POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n"
    yield (chunked + b"8\r\n{\"key\":\"\r\n6\r\nZm9v\"}\r\n0\r\n\r\n") * 3
    upgrade = b"GET /v3/watch?method=POST HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" \
        b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
    said = b'{"create_request":{"key":"Zm9v"}}'
    yield upgrade + bytes([0x81, 0x80 | len(said)]) + bytes(4) + said + b"\x89\x80\0\0\0\0\x88\x80\0\0\0\0"
    yield calls[2] + upgrade + calls[0]


def zookeeper_streams():
    """A handshake of ZooKeeper's, and requests of each kind behind it."""
    greeting = sized(struct.pack(">iqiq", 0, 0, 10_000, 0) + sized(bytes(16)) + b"\0")
    anyone = struct.pack(">ii", 1, 31) + sized(b"world") + sized(b"anyone")
    create = sized(b"/bad") + sized(b"value") + anyone + struct.pack(">i", 0)
    delete = sized(b"/bad") + struct.pack(">i", -1)
    multi = struct.pack(">i?i", 1, False, -1) + create + struct.pack(">i?i", 2, False, -1) + delete
    bodies = {
        1: create, 2: delete, 4: sized(b"/") + b"\1", 5: sized(b"/bad") + sized(b"x") + struct.pack(">i", -1), 6: sized(b"/"),
        7: sized(b"/bad") + anyone + struct.pack(">i", -1), 9: sized(b"/"), 12: sized(b"/") + b"\1",
        14: multi + struct.pack(">i?i", -1, True, -1), 17: sized(b"/") + struct.pack(">i", 3),
        22: struct.pack(">i?i", 4, False, -1) + sized(b"/") + b"\0" + struct.pack(">i?i", -1, True, -1),
        100: struct.pack(">i", 0) + sized(b"digest") + sized(b"a:b"), 103: sized(b"/"), 104: sized(b"/"), 107: b"", -11: b"",
        105: struct.pack(">q", 0) + (struct.pack(">i", 1) + sized(b"/")) * 5, 106: sized(b"/") + struct.pack(">i", 1),
    }
    yield greeting + b"".join(sized(struct.pack(">ii", n, kind) + body) for n, (kind, body) in enumerate(bodies.items()))
    for kind, body in bodies.items():
        yield greeting + sized(struct.pack(">ii", 1, kind) + body)
    yield b"mntr"


class Relay:
    """Listens in a peer's place and keeps what others say to it while it passes it on."""

    def __init__(self, port, target):
        self.target, self.heard, self.listener = target, [], socket.create_server(("127.0.0.1", port))
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            try:
                inward, _ = self.listener.accept()
                outward = socket.create_connection(("127.0.0.1", self.target), 5)
            except OSError:
                continue
            said = bytearray()
            self.heard.append(said)
            threading.Thread(target=self._pass, args=(inward, outward, said), daemon=True).start()
            threading.Thread(target=self._pass, args=(outward, inward, None), daemon=True).start()

    @staticmethod
    def _pass(source, sink, said):
        try:
            while data := source.recv(65536):
                if said is not None and len(said) < 1 << 20:
                    said += data
                sink.sendall(data)
        except OSError:
            pass
        for end in (source, sink):
            try:
                end.close()
            except OSError:
                pass


def expect_running(member: Member, after: str) -> None:
    """The failure quotes the start of the crash report, which the end of the log does not include."""
    if member.running:
        return
    lines = [line for line in member.log_tail(2000).splitlines() if line and not line[:4].isdigit()]
    raise AssertionError("\n".join([f"{member.name} ended with {member.process.returncode} after {after}", *lines[:25]]))


@pytest.fixture(scope="module")
def cluster():
    cluster = Cluster(options.SERVER, 2)
    # The second process is known to the others by the relay's port, which passes on to its real one.
    second = cluster.members[1]
    second.listen_peer_port = free_port()
    cluster.relay, cluster.zookeeper_port = Relay(second.peer_port, second.listen_peer_port), free_port()
    if options.SERVER == "synod":
        second.flags = [f"--listen-zookeeper=127.0.0.1:{cluster.zookeeper_port}"]
    with cluster:
        for n in range(50):
            cluster.members[0].gateway.put(f"key{n}", "x" * 100)
        yield cluster


@pytest.fixture
def member(cluster):
    yield cluster.members[1]
    cluster.print_logs()


def test_the_client_port_takes_random_and_mutated_streams(member):
    survives(member, member.client_port, list(valid_client_streams()), options.seed())


def test_the_peer_port_takes_random_and_mutated_streams(cluster, member):
    survives(member, member.listen_peer_port, [bytes(said) for said in cluster.relay.heard if said], options.seed() + 1)


@pytest.mark.skipif(options.SERVER != "synod", reason="etcd has no such port")
def test_the_zookeeper_port_takes_random_and_mutated_streams(cluster, member):
    survives(member, cluster.zookeeper_port, list(zookeeper_streams()), options.seed() + 2)


def test_a_client_may_leave_in_the_middle_of_pipelined_requests(member: Member) -> None:
    """The client leaves after the first 100 Continue, so the server's second one finds the connection reset."""
    request = b'POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 14\r\n\r\n{"key":"Zm9v"}'
    for _ in range(500):
        with socket.create_connection(("127.0.0.1", member.client_port), 5) as stream:
            stream.sendall((request * 3)[:-1])
            stream.recv(4096)
        member.gateway.put("after", "x")


def assault(member, port, valid, count, chance, left_open):
    """Sends the streams; every refusal is fine, silence too."""
    sent = 0
    for n in range(count):
        try:
            with_answer = chance.random() < 0.3
            stream = socket.create_connection(("127.0.0.1", port), 5)
            stream.settimeout(0.02 if with_answer else 2)
            stream.sendall(mutated(chance, valid))
            sent += 1
            if with_answer:
                try:
                    stream.recv(4096)
                except OSError:
                    pass
            if chance.random() < 0.2:
                stream.shutdown(socket.SHUT_WR)
            if chance.random() < 0.02 and len(left_open) < 50:
                left_open.append(stream)
            else:
                if chance.random() < 0.3:
                    # RST instead of FIN.
                    stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                stream.close()
        except OSError:
            pass
        if n % 500 == 499:
            expect_running(member, f"{n + 1} streams")
            member.gateway.put("still", str(n), timeout=10)
    assert sent > count * 0.9, f"only {sent} of {count} streams could be sent"


def survives(member, port, valid, seed):
    chance = random.Random(seed)
    # The first streams pay for what the process makes once.
    assault(member, port, valid, STREAMS // 10, chance, [])
    settle(member)
    memory, descriptors, threads = (member.reading("VmRSS"), member.descriptors, member.reading("Threads"))
    left_open = []
    assault(member, port, valid, STREAMS, chance, left_open)
    for stream in left_open:
        stream.close()
    settle(member, descriptors)
    after = member.descriptors
    assert after <= descriptors + 3, f"{descriptors} descriptors before, {after} after"
    assert member.reading("Threads") <= threads + 16, f"{threads} threads before, {member.reading('Threads')} after"
    grown = (member.reading("VmRSS") - memory) / 1024
    assert grown < 64, f"memory grew by {grown:.0f} MiB over {STREAMS} streams"
    for other in member.cluster.members:
        other.gateway.put("after", "x")
    print(f"{STREAMS} streams; memory {grown:+.1f} MiB, descriptors {after - descriptors:+d}")


def settle(member, descriptors=0, timeout=15):
    """Waits until closed connections are gone."""
    deadline, last = time.monotonic() + timeout, -1
    while time.monotonic() < deadline:
        now = member.descriptors
        if now == last and now <= (descriptors + 3 if descriptors else now):
            return
        last = now
        time.sleep(0.5)


def test_requests_over_the_limits_are_refused(member):
    """Oversized requests have etcd's answers and leave the connection or at least the process usable."""
    big = "x" * (1_572_864 + 100)
    try:
        member.gateway.put("big", big)
        raise AssertionError("a put over the limit was taken")
    except GatewayError as error:
        assert "request is too large" in str(error), str(error)
    except OSError:
        pass
    operations = [{"request_put": {"key": f"{n:04}", "value": ""}} for n in range(129)]
    with pytest.raises(GatewayError, match=": etcdserver: too many operations in txn request$"):
        member.gateway.call("/v3/kv/txn", {"success": operations})
    nested = "["*100_000
    try:
        member.gateway.call("/v3/kv/range", {"key": nested})
    except (GatewayError, OSError):
        pass
    with socket.create_connection(("127.0.0.1", member.client_port), 5) as stream:
        stream.sendall(b"POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99999999999\r\n\r\n" + b"[" * 200_000)
    with socket.create_connection(("127.0.0.1", member.client_port), 5) as stream:
        try:
            stream.sendall(b"GET / HTTP/1.1\r\n" + b"x: y\r\n" * 200_000)
        except OSError:
            pass
    member.gateway.put("after", "x")

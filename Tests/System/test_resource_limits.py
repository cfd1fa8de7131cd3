"""Every listener of a member, a client agent and a Chubby proxy applies the limits of docs/operations/limits.md."""

import contextlib
import http.client
import json
import socket
import struct
import subprocess
from collections.abc import Iterator

import pytest
from harness import http2, limited
from harness.cells import PlainSession
from harness.commands import killed_afterward, run_program
from harness.limited import LimitedCluster, ZooKeeperSession, connect, exceeded, metric, receive_all, request
from harness.servers import free_port, until
from harness.zookeeper import HANDSHAKE

LARGE = b"x" * 400_000
GET_LARGE = b"GET /v1/kv/large?raw HTTP/1.1\r\nHost: localhost\r\n\r\n"
HTTP2_START = http2.PREFACE + http2.frame(http2.SETTINGS, 0, 0)


def running(*command: str) -> contextlib.AbstractContextManager[subprocess.Popen[bytes]]:
    return killed_afterward(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))


@contextlib.contextmanager
def agent(cluster: LimitedCluster, *flags: str) -> Iterator[tuple[int, int]]:
    """Yields the port and the process ID of a client agent."""
    port = free_port()
    with running(cluster.program, "agent", f"--join=127.0.0.1:{cluster.ports[0].consul}", "--node=relay",
                 f"--listen=127.0.0.1:{port}", "--listen-dns=", *flags) as process:
        until(30, lambda: request(port, "GET", "/v1/status/leader")[0] == 200, "the agent does not serve")
        yield port, process.pid


def opened(stack: contextlib.ExitStack, port: int, source: str, data: bytes = b"") -> socket.socket:
    connection = stack.enter_context(connect(port, source))
    # A refused connection may be closed already.
    with contextlib.suppress(ConnectionError):
        connection.sendall(data)
    return connection


def use_every_api(cluster: LimitedCluster) -> None:
    ports = cluster.ports[0]
    etcd = http2.Connection("127.0.0.1", ports.etcd)
    etcd.call("/etcdserverpb.KV/Put", http2.field(1, b"key") + http2.field(2, b"value"))
    etcd.close()
    assert request(ports.consul, "PUT", "/v1/kv/key", b"value")[0] == 200, "Consul's API refuses a write"
    session = ZooKeeperSession(ports.zookeeper)
    session.call(limited.GET_CHILDREN, "/")
    session.socket.close()
    PlainSession(f"127.0.0.1:{ports.cell}")
    with connect(ports.dns) as connection:
        connection.sendall(limited.dns_frame("consul.service.consul"))
        limited.dns_response(connection)


def settle(cluster: LimitedCluster) -> None:
    until(30, lambda: cluster.members[0].descriptors < 100, "the member keeps the descriptors of closed connections")


def resident_megabytes(pid: int, field: str) -> int:
    with open(f"/proc/{pid}/status", encoding="utf-8") as status:
        return next(int(line.split()[1]) >> 10 for line in status if line.startswith(field + ":"))


@pytest.fixture(scope="module")
def cluster() -> Iterator[LimitedCluster]:
    with LimitedCluster(1) as cluster:
        yield cluster


@pytest.fixture
def short_timeout() -> Iterator[LimitedCluster]:
    with LimitedCluster(1, "--request-read-timeout=1s") as cluster:
        yield cluster


@pytest.fixture
def small_buffer() -> Iterator[LimitedCluster]:
    with LimitedCluster(1, "--max-buffered-bytes=8000000") as cluster:
        yield cluster


@pytest.fixture(scope="module")
def low_limits() -> Iterator[LimitedCluster]:
    with socket.socket(type=socket.SOCK_DGRAM) as recursor:
        recursor.bind(("127.0.0.1", 0))
        with LimitedCluster(
            1, "--max-connections-per-address=60", "--max-buffered-bytes=4000000", "--max-dns-queries=16",
            "--max-dns-recursor-queries=10", f"--consul-recursors=127.0.0.1:{recursor.getsockname()[1]}",
        ) as cluster:
            yield cluster


def test_a_client_that_offers_h2c_gets_a_response_to_every_request(cluster: LimitedCluster) -> None:
    ports = cluster.ports[0]
    headers = {"Connection": "Upgrade, HTTP2-Settings", "Upgrade": "h2c", "HTTP2-Settings": ""}
    with agent(cluster) as (relay, _):
        for port in ports.etcd, ports.consul, ports.cell, ports.admin, relay:
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
            for method, body in ("GET", None), ("POST", b"{}"), ("GET", None):
                connection.request(method, "/version", body, headers)
                connection.getresponse().read()
            connection.close()


def test_unread_responses_take_little_memory_and_none_is_lost(cluster: LimitedCluster) -> None:
    """A second client gets as many responses meanwhile, so the server has had the time to produce them all."""
    ports, member = cluster.ports[0], cluster.members[0]
    request(ports.consul, "PUT", "/v1/kv/large", LARGE)
    meta = {f"key{number}": "v" * 500 for number in range(60)}
    node = {"Node": "large", "Address": "127.0.0.9", "NodeMeta": meta}
    assert request(ports.consul, "PUT", "/v1/catalog/register", json.dumps(node).encode())[0] == 200, "no node"

    def read_http(stream: socket.SocketIO) -> None:
        assert stream.readline().startswith(b"HTTP/1.1 200"), "a pipelined request failed"
        while stream.readline() != b"\r\n":
            pass
        assert stream.read(len(LARGE)) == LARGE, "a response is damaged"

    def read_dns(stream: socket.SocketIO) -> None:
        assert len(stream.read(int.from_bytes(stream.read(2), "big"))) > 30_000, "a DNS response is short"

    with agent(cluster) as (relay, relay_pid):
        for name, port, pid, data, count, read in (
            ("Consul's port", ports.consul, member.process.pid, GET_LARGE, 200, read_http),
            ("the agent", relay, relay_pid, GET_LARGE, 200, read_http),
            ("DNS", ports.dns, member.process.pid, limited.dns_frame("large.node.consul", 16), 1500, read_dns),
        ):
            before = resident_megabytes(pid, "RssAnon")
            with connect(port) as slow, connect(port) as fast:
                slow.sendall(data * count)
                fast.sendall(data * count)
                with fast.makefile("rb") as stream:
                    for _ in range(count):
                        read(stream)
                grown = resident_megabytes(pid, "RssAnon") - before
                assert grown < 25, f"{name} grew by {grown} MB"
                with slow.makefile("rb") as stream:
                    for _ in range(count):
                        read(stream)


def test_the_agent_passes_request_bodies_on_without_buffering_them(cluster: LimitedCluster) -> None:
    with agent(cluster) as (relay, pid):
        assert request(relay, "PUT", "/v1/kv/relayed", LARGE)[0] == 200, "the agent does not pass a large value on"
        assert request(relay, "GET", "/v1/kv/relayed?raw") == (200, LARGE), "the value is damaged"
        before = resident_megabytes(pid, "VmHWM")
        # The first request opens the agent's connection to the server, and the second one finds it open.
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", relay, timeout=30)) as connection:
            for body in b"small", LARGE * 150:
                connection.request("PUT", "/v1/kv/relayed", body)
                response = connection.getresponse()
                response.read()
        status = response.status
        grown = resident_megabytes(pid, "VmHWM") - before
        assert status == 413 and grown < 25, f"a body of 60 MB got status {status}, and the agent grew by {grown} MB"


def test_http2_streams_cannot_use_up_the_descriptors(cluster: LimitedCluster) -> None:
    """Each request over HTTP/2 that is no gRPC call takes two descriptors inside the server."""
    fields = [(b":method", b"POST"), (b":scheme", b"http"), (b":path", b"/v3/kv/range"), (b":authority", b"x")]
    head = b"".join(http2.literal(*field) for field in fields)
    frames = b"".join(http2.frame(http2.HEADERS, http2.END_HEADERS, 1 + 2 * number, head) for number in range(600))
    with connect(cluster.ports[0].etcd, "127.0.0.2") as connection:
        connection.sendall(HTTP2_START + frames + http2.frame(http2.PING, 0, 0, b"finished"))
        received = b""
        while b"finished" not in received:
            received += limited.receive(connection, 1)
        count = cluster.members[0].descriptors
        assert count < 700, f"{count} descriptors are in use"
        use_every_api(cluster)
    settle(cluster)


def test_a_flood_from_many_addresses_leaves_room_on_the_other_listeners(cluster: LimitedCluster) -> None:
    with contextlib.ExitStack() as stack:
        for number in range(1100):
            opened(stack, cluster.ports[0].metrics, f"127.0.{1 + number // 250}.{1 + number % 250}")
        use_every_api(cluster)
    settle(cluster)


def test_floods_on_all_ports_leave_room_for_other_addresses(cluster: LimitedCluster) -> None:
    ports = cluster.ports[0]
    with contextlib.ExitStack() as stack:
        older = ZooKeeperSession(ports.zookeeper)
        stack.callback(older.socket.close)
        for number, port in enumerate((ports.consul, ports.etcd, ports.zookeeper, ports.dns, ports.cell, ports.peer)):
            for _ in range(600 if port != ports.peer else 120):
                opened(stack, port, f"127.0.0.{2 + number}")
            if port == ports.consul:
                until(30, lambda: exceeded(ports.etcd, "max-connections-per-address"), "no connection is refused")
        use_every_api(cluster)
        older.call(limited.GET_CHILDREN, "/")
        until(30, lambda: exceeded(ports.etcd, "max-peer-connections"), "the peer port has no limit")
        assert exceeded(ports.etcd, "max-connections") > 0, "the total limit was not reached"
        count = cluster.members[0].descriptors
        assert count < 1024 - 100, f"{count} descriptors are in use"
    settle(cluster)
    lines = cluster.members[0].log_tail(1000).count("(see --max-connections-per-address)")
    assert 1 <= lines <= 3, f"{lines} log lines report the refusals"


def test_a_limit_that_leaves_no_descriptors_for_the_wal_stops_the_start(cluster: LimitedCluster) -> None:
    done = run_program(cluster.program, "serve", f"--data-dir={cluster.directory}/unused", "--max-connections=1000")
    assert done.returncode == 1 and "may open only 1024" in done.stderr, str(done)


def test_slow_senders_time_out_while_watches_and_idle_connections_stay(short_timeout: LimitedCluster) -> None:
    ports = short_timeout.ports[0]
    request(ports.consul, "PUT", "/v1/kv/watched", b"old")
    index = json.loads(request(ports.consul, "GET", "/v1/kv/watched")[1])[0]["ModifyIndex"]
    with contextlib.ExitStack() as stack:
        relay, _ = stack.enter_context(agent(short_timeout, "--request-read-timeout=1s"))
        blocking = f"GET /v1/kv/watched?raw&index={index} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".encode()
        queries = [opened(stack, port, "127.0.0.1", blocking) for port in (ports.consul, relay)]
        watcher = http2.Connection("127.0.0.1", ports.etcd)
        stack.callback(watcher.close)
        watch = watcher.begin("/etcdserverpb.Watch/Watch", http2.field(1, http2.field(1, b"watched")), ends=False)
        watcher.next_message(watch)
        create = b'{"create_request":{"key":"d2F0Y2hlZA=="}}\n'
        open_body = opened(stack, ports.etcd, "127.0.0.1", b"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\n"
                           b"Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n" % (len(create), create))
        kept = http.client.HTTPConnection("127.0.0.1", ports.consul, timeout=30)
        stack.callback(kept.close)
        kept.request("GET", "/v1/status/leader")
        kept.getresponse().read()
        session = ZooKeeperSession(ports.zookeeper)
        stack.callback(session.socket.close)

        head = b"PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n"
        stalled = [(port, b"", b"") for port in (ports.etcd, ports.consul, ports.zookeeper, ports.dns, ports.cell, relay)]
        for port in ports.etcd, ports.consul, ports.admin, relay:
            stalled.append((port, head, b"HTTP/1.1 408"))
        stalled += [
            (ports.consul, head + b"Content-Length: 9\r\n\r\nabc", b"HTTP/1.1 408"),
            (ports.etcd, http2.PREFACE[:10], b""),
            (ports.etcd, HTTP2_START + http2.frame(http2.PING, 0, 0, bytes(8))[:-1], b"--request-read-timeout"),
            (ports.zookeeper, limited.sized(HANDSHAKE) + limited.zookeeper_frame(limited.GET_DATA, "/")[:-1], b""),
            (ports.dns, limited.dns_frame("a.node.consul")[:-1], b"")]
        before = exceeded(ports.etcd, "request-read-timeout")
        for connection, (port, data, text) in [(opened(stack, case[0], "127.0.0.2", case[1]), case) for case in stalled]:
            assert text in receive_all(connection), f"port {port} did not send {text} after {data}"
        closed = exceeded(ports.etcd, "request-read-timeout") - before
        assert closed == sum(case[0] != relay for case in stalled), f"the timeout closed {closed} connections"

        request(ports.consul, "PUT", "/v1/kv/watched", b"new")
        assert all(receive_all(query).endswith(b"new") for query in queries), "a blocking query was closed"
        short_timeout.members[0].gateway.put("watched", "new")
        assert b"new" in watcher.next_message(watch), "the watch lost its event"
        received = b""
        while b'"events"' not in received:
            received += limited.receive(open_body, 1)
        kept.request("GET", "/v1/status/leader")
        assert kept.getresponse().status == 200, "the keep-alive connection was closed"
        session.call(limited.GET_CHILDREN, "/")


def test_the_memory_of_large_reads_does_not_grow_with_the_connections(small_buffer: LimitedCluster) -> None:
    """Each kind of request asks for 150 MB in all, and no client reads its response."""
    ports, member = small_buffer.ports[0], small_buffer.members[0]
    for number in range(4):
        assert request(ports.consul, "PUT", f"/v1/kv/many/{number}", LARGE)[0] == 200, "a write failed"
        member.gateway.put(f"m{number}", LARGE.decode())
    recurse = b"GET /v1/kv/many?recurse HTTP/1.1\r\nHost: localhost\r\n"
    body = b'{"key":"bQ==","range_end":"bg=="}'
    before = resident_megabytes(member.process.pid, "VmHWM")
    for name, port, data in (
        ("compressed Consul reads", ports.consul, recurse + b"Accept-Encoding: gzip\r\n\r\n"),
        ("JSON ranges", ports.etcd,
         b"POST /v3/kv/range HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)),
    ):
        with contextlib.ExitStack() as stack:
            served = 0
            for connection in [opened(stack, port, "127.0.0.4", data) for _ in range(70)]:
                connection.settimeout(120)
                with contextlib.suppress(ConnectionError):
                    served += connection.recv(12) == b"HTTP/1.1 200"
            assert served > 0, f"none of the {name} was served"
        grown = resident_megabytes(member.process.pid, "VmHWM") - before
        assert grown < 80, f"{name} raised the peak memory by {grown} MB"
        until(20, lambda: metric(ports.etcd, "synod_client_buffered_bytes") == 0, f"{name} stay counted")


def test_a_refusal_names_the_limit_in_the_protocol_of_the_client(low_limits: LimitedCluster) -> None:
    ports, proxy, relay_metrics, proxy_metrics = low_limits.ports[0], free_port(), free_port(), free_port()
    flag = "--max-connections-per-address"
    with (agent(low_limits, f"{flag}=60", f"--listen-metrics=127.0.0.1:{relay_metrics}") as (relay, _),
          running(low_limits.program, "proxy", f"--endpoints=127.0.0.1:{ports.cell}", f"--listen=127.0.0.1:{proxy}",
                  f"{flag}=60", f"--listen-metrics=127.0.0.1:{proxy_metrics}")):
        until(30, lambda: request(proxy, "GET", "/"), "the proxy does not serve")
        for port, metrics, data, text in (
            (ports.consul, ports.etcd, GET_LARGE, b"HTTP/1.1 429"), (ports.etcd, ports.etcd, HTTP2_START, b"\0\0\0\x0b"),
            (relay, relay_metrics, GET_LARGE, b"HTTP/1.1 429"), (proxy, proxy_metrics, HTTP2_START, b"\0\0\0\x0b"),
        ):
            with contextlib.ExitStack() as stack:
                for _ in range(60):
                    opened(stack, port, "127.0.0.3", data if data == HTTP2_START else b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n").recv(1)
                response = receive_all(opened(stack, port, "127.0.0.3", data))
                assert text in response and flag.encode() in response, f"port {port} refused with {response[:200]}"
                assert exceeded(metrics, flag[2:]) > 0, f"the refusal of port {port} is not counted"


def test_the_address_that_buffers_most_loses_its_connections(low_limits: LimitedCluster) -> None:
    ports = low_limits.ports[0]
    request(ports.consul, "PUT", "/v1/kv/large", LARGE)
    low_limits.members[0].gateway.put("large", LARGE.decode())
    ZooKeeperSession(ports.zookeeper).call(limited.CREATE, "/large", LARGE)
    body = b"PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 400001\r\n\r\n" + LARGE
    fields = [(b":method", b"POST"), (b":scheme", b"http"), (b":path", b"/etcdserverpb.KV/Range"), (b":authority", b"x"),
              (b"content-type", b"application/grpc")]
    head, message = b"".join(http2.literal(*field) for field in fields), http2.field(1, b"large")
    calls = b"".join(
        http2.frame(http2.HEADERS, http2.END_HEADERS, stream, head)
        + http2.frame(http2.DATA, http2.END_STREAM, stream, struct.pack(">BI", 0, len(message)) + message)
        for stream in range(1, 20, 2))
    for name, port, count, data in (
        ("unread HTTP responses", ports.consul, 12, GET_LARGE * 40),
        ("incomplete HTTP bodies", ports.consul, 16, body),
        ("unread gRPC responses", ports.etcd, 3, HTTP2_START + calls),
        ("unread ZooKeeper responses", ports.zookeeper, 8,
         limited.sized(HANDSHAKE) + limited.zookeeper_frame(limited.GET_DATA, "/large") * 40),
        ("incomplete ZooKeeper frames", ports.zookeeper, 16, struct.pack(">i", len(LARGE) + 1) + LARGE),
    ):
        before = exceeded(ports.etcd, "max-buffered-bytes")
        with contextlib.ExitStack() as stack:
            for _ in range(count):
                opened(stack, port, "127.0.0.4", data)
            until(20, lambda old=before: exceeded(ports.etcd, "max-buffered-bytes") > old, f"{name} are not limited")
            assert request(ports.consul, "GET", "/v1/kv/large?raw") == (200, LARGE), f"{name} harm another client"
        until(20, lambda: metric(ports.etcd, "synod_client_buffered_bytes") == 0, f"{name} stay counted")


def test_dns_queries_in_progress_are_limited(low_limits: LimitedCluster) -> None:
    """The recursor never responds, so forwarded queries stay in progress for 2 s."""
    ports = low_limits.ports[0]
    with contextlib.ExitStack() as stack:
        first, second = (stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(2))
        for client, address, count in (first, "127.0.0.2", 12), (second, "127.0.0.3", 4):
            client.bind((address, 0))
            client.settimeout(30)
            for _ in range(count):
                client.sendto(limited.dns_query("host.example"), ("127.0.0.1", ports.dns))
        assert second.recv(512)[3] & 15 == 2, "a query that cannot be forwarded does not get SERVFAIL"
        until(20, lambda: exceeded(ports.etcd, "max-dns-queries") == 4, "one address may have more than half of the queries")
        until(20, lambda: exceeded(ports.etcd, "max-dns-recursor-queries") == 2, "forwarded queries have no limit")

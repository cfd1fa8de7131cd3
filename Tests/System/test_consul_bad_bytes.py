"""Consul's HTTP API survives pipelined requests that are damaged or abandoned, on servers and on client agents."""

import contextlib
import os
import random
import socket
import struct

import pytest
from harness.consul_site import Site
from harness.mutated_streams import mutated

STREAMS = int(os.environ.get("SYNOD_TEST_STREAMS", "2000"))
# A client agent answers the requests under /v1/agent itself, and forwards the others.
REQUESTS = [
    b"%b HTTP/1.1\r\nHost: localhost\r\n%b%b" % (line, expectation, body)
    for line in (b"GET /v1/kv/a", b"HEAD /v1/kv/a", b"PUT /v1/kv/a", b"GET /v1/agent/services", b"PUT /v1/agent/service/register")
    for expectation in (b"", b"Expect: 100-continue\r\n")
    for body in (b"\r\n", b"Content-Length: 2\r\n\r\n{}", b"Transfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n")
]


def send_and_leave(port, chance):
    whole = b"".join(chance.choices(REQUESTS, k=chance.randint(1, 5)))
    data = mutated(chance, [whole]) if chance.random() < 0.5 else whole[:-chance.randint(1, 9)]
    waits, half_closes, resets = (chance.random() < 0.5 for _ in range(3))
    with socket.create_connection(("127.0.0.1", port), 5) as stream, contextlib.suppress(OSError):
        stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
        stream.sendall(data)
        if half_closes:
            stream.shutdown(socket.SHUT_WR)
        if waits:
            stream.settimeout(0.01)
            stream.recv(4096)


@pytest.mark.parametrize("role", ["server", "client"])
def test_an_agent_serves_on_after_broken_pipelines(tmp_path, role):
    chance = random.Random(1)
    with Site(tmp_path, limits={"http_max_conns_per_client": 5000}) as site:
        node = site.server(bootstrap_expect=1).start().ready()
        if role == "client":
            node = site.client().start().registered()
        # pytest shows this after a failure.
        site.callback(lambda: print(*node.log.lines[-150:], sep="\n"))
        for count in range(0, STREAMS, 20):
            for _ in range(20):
                send_and_leave(node.port, chance)
            node.api.put("kv/count", str(count))
        assert node.log.process.poll() is None

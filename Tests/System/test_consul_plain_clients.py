"""Consul's HTTP API serves clients that half-close the connection, and bytes above 127 in a request target."""

import base64
import http.client
import socket

import pytest
from harness.consul import Agents
from harness.servers import until


@pytest.fixture(scope="module")
def api():
    with Agents(1) as cluster:
        client = cluster.of(cluster.members[0])
        until(20, lambda: client.ask("PUT", "kv/ready", "1")[0] == 200, "no leader")
        yield client


def request(method, target, body=b""):
    return b"%s /v1/%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s" % (method, target, len(body), body)


def half_closed(api, data):
    """Returns all that the server sends. It must close the connection before its own timeout of 10 s."""
    with socket.create_connection(("127.0.0.1", api.port), 8) as link:
        link.sendall(data)
        link.shutdown(socket.SHUT_WR)
        with link.makefile("rb") as stream:
            return stream.read()


def test_pipelined_requests_get_their_responses(api):
    value = b"v" * 400_000
    responses = half_closed(api, request(b"PUT", b"kv/large", value) + request(b"GET", b"kv/large?raw&index=0") * 20)
    assert responses.count(b"HTTP/1.1 200 OK") == 21
    assert responses.endswith(value)


@pytest.mark.parametrize("data", [
    b"", request(b"GET", b"kv/ready?index=999999"),
    request(b"GET", b"kv/ready?index=999999") + request(b"GET", b"kv/ready")], ids=["idle", "blocking", "pipelined"])
def test_a_waiting_connection_closes_at_once(api, data):
    assert half_closed(api, data) == b""


def test_a_log_stream_closes_at_once(api):
    assert not half_closed(api, request(b"GET", b"agent/monitor")).endswith(b"\r\n0\r\n\r\n")


def test_a_truncated_request_has_no_effect(api):
    assert b" 200 " not in half_closed(api, request(b"PUT", b"kv/truncated", b"value")[:-1])
    assert api.ask("GET", "kv/truncated")[0] == 404


def test_raw_bytes_are_accepted_in_the_target_and_kept_in_the_body(api):
    body = "GET /é HTTP/1.1\r\n".encode() * 10_000
    with socket.create_connection(("127.0.0.1", api.port), 8) as link:
        for key in ("é", "ü"):
            link.sendall(request(b"PUT", f"kv/raw/{key}".encode(), body))
            response = http.client.HTTPResponse(link)
            response.begin()
            assert (response.status, response.read()) == (200, b"true")
    assert {entry["Key"]: base64.b64decode(entry["Value"]) for entry in api.get("kv/raw/?recurse")} == {
        "raw/é": body, "raw/ü": body}

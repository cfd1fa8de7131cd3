"""The flags of etcd that k3s, RKE2 and Cilium set for its listeners."""

import socket
import subprocess

import pytest
from harness import http2
from harness.secured import request
from harness.servers import Cluster, Unstarted, free_port, program, until

RANGE = ("/etcdserverpb.KV/Range", http2.field(1, b"a"))


def serve(cluster):
    """Starts the member without the JSON request by which the harness waits for it."""
    member = cluster.members[0]
    member.start()
    until(30, lambda: http2.Connection("127.0.0.1", member.client_port).call(*RANGE), "gRPC is not served")
    return member


def test_http_urls_split_grpc_from_http():
    port = free_port()
    with Unstarted("synod", flags=[f"--listen-client-http-urls=http://127.0.0.1:{port}"]) as cluster:
        member = serve(cluster)
        assert request(port, "POST", "/v3/kv/put", {"key": "YQ=="})[0] == 200
        assert request(port, "GET", "/health")[0] == 200
        with pytest.raises(http2.CallError, match="serves only HTTP"):
            http2.Connection("127.0.0.1", port).call(*RANGE)
        with pytest.raises(ConnectionError):
            request(member.client_port, "GET", "/health")


def test_grpc_and_http_cannot_share_an_address(tmp_path):
    url = f"http://127.0.0.1:{free_port()}"
    flags = [f"--{name}={url}" for name in ("listen-client-urls", "advertise-client-urls", "listen-client-http-urls")]
    done = subprocess.run([*program("synod"), f"--data-dir={tmp_path}", *flags], capture_output=True, text=True, timeout=30)
    assert done.returncode != 0 and "give HTTP a port of its own" in done.stderr, done


def test_the_gateway_can_be_turned_off():
    with Unstarted("synod", flags=["--enable-grpc-gateway=false"]) as cluster:
        port = serve(cluster).client_port
        assert request(port, "POST", "/v3/kv/put", {"key": "YQ=="})[0] == 404
        for page in ("/health", "/version", "/metrics", "/synod/backup"):
            assert request(port, "GET", page)[0] == 200, page


@pytest.mark.parametrize("reuses", [True, False])
def test_ports_are_shared_only_on_request(reuses, tmp_path):
    flags = [f"--socket-reuse-port={str(reuses).lower()}", f"--listen-metrics-urls=unix://{tmp_path}/m"]
    with Cluster("synod", flags=flags) as cluster:
        for port in (cluster.members[0].client_port, cluster.members[0].peer_port):
            with socket.socket() as other:
                # Connections of an earlier server on this port may be in TIME_WAIT.
                other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
                if reuses:
                    other.bind(("127.0.0.1", port))
                else:
                    with pytest.raises(OSError, match="in use"):
                        other.bind(("127.0.0.1", port))

"""A long admin command ends when the other side forgets its connection, as a machine does that loses power."""

import socket
from contextlib import closing

import pytest
from harness.admin import refusal, run
from harness.relay import Relay
from harness.servers import Cluster, free_port, until

# tcp(7): a socket in repair mode sends nothing when it is closed.
TCP_REPAIR = 19


class ForgetfulRelay(Relay):
    """Silently drops each connection that carries a request to defragment."""

    def _pump(self, connection, source, sink, is_paced):
        try:
            while data := source.recv(1 << 16):
                if is_paced and b"defrag" in data:
                    # Without an acknowledgment, the sender would retransmit and get a reset.
                    source.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
                    source.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
                    source.close()
                    return
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)
        except OSError:
            pass


@pytest.fixture(autouse=True)
def repair_mode():
    with socket.socket() as probe:
        try:
            probe.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
        except OSError:
            pytest.skip("closing a connection silently needs CAP_NET_ADMIN")


def test_a_member_notices_that_a_peer_has_forgotten_a_relayed_request():
    cluster = Cluster("synod", 2)
    first, second = cluster.members
    second.listen_peer_port = free_port()
    with closing(ForgetfulRelay(second.peer_port, second.listen_peer_port)), cluster:
        relayed = ["log-level", "info", second.name, f"--data-dir={first.directory}"]
        until(30, lambda: run(*relayed, code=None).returncode == 0, "the members are not connected")
        assert f"cannot ask {second.name}: Connection reset by peer" in refusal(first, "defrag", second.name)


def test_a_command_notices_that_the_member_has_forgotten_its_request():
    public, private = free_port(), free_port()
    with closing(ForgetfulRelay(public, private)), Cluster("synod", flags=[f"--listen-admin=127.0.0.1:{private}"]):
        endpoint = f"--endpoint=127.0.0.1:{public}"
        until(30, lambda: run("status", endpoint, code=None).returncode == 0, "the admin API does not respond")
        assert "Connection reset by peer" in run("defrag", endpoint, code=1).stderr

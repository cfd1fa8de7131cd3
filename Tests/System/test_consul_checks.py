"""What a member finds out by itself for Consul's clients: the checks that it runs, and names that other servers know."""

import contextlib
import json
import socket
import struct
import threading
import urllib.request
from typing import Any

import pytest
from harness.certificates import Authority, OwnCertificate
from harness.consul import Agents, Client
from harness.limited import dns_frame, dns_over_udp, dns_query, dns_response
from harness.servers import Cluster, free_port, until
from harness.web import Website


def status(client: Client, name: str) -> str:
    return client.get("agent/checks").get(name, {}).get("Status", "none")


def register(client: Client, name: str, **fields: Any) -> None:
    client.put("agent/check/register", {"Name": name, **fields})


@contextlib.contextmanager
def with_dns(*flags: str):
    port = free_port()
    with Agents(1, f"--listen-consul-dns=127.0.0.1:{port}", *flags) as cluster:
        cluster.dns_port = port
        cluster.ready_client()
        yield cluster


@pytest.fixture(scope="module")
def cluster():
    others = free_port()
    server = NameServer(others)
    with with_dns("--consul-script-checks=on", f"--consul-recursors=127.0.0.1:{free_port()},127.0.0.1:{others}") as cluster:
        yield cluster
    server.packets.close()


@pytest.fixture(scope="module")
def plain():
    """A server without script checks and recursors."""
    with with_dns() as cluster:
        yield cluster


@pytest.fixture
def client(cluster):
    return cluster.of(cluster.members[0])


@pytest.fixture
def refusing(plain):
    return plain.of(plain.members[0])


def test_a_check_runs_a_program(client: Client, refusing: Client) -> None:
    """The exit code says how it is; one that hangs is ended; none runs where that is not allowed."""
    command = {"Name": "s", "Args": ["/bin/true"], "Interval": "1s"}
    code, answer, _ = refusing.ask("PUT", "agent/check/register", command)
    assert code == 500 and "Scripts are disabled" in answer, f"{code} {answer}"
    for exit_code, wanted in ((0, "passing"), (1, "warning"), (2, "critical")):
        register(client, f"exit {exit_code}", Args=["/bin/sh", "-c", f"echo said; exit {exit_code}"], Interval="1s")
        until(20, lambda: client.get("agent/checks")[f"exit {exit_code}"]["Output"] == "said\n", "it was not run")  # noqa: B023
        assert status(client, f"exit {exit_code}") == wanted, f"{exit_code} is {status(client, f'exit {exit_code}')}"
    register(client, "hangs", Args=["/bin/sh", "-c", "sleep 60 & wait"], Interval="1s", Timeout="1s", Status="passing")
    until(20, lambda: status(client, "hangs") == "critical", "one that hangs is well")
    # Its output is closed, and it goes on.
    register(client, "silent", Args=["/bin/sh", "-c", "exec >&- 2>&-; sleep 60"], Interval="1s", Timeout="1s", Status="passing")
    until(20, lambda: status(client, "silent") == "critical", "one that hangs without a word is well")
    register(client, "gone", ScriptArgs=["/nonesuch"], Interval="1s", Status="passing")
    until(20, lambda: status(client, "gone") == "critical", "one that is not there is well")


def test_an_alias_check_follows_its_service(client: Client) -> None:
    """A check that stands for a service is as well as that."""
    for check in client.get("agent/checks"):
        client.put(f"agent/check/deregister/{check}".replace(" ", "%20"))
    client.put("agent/service/register", {"Name": "web", "Check": {"TTL": "60s", "CheckID": "t"}})
    client.put("agent/service/register", {"Name": "front", "Check": {"AliasService": "web", "CheckID": "a"}})
    for way, wanted in (("pass", "passing"), ("warn", "warning"), ("fail", "critical"), ("pass", "passing")):
        client.put(f"agent/check/{way}/t")
        until(20, lambda: status(client, "a") == wanted, f"it is {status(client, 'a')} and not {wanted}")  # noqa: B023


def test_a_check_sends_udp_packets(client: Client) -> None:
    """Who listens need not answer; a port where nobody does is critical."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as listener:
        listener.bind(("127.0.0.1", 0))
        register(client, "heard", UDP=f"127.0.0.1:{listener.getsockname()[1]}", Interval="1s", Timeout="1s")
        register(client, "unheard", UDP=f"127.0.0.1:{free_port()}", Interval="1s", Timeout="1s", Status="passing")
        until(20, lambda: status(client, "heard") == "passing", "a port that listens is critical")
        until(20, lambda: status(client, "unheard") == "critical", "a port where nobody listens is well")


def test_a_check_uses_tls(client: Client, tmp_path) -> None:
    """A server whose certificate nobody vouches for is well only for who does not ask."""
    with Website("over TLS", context=Authority(str(tmp_path), signs=["server"]).server_context()) as server:
        url = f"https://127.0.0.1:{server.server_port}/"
        register(client, "any", HTTP=url, Interval="1s", TLSSkipVerify=True)
        register(client, "trusted", HTTP=url, Interval="1s", Status="passing")
        until(20, lambda: status(client, "any") == "passing", f"{client.get('agent/checks')['any']}")
        until(20, lambda: status(client, "trusted") == "critical", "a certificate of nobody's is trusted")


def test_other_names_are_forwarded_to_the_recursors(cluster: Agents, plain: Agents) -> None:
    """Of two name servers the first is not there."""
    names, without = cluster.dns_port, plain.dns_port
    answer = dns_over_udp(names, "example.com", 20)
    assert answer[:2] == dns_query("x")[:2] and answer[-4:] == bytes([10, 9, 8, 7]), f"{answer!r}"
    with socket.create_connection(("127.0.0.1", names), timeout=20) as link:
        link.sendall(dns_frame("example.org"))
        assert dns_response(link)[-4:] == bytes([10, 9, 8, 7]), "another answer over TCP"
    assert dns_over_udp(names, "none.service.consul", 20)[3] & 15 == 3, "a name of ours is asked of others"
    assert dns_over_udp(without, "example.com", 20)[3] & 15 == 5, "others' names are not refused"


def test_a_check_uses_grpc(client: Client, plain: Agents, tmp_path) -> None:
    """The servers are members, which say how well they are to etcd's clients by gRPC's own protocol for that."""
    with Cluster("synod", directory=str(tmp_path), encryption=OwnCertificate) as secure:
        for name, wanted, output, fields in (
                ("call", "passing", "success", {"GRPC": plain.endpoints}),
                ("unknown service", "critical", "rpc error", {"GRPC": f"{plain.endpoints}/{'long' * 40}"}),
                ("nobody", "critical", "refused", {"GRPC": f"127.0.0.1:{free_port()}"}),
                ("secure call", "passing", "success", {"GRPC": secure.endpoints, "GRPCUseTLS": True, "TLSSkipVerify": True}),
                ("doubted call", "critical", "not a trusted CA", {"GRPC": secure.endpoints, "GRPCUseTLS": True})):
            register(client, name, Interval="1s", Status="warning", **fields)
            until(20, lambda: status(client, name) == wanted, f"{name} is not {wanted}")  # noqa: B023
            check = client.get("agent/checks")[name]
            assert output in check["Output"] and check["Type"] == "grpc", str(check)


class NameServer:
    """Answers every question with one address, over UDP and TCP."""

    def __init__(self, port: int) -> None:
        self.packets = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.packets.bind(("127.0.0.1", port))
        self.stream = socket.create_server(("127.0.0.1", port))
        for body in self.answer_packets, self.answer_streams:
            threading.Thread(target=body, daemon=True).start()

    @staticmethod
    def answer(question: bytes) -> bytes:
        record = b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 60, 4) + bytes([10, 9, 8, 7])
        return question[:2] + b"\x81\x80" + question[4:6] + b"\0\1\0\0\0\0" + question[12:] + record

    def answer_packets(self) -> None:
        while True:
            question, client = self.packets.recvfrom(4096)
            self.packets.sendto(self.answer(question), client)

    def answer_streams(self) -> None:
        while True:
            link, _ = self.stream.accept()
            with link:
                length = struct.unpack(">H", link.recv(2, socket.MSG_WAITALL))[0]
                answer = self.answer(link.recv(length, socket.MSG_WAITALL))
                link.sendall(struct.pack(">H", len(answer)) + answer)


def test_a_client_follows_the_log(refusing: Client, plain: Agents) -> None:
    """Who follows the log hears of a stranger at the peers' port, and the answer ends when the member stops."""
    member = plain.members[0]
    with urllib.request.urlopen(f"http://127.0.0.1:{refusing.port}/v1/agent/monitor?loglevel=warn&logjson", timeout=20) as log:
        with socket.create_connection(("127.0.0.1", member.peer_port)) as stranger:
            stranger.sendall(b"no greeting at all")
            line = json.loads(log.readline())
        assert line["level"] == "warn" and "closed the connection of a peer" in line["msg"], str(line)
        assert member.stop() == 0 and b"stopping" not in log.read(), "a line below the level is told"

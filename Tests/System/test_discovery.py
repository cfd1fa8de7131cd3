"""A cluster whose first members a DNS domain lists.

A name server of the test's own answers, in a network and with an /etc/resolv.conf that nobody else sees (util-linux
`unshare`).
"""

import socket
import struct
import subprocess
import threading

from harness.namespaces import isolated
from harness.servers import Cluster

DOMAIN, SERVICE, ADDRESS = "members.example", 33, 1
PORTS = {"one": 42380, "two": 42381, "three": 42382}


def coded(name):
    return b"".join(bytes([len(part)]) + part.encode() for part in name.split(".")) + b"\0"


def answers(name, kind):
    """The data of the records that the domain has."""
    host = name.removesuffix("." + DOMAIN)
    if kind == SERVICE and name == f"_etcd-server._tcp.{DOMAIN}":
        return [struct.pack(">HHH", 0, 0, port) + coded(f"{host}.{DOMAIN}") for host, port in PORTS.items()]
    return [socket.inet_aton("127.0.0.1")] if kind == ADDRESS and host in PORTS else []


def serve(port):
    """RFC 1035, as much of it as a resolver asks."""
    while True:
        request, client = port.recvfrom(512)
        at, parts = 12, []
        while request[at]:
            parts.append(request[at + 1 : at + 1 + request[at]].decode())
            at += 1 + request[at]
        kind = struct.unpack(">H", request[at + 1 : at + 3])[0]
        found = answers(".".join(parts).lower(), kind)
        known = ".".join(parts).endswith(DOMAIN) and (found or parts[0] in PORTS)
        head = request[:2] + struct.pack(">HHHHH", 0x8580 | (0 if known else 3), 1, len(found), 0, 0)
        records = b"".join(struct.pack(">HHHIH", 0xC00C, kind, 1, 60, len(data)) + data for data in found)
        port.sendto(head + request[12 : at + 5] + records, client)


class Discovered(Cluster):
    """Members that are told the domain and nothing of each other."""

    def __init__(self):
        super().__init__("synod", 3, names=list(PORTS))
        for member in self.members:
            member.peer_port = member.listen_peer_port = PORTS[member.name]
            member.told = [
                f"--discovery-srv={DOMAIN}", f"--initial-advertise-peer-urls=http://{member.name}.{DOMAIN}:{member.peer_port}"]


def start_name_server(resolver):
    resolver.write_text("nameserver 127.0.0.1\n")
    subprocess.run(["mount", "--bind", resolver, "/etc/resolv.conf"], check=True)
    port = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    port.bind(("127.0.0.1", 53))
    threading.Thread(target=serve, args=(port,), daemon=True).start()


@isolated("unshare", "--net", "--mount")
def test_three_members_that_know_a_domain_form_a_cluster(tmp_path):
    start_name_server(tmp_path / "resolv.conf")
    with Discovered() as cluster:
        cluster.members[0].gateway.put("a", "b")
        listed = cluster.members[2].gateway.call("/v3/cluster/member/list", {})["members"]
        assert sorted(each["name"] for each in listed) == sorted(PORTS), f"{listed}"
        assert {url for each in listed for url in each["peerURLs"]} == {
            f"http://{name}.{DOMAIN}:{port}" for name, port in PORTS.items()}
        # Who has data asks nobody any more.
        cluster.members[1].told[0] = "--discovery-srv=nowhere.example"
        cluster.members[1].stop()
        cluster.start(cluster.members[1])

"""Members that serve every API with few file descriptors, and raw clients that connect from a chosen address."""

import os
import resource
import shlex
import socket
import struct
from dataclasses import dataclass

from . import places
from .report import expect
from .servers import Cluster, Member, free_port
from .web import exchange
from .zookeeper import HANDSHAKE

CREATE, GET_DATA, SET_DATA, GET_CHILDREN = 1, 4, 5, 8


@dataclass
class Ports:
    etcd: int
    peer: int
    zookeeper: int
    admin: int
    consul: int
    dns: int
    cell: int
    metrics: int


class LimitedCluster(Cluster):
    """`program` starts Synod with the same limit of open files as the members have."""

    def __init__(self, size: int, *flags: str, descriptors: int = 1024) -> None:
        super().__init__("synod", size, flags=flags)
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.program = os.path.join(self.directory, "synod")
        with open(self.program, "w", encoding="utf-8") as script:
            script.write(f'#!/bin/sh\nulimit -n {descriptors}\nexec {shlex.quote(places.synod())} "$@"\n')
        os.chmod(self.program, 0o755)
        self.ports = []
        for member in self.members:
            ports = Ports(member.client_port, member.peer_port, *(free_port() for _ in range(6)))
            self.ports.append(ports)
            member.binary = self.program
            member.flags = [
                f"--listen-zookeeper=127.0.0.1:{ports.zookeeper}", f"--zookeeper-admin-address=127.0.0.1:{ports.admin}",
                f"--listen-consul=127.0.0.1:{ports.consul}", f"--listen-consul-dns=127.0.0.1:{ports.dns}",
                f"--listen-chubby=127.0.0.1:{ports.cell}", f"--listen-metrics-urls=http://127.0.0.1:{ports.metrics}"]

    def ports_of(self, member: Member) -> Ports:
        return self.ports[member.index]


def connect(port: int, source: str = "127.0.0.1", timeout: float = 30) -> socket.socket:
    return socket.create_connection(("127.0.0.1", port), timeout, (source, 0))


def request(port: int, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes]:
    """One HTTP request on a connection of its own."""
    return exchange(port, method, path, body)[:2]


def metric(port: int, name: str) -> float:
    """The value of one sample, whose name includes its labels."""
    for line in request(port, "GET", "/metrics")[1].decode().splitlines():
        if line.startswith(name + " "):
            return float(line.split()[-1])
    raise AssertionError(f"there is no metric {name}")


def exceeded(port: int, limit: str) -> float:
    return metric(port, f'synod_limit_exceeded_total{{limit="{limit}"}}')


def receive(connection: socket.socket, count: int) -> bytes:
    data = bytearray()
    while len(data) < count:
        piece = connection.recv(min(count - len(data), 1 << 20))
        if not piece:
            raise ConnectionError("the server closed the connection")
        data += piece
    return bytes(data)


def receive_all(connection: socket.socket) -> bytes:
    """Reads until the server closes the connection. Raises TimeoutError if it does not."""
    data = bytearray()
    try:
        while piece := connection.recv(1 << 16):
            data += piece
    except ConnectionResetError:
        pass
    return bytes(data)


def dns_query(name: str, kind: int = 1) -> bytes:
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    return struct.pack(">6H", 4711, 0x100, 1, 0, 0, 0) + labels + b"\0" + struct.pack(">HH", kind, 1)


def dns_over_udp(port: int, name: str, timeout: float) -> bytes:
    """The response to a query for A records."""
    with socket.socket(type=socket.SOCK_DGRAM) as link:
        link.settimeout(timeout)
        link.sendto(dns_query(name), ("127.0.0.1", port))
        return link.recv(4096)


def dns_frame(name: str, kind: int = 1) -> bytes:
    query = dns_query(name, kind)
    return struct.pack(">H", len(query)) + query


def dns_response(connection: socket.socket) -> bytes:
    return receive(connection, int.from_bytes(receive(connection, 2), "big"))


def sized(data: bytes) -> bytes:
    """A ZooKeeper frame, string or buffer."""
    return struct.pack(">i", len(data)) + data


def zookeeper_frame(opcode: int, path: str, data: bytes = b"") -> bytes:
    open_acl = struct.pack(">ii", 1, 31) + sized(b"world") + sized(b"anyone")
    rest = {CREATE: sized(data) + open_acl + bytes(4), SET_DATA: sized(data) + struct.pack(">i", -1)}.get(opcode, b"\0")
    return sized(struct.pack(">ii", 1, opcode) + sized(path.encode()) + rest)


class ZooKeeperSession:
    def __init__(self, port: int) -> None:
        self.socket = connect(port)
        self.socket.sendall(sized(HANDSHAKE))
        self.frame()

    def frame(self) -> bytes:
        return receive(self.socket, int.from_bytes(receive(self.socket, 4), "big"))

    def call(self, opcode: int, path: str, data: bytes = b"") -> bytes:
        self.socket.sendall(zookeeper_frame(opcode, path, data))
        response = self.frame()
        error = struct.unpack_from(">i", response, 12)[0]
        expect(error == 0, f"ZooKeeper's operation {opcode} on {path} failed with {error}")
        return response[16:]

"""The requests that cost.py counts. Each client creates 100 keys, and reads and overwrites them in turn; ZooKeeper also adds new ones."""

import base64
import http.client
import itertools
import socket
from collections.abc import Callable
from typing import Any

from harness import four_apis
from harness.cells import SERVICE
from harness.http2 import Connection, field
from harness.report import expect
from harness.session import ANYONE, Session

KEYS = 100
VALUE = b"v" * 256

# Sends the requests with these numbers at once, and waits for their responses.
Send = Callable[[range], None]


def key(number: int) -> str:
    return f"key{number % KEYS:03}"


class Client:
    #: The reads come first, so that they find all keys flushed.
    reads: dict[str, Send]
    writes: dict[str, Send]

    def keep_alive(self) -> None:
        """Renews the session, if the API has one."""


def call_all(connection: Connection, path: str, messages: list[bytes], least_bytes: int = 0) -> None:
    for stream in [connection.begin(path, message) for message in messages]:
        expect(len(connection.finish(stream)) >= least_bytes, f"the response to {path} lacks its values")


class Etcd(Client):
    def __init__(self, member: Any) -> None:
        self.connection = Connection("127.0.0.1", member.client_port, timeout=120)
        self.reads, self.writes = {"range": self.get, f"range of {KEYS} keys": self.list_keys}, {"put": self.put}
        self.put(range(KEYS))

    def put(self, numbers: range) -> None:
        messages = [field(1, f"/cost/{key(number)}".encode()) + field(2, VALUE) for number in numbers]
        call_all(self.connection, "/etcdserverpb.KV/Put", messages)

    def get(self, numbers: range) -> None:
        messages = [field(1, f"/cost/{key(number)}".encode()) for number in numbers]
        call_all(self.connection, "/etcdserverpb.KV/Range", messages, len(VALUE))

    def list_keys(self, numbers: range) -> None:
        """Without the values, like ZooKeeper's list of children."""
        message = field(1, b"/cost/") + field(2, b"/cost0") + field(8, 1)
        call_all(self.connection, "/etcdserverpb.KV/Range", [message] * len(numbers), KEYS * len(key(0)))


class ZooKeeper(Client):
    def __init__(self, member: Any) -> None:
        self.session = Session(f"127.0.0.1:{member.ports['zookeeper']}")
        self.session.create("/cost")
        self.session.create("/created")
        self.creates = itertools.count()
        for number in range(KEYS):
            self.session.create(f"/cost/{key(number)}", VALUE)
        self.reads = {
            "get": lambda numbers: self.send("getData", [(f"/cost/{key(number)}", False) for number in numbers]),
            f"list of {KEYS} children": lambda numbers: self.send("getChildren", [("/cost", False)] * len(numbers))}
        self.writes = {
            "set": lambda numbers: self.send("setData", [(f"/cost/{key(number)}", VALUE, -1) for number in numbers]),
            "create": self.create}

    def create(self, numbers: range) -> None:
        self.send("create", [(f"/created/{next(self.creates):06}", VALUE, ANYONE, 0) for _ in numbers])

    def send(self, name: str, arguments: list[tuple[Any, ...]]) -> None:
        connection = self.session.connection
        connection.write(b"".join(connection.request(name, values)[1] for values in arguments))
        for _ in arguments:
            error = connection.receive(patience=120).error
            expect(error == 0, f"{name} failed with error {error}")

    def keep_alive(self) -> None:
        self.send("ping", [()])


class Consul(Client):
    def __init__(self, member: Any) -> None:
        self.port: int = member.ports["consul"]
        self.connections: list[socket.socket] = []
        self.puts = itertools.count()
        self.reads = {"get": lambda numbers: self.send("GET", numbers)}
        self.writes = {"put": lambda numbers: self.send("PUT", numbers)}
        for number in range(KEYS):
            self.send("PUT", range(number, number + 1))

    def send(self, method: str, numbers: range) -> None:
        """http.client would send the body in a packet of its own, which the server reads separately or not by chance."""
        while len(self.connections) < len(numbers):
            self.connections.append(socket.create_connection(("127.0.0.1", self.port), timeout=120))
        for connection, number in zip(self.connections, numbers, strict=False):
            # Consul does not write a value that it already holds.
            body = str(next(self.puts)).encode().ljust(len(VALUE), b"v") if method == "PUT" else b""
            head = f"{method} /v1/kv/cost/{key(number)} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: {len(body)}\r\n\r\n"
            connection.sendall(head.encode() + body)
        for connection in self.connections[:len(numbers)]:
            response = http.client.HTTPResponse(connection)
            response.begin()
            text = response.read()
            expect(response.status == 200, f"{method}: {response.status} {text!r}")


class Chubby(Client):
    """It opens its files with JSON, and sends the counted requests with gRPC. It caches nothing."""

    def __init__(self, member: Any) -> None:
        self.cell = four_apis.Chubby(member)
        self.handles = [
            base64.b64decode(self.cell.open(key(number), contents=VALUE, creation="IF_ABSENT")) for number in range(KEYS)]
        self.connection = Connection("127.0.0.1", member.ports["chubby"], timeout=120)
        caller = self.cell.session.caller
        names = enumerate(("session", "secret", "epoch"), start=1)
        self.caller: bytes = field(1, b"".join(field(number, int(caller.get(name, 0))) for number, name in names))
        self.reads = {"GetContentsAndStat": lambda numbers: self.send("GetContentsAndStat", numbers, b"", len(VALUE))}
        self.writes = {"SetContents": lambda numbers: self.send("SetContents", numbers, field(6, VALUE), 0)}

    def send(self, method: str, numbers: range, fields: bytes, least_bytes: int) -> None:
        messages = [self.caller + field(3, self.handles[number % KEYS]) + fields for number in numbers]
        call_all(self.connection, SERVICE + method, messages, least_bytes)

    def keep_alive(self) -> None:
        self.connection.call(SERVICE + "KeepAlive", self.caller + field(3, self.cell.acknowledged))


CLIENTS: dict[str, Callable[[Any], Client]] = {"etcd": Etcd, "zookeeper": ZooKeeper, "consul": Consul, "chubby": Chubby}

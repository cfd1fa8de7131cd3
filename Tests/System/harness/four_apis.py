"""Writes, deletes and reads whole trees in each of the four APIs through one interface."""

import base64
import threading
import time

from .cells import PlainSession, post
from .consul import Client
from .gateway import Gateway, decode, encode, successor
from .session import ANYONE, ERRORS, Session, decode_response
from .workers import Workers

APIS = ("etcd", "zookeeper", "consul", "chubby")


def pieces(items, size):
    return [items[start : start + size] for start in range(0, len(items), size)]


class Etcd:
    root = "/"

    def __init__(self, member, token=""):
        self.gateway = Gateway("127.0.0.1", member.ports["etcd"], timeout=60)

    def create(self, directory, values):
        for some in pieces(list(values.items()), 128):
            self.gateway.call(
                "/v3/kv/txn",
                {
                    "success": [
                        {"request_put": {"key": encode(f"/{directory}/{name}"), "value": encode(value)}}
                        for name, value in some
                    ]
                },
            )

    def put(self, directory, name, value):
        self.gateway.put(f"/{directory}/{name}", value)

    def delete_tree(self, directory):
        self.gateway.delete(f"/{directory}/", successor(f"/{directory}/"))

    def read(self, directory):
        pairs = self.gateway.range(f"/{directory}/", successor(f"/{directory}/")).get("kvs", [])
        return {text(decode(each["key"])).rsplit("/", 1)[1]: text(decode(each.get("value", ""))) for each in pairs}


def text(value):
    return value.decode() if isinstance(value, bytes) else value


class Consul:
    root = ""

    def __init__(self, member, token=""):
        self.client = Client(member.ports["consul"], token)

    def create(self, directory, values):
        for some in pieces(list(values.items()), 64):
            self.client.put(
                "txn",
                [{"KV": {"Verb": "set", "Key": f"{directory}/{name}", "Value": encode(value)}} for name, value in some],
            )

    def put(self, directory, name, value):
        self.client.put(f"kv/{directory}/{name}", value)

    def delete_tree(self, directory):
        assert self.client.ask("DELETE", f"kv/{directory}/?recurse")[0] == 200

    def read(self, directory):
        status, pairs, _ = self.client.ask("GET", f"kv/{directory}/?recurse")
        assert status in (200, 404), pairs
        return {each["Key"].rsplit("/", 1)[1]: text(decode(each["Value"] or "")) for each in pairs or []}


class ZooKeeper:
    root = "/"

    def __init__(self, member, token=""):
        self.session = Session(f"127.0.0.1:{member.ports['zookeeper']}")

    def each(self, name, arguments):
        """Pipelines the requests, and returns the fields or the error of each."""
        connection, results = self.session.connection, []
        for some in pieces(arguments, 500):
            connection.write(b"".join(connection.request(name, values)[1] for values in some))
            for reply in [connection.receive() for _ in some]:
                results.append(ERRORS.get(reply.error, reply.error) if reply.error else decode_response(name, reply.body)[0])
        return results

    def create(self, directory, values, ephemeral=False):
        results = self.each(
            "create",
            [(f"/{directory}", b"", ANYONE, 0)]
            + [(f"/{directory}/{name}", value.encode(), ANYONE, int(ephemeral)) for name, value in values.items()],
        )
        assert all(isinstance(each, dict) or each == "NODEEXISTS" for each in results), results[:3]

    def put(self, directory, name, value):
        self.session.ask("setData", f"/{directory}/{name}", value.encode(), -1)

    def names(self, directory):
        self.session.ask("sync", "/")
        listing = self.each("getChildren", [(f"/{directory}", False)])[0]
        return listing["children"] if isinstance(listing, dict) else []

    def delete_tree(self, directory):
        self.each("delete", [(f"/{directory}/{name}", -1) for name in self.names(directory)] + [(f"/{directory}", -1)])

    def read(self, directory):
        names = self.names(directory)
        return {
            name: each["data"].decode()
            for name, each in zip(
                names, self.each("getData", [(f"/{directory}/{name}", False) for name in names]), strict=True
            )
        }


class Chubby:
    """`member` must be the leader."""

    root = "/ls/local/"

    def __init__(self, member, token=""):
        self.session, self.renewed = PlainSession(f"127.0.0.1:{member.ports['chubby']}", principal=token), time.monotonic()
        self.acknowledged = 0

    def call(self, method, **fields):
        if time.monotonic() > self.renewed + 2:
            self.renewed = time.monotonic()
            # The master extends a lease only as far as the client has acknowledged its notices.
            while notices := post(
                self.session.address, "KeepAlive", {"caller": self.session.caller, "acknowledged": self.acknowledged}
            ).get("notices"):
                self.acknowledged = int(notices[-1]["number"])
        return self.session.call(method, **fields)

    def open(self, path, **fields):
        """None if the node does not exist."""
        return self.call("Open", path=self.root + path, rights={"read": True, "write": True}, **fields).get("handle")

    def use(self, path, method, **fields):
        handle = self.open(path)
        try:
            return self.call(method, handle=handle, **fields)
        finally:
            self.call("Close", handle=handle)

    def create(self, directory, values):
        self.open(directory, directory=True, creation="IF_ABSENT")
        for name, value in values.items():
            self.call("Close", handle=self.open(f"{directory}/{name}", contents=value.encode(), creation="IF_ABSENT"))

    def put(self, directory, name, value):
        self.use(f"{directory}/{name}", "SetContents", contents=value.encode())

    def names(self, directory):
        return [each["name"] for each in self.use(directory, "ReadDir").get("children", [])] if self.open(directory) else []

    def delete_tree(self, directory):
        for path in [f"{directory}/{name}" for name in self.names(directory)] + [directory]:
            self.use(path, "Delete")

    def read(self, directory):
        return {
            name: base64.b64decode(self.use(f"{directory}/{name}", "GetContentsAndStat").get("contents", "")).decode()
            for name in self.names(directory)
        }


def client(api, member, token=""):
    return {"etcd": Etcd, "zookeeper": ZooKeeper, "consul": Consul, "chubby": Chubby}[api](member, token)


class Writers(Workers):
    """While it is open, one thread for each API overwrites the key `load/key` with rising numbers.

    `acknowledged[api]` has the time of each acknowledgement, by number. A thread ends at its first error."""

    def __init__(self, leader, pause=0.005):
        self.clients, self.pause = {api: client(api, leader) for api in APIS}, pause
        self.acknowledged, self.errors = {api: [] for api in APIS}, []
        for each in self.clients.values():
            each.create("load", {"key": "-1"})
        super().__init__(threading.Thread(target=self.write, args=(api,), daemon=True) for api in APIS)

    def write(self, api):
        try:
            while not self.is_over.wait(self.pause):
                self.clients[api].put("load", "key", str(len(self.acknowledged[api])))
                self.acknowledged[api].append(time.time())
        except Exception as error:  # Each client library has errors of its own.
            self.errors.append((api, error))

"""A client of a ZooKeeper server that asks one thing at a time, on the bare protocol of `Tests/Conformance/zookeeper`."""

import os
import sys

from . import places
from .report import expect

sys.path.append(os.path.join(places.ROOT, "Tests", "Conformance"))

from zookeeper.connection import Closed, Connection, Silent  # noqa: E402, F401
from zookeeper.operations import ERRORS, decode_response  # noqa: E402

ANYONE = [(31, ("world", "anyone"))]


class Session:
    """Open from the start until `close`, or the end of its `with`. `address` is `host:port`."""

    def __init__(self, address, tls=None):
        self.address, self.tls, self.number, self.password = address, tls, 0, bytes(16)
        self.connect()

    def connect(self):
        """Opens the session, or goes on with it over a new connection."""
        self.connection = Connection(self.address)
        if self.tls:
            self.connection.socket = self.tls.wrap_socket(self.connection.socket, server_hostname=self.address.rpartition(":")[0])
        said = self.connection.handshake(session=self.number, password=self.password)
        expect(said["timeout"] > 0, "the session has expired")
        self.number, self.password = said["session"], said["password"]

    def ask(self, name, *values):
        """The fields of the answer, which must be a good one. Raises Closed where the server ends the connection."""
        reply = self.connection.ask(name, *values)
        expect(reply.error == 0, f"{name} {values[:1]}: {ERRORS.get(reply.error, reply.error)}")
        return decode_response(name, reply.body)[0]

    def create(self, path, data=b""):
        self.ask("create", path, data, ANYONE, 0)

    def stat(self, path):
        return self.ask("exists", path, False)["stat"]

    def stats(self, paths):
        """Those of many znodes, a thousand of which are asked for at once."""
        for start in range(0, len(paths), 1_000):
            some = paths[start:start + 1_000]
            self.connection.write(b"".join(self.connection.request("exists", (path, False))[1] for path in some))
            for path in some:
                reply = self.connection.receive()
                expect(reply.error == 0, f"{path}: {ERRORS.get(reply.error, reply.error)}")
                yield decode_response("exists", reply.body)[0]["stat"]

    def close(self):
        self.ask("closeSession")
        self.connection.close()

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is None:
            self.close()
        else:
            self.connection.close()

"""ZooKeeper's wire protocol. A read follows a `sync`, and the lock is an ephemeral znode."""

from typing import Any

from harness.session import ANYONE, ERRORS, Connection, decode_response

from ..member import ZOOKEEPER_PORT
from .base import TIMEOUT_SECONDS, Client, RequestFailed

PERSISTENT, EPHEMERAL = 0, 1
NO_SESSION = (0, bytes(16))


class SessionExpired(RequestFailed):
    pass


class ZooKeeperClient(Client):
    session_seconds = 4

    def __init__(self, addresses: list[str]) -> None:
        super().__init__(addresses)
        self.connection: Connection | None = None
        self.session = NO_SESSION

    def disconnect(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None

    def _connect(self) -> Connection:
        if self.connection is None:
            self.connection = Connection(f"{self.address}:{ZOOKEEPER_PORT}", TIMEOUT_SECONDS)
            granted = self.connection.handshake(int(self.session_seconds * 1000), *self.session)
            if granted["timeout"] <= 0:
                self.session = NO_SESSION
                self.disconnect()
                raise SessionExpired("the session has expired")
            self.session = (granted["session"], granted["password"])
        return self.connection

    def _call(self, name: str, *values: object, unless: str = "") -> dict[str, Any] | None:
        """Returns the fields of the response, or None for the error that `unless` names."""
        connection = self._connect()
        reply = connection.ask(name, *values)
        if reply.error == 0:
            return dict(decode_response(name, reply.body)[0])
        if ERRORS.get(reply.error) == unless:
            return None
        raise RequestFailed(f"{name}: {ERRORS.get(reply.error, reply.error)}")

    def write(self, key: str, value: bytes) -> None:
        if (self._call("setData", f"/{key}", value, -1, unless="NONODE") is None
                and self._call("create", f"/{key}", value, ANYONE, PERSISTENT, unless="NODEEXISTS") is None):
            self._call("setData", f"/{key}", value, -1)

    def read(self, key: str) -> bytes | None:
        self._call("sync", f"/{key}")
        fields = self._call("getData", f"/{key}", False, unless="NONODE")
        return None if fields is None else bytes(fields["data"])

    def open_session(self) -> None:
        self.disconnect()
        self.session = NO_SESSION
        self._connect()

    def try_lock(self) -> bool:
        return self._call("create", "/lock", b"", ANYONE, EPHEMERAL, unless="NODEEXISTS") is not None

    def close_session(self) -> None:
        self._call("closeSession", unless="SESSIONEXPIRED")
        self.session = NO_SESSION
        self.disconnect()

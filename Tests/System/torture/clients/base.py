"""What the workloads need from an API."""

import abc
import http.client

from harness.gateway import GatewayError
from harness.session import Closed, Silent

TIMEOUT_SECONDS = 2.0


class RequestFailed(Exception):
    """The server responded with an error."""


# After any of these, the outcome of the request is unknown.
FAILURES = (RequestFailed, GatewayError, OSError, http.client.HTTPException, Closed, Silent)


class Client(abc.ABC):
    """Sends one request at a time to one member. No method repeats a write."""

    # A session lasts at least this long after `open_session` was called.
    session_seconds: float

    def __init__(self, addresses: list[str]) -> None:
        self.addresses = list(addresses)

    @property
    def address(self) -> str:
        return self.addresses[0]

    def switch_member(self) -> None:
        self.disconnect()
        self.addresses.append(self.addresses.pop(0))

    @abc.abstractmethod
    def disconnect(self) -> None: ...

    @abc.abstractmethod
    def write(self, key: str, value: bytes) -> None: ...

    @abc.abstractmethod
    def read(self, key: str) -> bytes | None:
        """A linearizable read. Returns None if the key does not exist."""

    @abc.abstractmethod
    def open_session(self) -> None:
        """Starts a new session for a lock, and leaves an earlier one to expire."""

    @abc.abstractmethod
    def try_lock(self) -> bool: ...

    @abc.abstractmethod
    def close_session(self) -> None:
        """Ends the session, which releases its lock. It may be called again after a failure."""


class HTTPClient(Client):
    """Keeps one connection to the port of its API."""

    port: int
    connection: http.client.HTTPConnection | None = None

    def request(self, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes]:
        self.connection = self.connection or http.client.HTTPConnection(self.address, self.port, timeout=TIMEOUT_SECONDS)
        self.connection.request(method, path, body)
        response = self.connection.getresponse()
        return response.status, response.read()

    def disconnect(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None

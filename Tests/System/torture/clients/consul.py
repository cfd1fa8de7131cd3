"""Consul's HTTP API. The lock is a key that a session acquires."""

import json

from ..member import CONSUL_PORT
from .base import HTTPClient, RequestFailed


class ConsulClient(HTTPClient):
    port = CONSUL_PORT
    session_seconds = 10
    session = ""

    def _put(self, path: str, body: bytes = b"") -> bytes:
        status, response = self.request("PUT", f"/v1/{path}", body)
        if status != 200:
            raise RequestFailed(f"PUT {path}: {status} {response!r}")
        return response.strip()

    def write(self, key: str, value: bytes) -> None:
        if self._put(f"kv/{key}", value) != b"true":
            raise RequestFailed(f"the write of {key} returned false")

    def read(self, key: str) -> bytes | None:
        status, response = self.request("GET", f"/v1/kv/{key}?raw&consistent")
        if status not in (200, 404):
            raise RequestFailed(f"GET {key}: {status} {response!r}")
        return response if status == 200 else None

    def open_session(self) -> None:
        # Without a node check, only its TTL can invalidate the session.
        settings = {"TTL": f"{self.session_seconds}s", "LockDelay": "1ms", "NodeChecks": []}
        self.session = json.loads(self._put("session/create", json.dumps(settings).encode()))["ID"]

    def try_lock(self) -> bool:
        return self._put(f"kv/lock?acquire={self.session}") == b"true"

    def close_session(self) -> None:
        self._put(f"session/destroy/{self.session}")

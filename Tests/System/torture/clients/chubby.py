"""The Chubby cell over JSON, without a cache. Only the master serves it, so the client tries the members in turn."""

import json
import time
from typing import Any

from harness.cells import SERVICE
from harness.gateway import decode, encode

from ..member import CHUBBY_PORT
from .base import HTTPClient, RequestFailed

SESSION_ENDED = 401


class ChubbyClient(HTTPClient):
    port = CHUBBY_PORT
    # The lease of the cluster's flags, less the 1% that the protocol reserves for clock drift.
    session_seconds = 3.96

    def __init__(self, addresses: list[str]) -> None:
        super().__init__(addresses)
        self.caller: dict[str, str] | None = None
        self.renewal_due = 0.0
        self.lock_handle = ""

    def disconnect(self) -> None:
        super().disconnect()
        self.renewal_due = 0.0

    def _post(self, method: str, **fields: object) -> dict[str, Any]:
        body = {"caller": self.caller, **fields} if self.caller else fields
        status, response = self.request("POST", SERVICE + method, json.dumps(body).encode())
        if status == SESSION_ENDED:
            self.caller = None
        if status != 200:
            raise RequestFailed(f"{method}: {status} {response!r}")
        return dict(json.loads(response))

    def _keep_alive(self) -> None:
        """Opens or renews the session, and acknowledges a failover, for which a new master waits."""
        if self.caller and time.monotonic() < self.renewal_due:
            return
        update = self._post("KeepAlive")
        while not update.get("ended"):
            self.caller = update.get("caller", self.caller)
            if not update.get("notices"):
                self.renewal_due = time.monotonic() + 1
                return
            update = self._post("KeepAlive", acknowledged=update["notices"][-1]["number"])
        self.caller = None
        raise RequestFailed("the session has ended")

    def _open(self, key: str, **fields: object) -> dict[str, Any]:
        self._keep_alive()
        return self._post("Open", path=f"/ls/local/{key}", rights={"read": True, "write": True}, **fields)

    def write(self, key: str, value: bytes) -> None:
        opened = self._open(key, creation="IF_ABSENT", contents=encode(value))
        if not opened.get("created"):
            self._post("SetContents", handle=opened["handle"], contents=encode(value))
        self._post("Close", handle=opened["handle"])

    def read(self, key: str) -> bytes | None:
        opened = self._open(key)
        if "stat" not in opened:
            return None
        contents = self._post("GetContentsAndStat", handle=opened["handle"]).get("contents")
        self._post("Close", handle=opened["handle"])
        return bytes(decode(contents))

    def open_session(self) -> None:
        self.caller = None
        self.lock_handle = self._open("lock", creation="IF_ABSENT")["handle"]

    def try_lock(self) -> bool:
        return bool(self._post("TryAcquire", handle=self.lock_handle).get("sequencer"))

    def close_session(self) -> None:
        if self.caller:
            self._keep_alive()
            self._post("KeepAlive", end=True)
            self.caller = None

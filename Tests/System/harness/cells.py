"""Members that serve a cell, and a plain client of it that speaks JSON."""

import base64
import contextlib
import json
import os
import ssl
from collections.abc import Iterator
from typing import Any

from . import places
from .commands import run_program
from .report import expect
from .servers import Cluster, Member, free_port
from .terminal import Terminal
from .web import exchange

SERVICE = "/synod.chubby.v1.Cell/"


class Cell(Cluster):
    def __init__(self, size: int, *flags: str, hosts: tuple[str, ...] = ()) -> None:
        """With `hosts` the members have one port, each at an address of its own."""
        super().__init__("synod", size, flags=["--listen-zookeeper=", "--listen-consul=", "--listen-consul-dns="])
        port = free_port()
        self.addresses = {
            member.name: f"{hosts[member.index]}:{port}" if hosts else f"127.0.0.1:{free_port()}" for member in self.members}
        for member in self.members:
            member.flags = [f"--listen-chubby={self.addresses[member.name]}", *flags]

    @property
    def cell_endpoints(self) -> str:
        return ",".join(self.addresses.values())

    def master(self) -> Member:
        leader = self.leader()
        expect(leader, "nobody leads")
        return leader

    def command(self, verb: str, *words: str, at: str = "") -> list[str]:
        return [places.synod(), "chubby", verb, f"--endpoints={at or self.cell_endpoints}", *words]

    def run(self, verb: str, *words: str, at: str = "", code: int = 0, given: bytes = b"", **variables: str) -> str:
        """What the command prints: its output where it is to end well, its errors otherwise."""
        done = run_program(*self.command(verb, *words, at=at), input=given, timeout=120, env={**os.environ, **variables},
                           text=False, code=code)
        return (done.stderr if code else done.stdout).decode(errors="surrogateescape")


@contextlib.contextmanager
def running_proxy(endpoints: str, *flags: str, serves: str = "") -> Iterator[str]:
    """Yields the address of a `synod proxy` once it says that it serves."""
    address = f"127.0.0.1:{free_port()}"
    with Terminal(None, places.synod(), "proxy", f"--endpoints={endpoints}", f"--listen={address}", *flags) as proxy:
        proxy.wait(f"^Serving {serves}")
        yield address


class Refused(Exception):
    def __init__(self, status: int, body: dict[str, Any]) -> None:
        super().__init__(f"{status} {body}")
        self.status, self.code = status, body["code"]


def post(address: str, method: str, body: Any, context: ssl.SSLContext | None = None, timeout: float = 60) -> dict[str, Any]:
    content = body if isinstance(body, bytes) else json.dumps(body)
    reply = exchange(address, "POST", SERVICE + method, content, timeout=timeout, context=context)
    if reply.status != 200:
        raise Refused(reply.status, reply.json)
    return reply.json


class PlainSession:
    """It renews its lease only when it is told to."""

    def __init__(self, address: str, context: ssl.SSLContext | None = None, principal: str = "") -> None:
        self.address, self.context = address, context
        self.caller = post(address, "KeepAlive", {"principal": principal}, context)["caller"]

    def call(self, method: str, timeout: float = 60, **fields: Any) -> dict[str, Any]:
        fields = {name: base64.b64encode(value).decode() if isinstance(value, bytes) else value for name, value in fields.items()}
        return post(self.address, method, {"caller": self.caller, **fields}, self.context, timeout)

    def open(self, path: str, **fields: Any) -> dict[str, Any]:
        return self.call("Open", path=path, rights={"read": True, "write": True}, creation="IF_ABSENT", **fields)

"""Members that serve Consul's clients, and HashiCorp's own servers beside them."""

import http.client
import json
import os
import shutil
import subprocess
import time
from typing import Any

from . import places, programs
from .report import expect
from .servers import Cluster, Member, free_port, until
from .web import exchange


class Client:
    """One agent, as a client sees it."""

    def __init__(self, port: int, token: str = "") -> None:
        self.port, self.headers = port, {"X-Consul-Token": token} if token else {}

    def ask(self, method: str, path: str, body: Any = None, timeout: float = 30) -> tuple[int, Any, int]:
        """The status, the answer and its index."""
        content = body if body is None or isinstance(body, str) else json.dumps(body)
        reply = exchange(self.port, method, "/v1/" + path, content, self.headers, timeout)
        text, index = reply.body.decode(), int(reply.headers["X-Consul-Index"] or 0)
        try:
            return reply.status, json.loads(text), index
        except ValueError:
            return reply.status, text, index

    def put(self, path: str, body: Any = None) -> Any:
        status, answer, _ = self.ask("PUT", path, body)
        expect(status == 200, f"PUT {path}: {status} {answer}")
        return answer

    def get(self, path: str) -> Any:
        status, answer, _ = self.ask("GET", path)
        expect(status == 200, f"GET {path}: {status} {answer}")
        return answer


class Agents(Cluster):
    """Members that serve Consul's clients."""

    def __init__(self, size: int, *flags: str) -> None:
        super().__init__("synod", size, flags=["--listen-zookeeper=", *flags])
        self.clients = {member.name: Client(free_port()) for member in self.members}
        for member in self.members:
            member.flags = [f"--listen-consul=127.0.0.1:{self.clients[member.name].port}", *flags]

    def of(self, member: Member) -> Client:
        return self.clients[member.name]

    def ready_client(self, index: int = 0) -> Client:
        """The client of that member, once the member knows the leader."""
        client = self.of(self.members[index])
        until(20, lambda: client.ask("GET", "status/leader")[1], "no leader")
        return client

    def leading_port(self) -> int:
        leader = self.leader()
        expect(leader, "nobody leads")
        return self.of(leader).port


def program() -> str:
    """HashiCorp's Consul, or Skip."""
    return programs.ensure({"consul": "consul"})["consul"]


class Server:
    """A process of HashiCorp's."""

    running, reading, cpu_seconds = Member.running, Member.reading, Member.cpu_seconds

    def __init__(self, name: str) -> None:
        self.name, self.client = name, Client(free_port())
        self.server_port, self.gossip_port, self.names_port = free_port(), free_port(), free_port()
        self.process: subprocess.Popen[bytes] | None = None


class Consul:
    """`with Consul(3) as cluster:` starts servers that keep their data, and waits for a leader."""

    def __init__(self, size: int, **settings: Any) -> None:
        self.settings = settings
        self.path, self.directory = program(), places.scratch("consul")
        self.members = [Server(f"c{number + 1}") for number in range(size)]

    def __enter__(self) -> "Consul":
        for member in self.members:
            ports = {"http": member.client.port, "server": member.server_port, "serf_lan": member.gossip_port,
                     "serf_wan": -1, "dns": member.names_port, "grpc": -1}
            settings = {
                "server": True, "bootstrap_expect": len(self.members), "node_name": member.name, "ports": ports,
                "data_dir": os.path.join(self.directory, member.name), "bind_addr": "127.0.0.1",
                "retry_join": [f"127.0.0.1:{self.members[0].gossip_port}"], "retry_interval": "1s",
                "performance": {"raft_multiplier": 1}, "disable_update_check": True,
                "limits": {"http_max_conns_per_client": 1000}, **self.settings}
            file = os.path.join(self.directory, f"{member.name}.json")
            with open(file, "w", encoding="utf-8") as output:
                json.dump(settings, output)
            with open(os.path.join(self.directory, f"{member.name}.log"), "wb") as log:
                member.process = subprocess.Popen(
                    [self.path, "agent", f"-config-file={file}"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            try:
                # Every member must be there, as it takes a leader.
                peers = [len(member.client.get("status/peers")) for member in self.members]
                if min(peers) == len(self.members) and self.members[0].client.get("status/leader"):
                    # A write that changes nothing needs the leader all the same; with access lists it is refused.
                    status, answer, _ = self.members[0].client.ask("DELETE", "kv/ready")
                    expect(status in (200, 403), answer)
                    return self
            except (OSError, AssertionError, http.client.HTTPException):
                pass
            time.sleep(0.2)
        self.__exit__()
        raise AssertionError("Consul has no leader after a minute")

    def __exit__(self, *error: object) -> None:
        for member in self.members:
            if member.process:
                member.process.kill()
                member.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def leading_port(self) -> int:
        leader = self.members[0].client.get("status/leader")
        return next(member.client.port for member in self.members if leader.endswith(f":{member.server_port}"))

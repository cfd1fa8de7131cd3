"""A site that moves to Synod: real servers of one product and a Synod cluster, each on a loopback address of its own."""

import contextlib
import http.client
import itertools
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Iterator
from typing import Any

from . import consul, places, zookeeper
from .commands import run_program
from .gateway import decode, encode
from .servers import program, until
from .web import exchange
from .workers import Workers

PATIENCE = 120
CLIENT_PORTS = {"etcd": 2379, "zookeeper": 2181, "consul": 8500}
SOURCE_PORTS = {**CLIENT_PORTS, "zookeeper": 2888}
ADMIN_PORT = 2383
FAILURES = (OSError, http.client.HTTPException, ValueError)
_numbers = itertools.count(1)


class Process:
    """`group` is the group ID that it runs with, by which a firewall can tell its packets."""

    def __init__(self, name: str, host: str, command: list[str], folder: str, group: int | None = None) -> None:
        self.name, self.host, self.command, self.folder, self.group = name, host, command, folder, group
        self.directory, self.log = f"{folder}/{name}", f"{folder}/{name}.log"
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def start(self) -> None:
        if not self.running:
            with open(self.log, "ab") as log:
                self.process = subprocess.Popen(
                    self.command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log, group=self.group,
                    env={**os.environ, "CHECKPOINT_DISABLE": "1"})

    def signal(self, number: int) -> None:
        if self.process:
            self.process.send_signal(number)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def output(self) -> str:
        with open(self.log, errors="replace") as log:
            return log.read()


def call(host: str, port: int, method: str, path: str, body: Any = None, timeout: float = 2) -> tuple[int, Any]:
    content = json.dumps(body) if isinstance(body, dict) else body
    status, text, _ = exchange(f"{host}:{port}", method, path, content, timeout=timeout)
    return status, json.loads(text) if text[:1] in (b"{", b"[", b'"', b"t", b"f") and status == 200 else text


class Client:
    """Writes and lists new keys through one server, in any of the three APIs."""

    def __init__(self, kind: str, host: str) -> None:
        self.kind, self.host, self.port = kind, host, CLIENT_PORTS[kind]
        self.stream: Any = None

    def put(self, name: str, timeout: float = 2) -> bool:
        """Whether the write was acknowledged."""
        try:
            if self.kind == "etcd":
                return call(self.host, self.port, "POST", "/v3/kv/put", {"key": encode(f"load-{name}")}, timeout)[0] == 200
            if self.kind == "consul":
                return call(self.host, self.port, "PUT", f"/v1/kv/load-{name}", "x", timeout) == (200, True)
            acl = struct.pack(">ii", 1, 31) + _text("world") + _text("anyone")
            return self._ask(1, _text(f"/load-{name}") + _text("x") + acl + bytes(4), timeout) is not None
        except FAILURES:
            self.close()
            return False

    def names(self) -> set[str]:
        if self.kind == "etcd":
            query = {"key": encode("load-"), "range_end": encode("load."), "keys_only": True}
            found = [decode(row["key"]).decode() for row in call(self.host, self.port, "POST", "/v3/kv/range", query, 30)[1]["kvs"]]
        elif self.kind == "consul":
            found = call(self.host, self.port, "GET", "/v1/kv/load-?keys", timeout=30)[1]
        else:
            rest, found = (self._ask(8, _text("/") + b"\0", 30) or b"")[4:], []
            while rest:
                size = int.from_bytes(rest[:4], "big")
                found, rest = [*found, rest[4 : 4 + size].decode()], rest[4 + size :]
        return {name.removeprefix("load-") for name in found}

    def close(self) -> None:
        stream, self.stream = self.stream, None
        if stream:
            with contextlib.suppress(OSError):
                stream.close()

    def _exchange(self, frame: bytes) -> bytes:
        self.stream.write(struct.pack(">i", len(frame)) + frame)
        self.stream.flush()
        reply: bytes = self.stream.read(int.from_bytes(self.stream.read(4), "big"))
        if len(reply) < 16:
            raise ConnectionError("closed")
        return reply

    def _ask(self, operation: int, body: bytes, timeout: float) -> bytes | None:
        if not self.stream:
            with socket.create_connection((self.host, self.port), timeout) as connection:
                self.stream = connection.makefile("rwb")
            self._exchange(zookeeper.HANDSHAKE)
        reply = self._exchange(struct.pack(">ii", 1, operation) + body)
        return reply[16:] if reply[12:16] == bytes(4) else None


def _text(text: str) -> bytes:
    return struct.pack(">i", len(text)) + text.encode()


class Load(Workers):
    """One writer for each server. `acknowledged` has the name, and the times of the request and of the response."""

    def __init__(self, kind: str, servers: list[Process], pause: float = 0.02) -> None:
        self.acknowledged: list[tuple[str, float, float]] = []
        self.failures = 0
        self.pause = pause
        super().__init__(threading.Thread(target=self.write, args=(Client(kind, each.host),), daemon=True) for each in servers)

    def write(self, client: Client) -> None:
        for number in itertools.count():
            name, sent = f"{client.host}-{number}", time.monotonic()
            is_done = client.put(name)
            if is_done:
                self.acknowledged.append((name, sent, time.monotonic()))
            self.failures += not is_done
            if self.is_over.wait(self.pause if is_done else 0.15):
                return client.close()

    def goes_on(self, count: int = 3) -> bool:
        """Waits for more writes."""
        goal = len(self.acknowledged) + count
        until(PATIENCE, lambda: len(self.acknowledged) >= goal, "no write is acknowledged")
        return True


class Site:
    """With `has_groups`, each machine's processes run with a group ID of their own, which needs root."""

    def __init__(self, size: int = 3, flags: tuple[str, ...] = (), has_groups: bool = False) -> None:
        self.folder, self.has_groups = places.scratch("site"), has_groups
        # Other tests may share this network.
        self.prefix = f"127.{64 + os.getpid() % 128}.{(os.getpid() // 128 + next(_numbers)) % 256}"
        self.processes: list[Process] = []
        hosts = self.hosts(10, size)
        cluster = ",".join(f"new{n}=http://{host}:2380" for n, host in enumerate(hosts))
        self.target = [self.add(f"new{n}", host, [
            places.synod(), "serve", *self.etcd_flags(f"new{n}", host, cluster), "--apis=etcd,zookeeper,consul",
            f"--listen-zookeeper={host}:2181", f"--listen-consul={host}:8500", f"--listen-consul-dns={host}:8600",
            f"--listen-admin={host}:{ADMIN_PORT}", *flags]) for n, host in enumerate(hosts)]

    def hosts(self, first: int, size: int) -> list[str]:
        return [f"{self.prefix}.{first + n}" for n in range(size)]

    def add(self, name: str, host: str, command: list[str]) -> Process:
        process = Process(name, host, command, self.folder, 40_000 + int(host.split(".")[3]) if self.has_groups else None)
        self.processes.append(process)
        return process

    @staticmethod
    def etcd_flags(name: str, host: str, cluster: str) -> list[str]:
        return [
            f"--name={name}", f"--data-dir={name}", f"--initial-cluster={cluster}", f"--listen-peer-urls=http://{host}:2380",
            f"--initial-advertise-peer-urls=http://{host}:2380", f"--listen-client-urls=http://{host}:2379",
            f"--advertise-client-urls=http://{host}:2379"]

    def start_source(self, kind: str, size: int = 3) -> list[Process]:
        """Each server has the name by which the migration knows it."""
        hosts = self.hosts(20 + 10 * list(CLIENT_PORTS).index(kind), size)
        servers = [self.add(name, host, command) for name, host, command in getattr(self, f"_{kind}")(hosts)]
        for server in servers:
            server.start()
        for server in servers:
            client = Client(kind, server.host)
            until(PATIENCE, lambda client=client: client.put(f"first-{time.monotonic()}"), f"{server.name} does not start")
            client.close()
        if kind == "consul":
            until(PATIENCE, lambda: len(call(hosts[0], 8500, "GET", "/v1/status/peers")[1]) == size, "Consul lacks voters")
        return servers

    def _etcd(self, hosts: list[str]) -> Iterator[tuple[str, str, list[str]]]:
        cluster = ",".join(f"etcd{n}=http://{host}:2380" for n, host in enumerate(hosts))
        for n, host in enumerate(hosts):
            yield f"etcd{n}", host, [*program("etcd-3.5"), *self.etcd_flags(f"etcd{n}", host, cluster)]

    def _zookeeper(self, hosts: list[str]) -> Iterator[tuple[str, str, list[str]]]:
        jars = os.environ.get("SYNOD_TEST_ZOOKEEPER_JARS")
        class_path = f"{jars}/*" if jars else zookeeper.class_path("zookeeper", "slf4j-simple")
        lines = "".join(f"server.{n}={host}:2888:3888;{host}:2181\n" for n, host in enumerate(hosts, 1))
        for n, host in enumerate(hosts, 1):
            name = f"server.{n}"
            self.write(f"{name}/myid", f"{n}\n")
            logs = f"dataLogDir={name}-logs\n" if n == 2 else ""
            self.write(f"{name}.cfg", f"tickTime=500\ninitLimit=20\nsyncLimit=4\nmaxSessionTimeout=60000\ndataDir={name}\n{logs}"
                       f"admin.enableServer=false\npreAllocSize=64\nmaxClientCnxns=0\n4lw.commands.whitelist=*\n{lines}")
            yield name, host, [
                "java", *zookeeper.JAVA_FLAGS, "-XX:TieredStopAtLevel=1", "-Xshare:auto", "-Dzookeeper.jmx.log4j.disable=true",
                "-cp", class_path, "org.apache.zookeeper.server.quorum.QuorumPeerMain", f"{name}.cfg"]

    def _consul(self, hosts: list[str]) -> Iterator[tuple[str, str, list[str]]]:
        for n, host in enumerate(hosts):
            self.write(f"consul{n}.json", json.dumps({
                "server": True, "bootstrap_expect": len(hosts), "node_name": f"consul{n}", "data_dir": f"consul{n}",
                "bind_addr": host, "client_addr": host, "retry_join": hosts, "retry_interval": "1s", "disable_update_check": True,
                "performance": {"raft_multiplier": 1}, "autopilot": {"server_stabilization_time": "1s"}}))
            yield f"consul{n}", host, [consul.program(), "agent", f"-config-file=consul{n}.json"]

    def write(self, name: str, text: str) -> str:
        path = f"{self.folder}/{name}"
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as file:
            file.write(text)
        return path

    def command(self, *words: str, member: int = 0) -> list[str]:
        return [places.synod(), "migrate", *words, f"--data-dir={self.target[member].directory}"]

    def migrate(self, *words: str, code: int | None = 0) -> str:
        done = run_program(*self.command(*words), timeout=400, code=code)
        return done.stdout + done.stderr

    def status(self) -> dict[str, Any]:
        """The newest that a member responds with; empty if none does."""
        found: list[dict[str, Any]] = []
        for member in self.target:
            with contextlib.suppress(*FAILURES):
                code, body = call(member.host, ADMIN_PORT, "GET", "/admin/v1/migration", timeout=1)
                found += [body["migration"]] if code == 200 and body["migration"] else []
        return max(found, key=lambda each: ((each["result"] or {}).get("request", 0), each["position"]), default={})

    def follow(self, kind: str, servers: list[Process]) -> None:
        def follows() -> bool:
            found = self.status()
            if found.get("from") != kind:
                self.migrate("start", f"--from={kind}", "--source=" + ",".join(f"{each.host}:{SOURCE_PORTS[kind]}" for each in servers), code=None)
            return found.get("from") == kind and found["phase"] == "following" and len(found["servers"]) == len(servers)

        until(PATIENCE, follows, "the cluster does not follow")

    def fence(self, servers: list[Process], *flags: str) -> list[Process]:
        """Starts `synod migrate fence` for each server."""
        endpoints = ",".join(f"{member.host}:{ADMIN_PORT}" for member in self.target)
        agents = [self.add(f"fence-{each.name}", each.host, [
            places.synod(), "migrate", "fence", f"--endpoint={endpoints}", f"--server={each.name}", *flags]) for each in servers]

        def are_ready() -> bool:
            for agent in agents:
                agent.start()
            return {each["name"] for each in self.status().get("servers", []) if each["fence"] == "ready"} >= {each.name for each in servers}

        until(PATIENCE, are_ready, "the fence commands do not get ready")
        return agents

    def forwarding(self, kind: str) -> str:
        return "--forward-to=" + ",".join(f"{member.host}:{CLIENT_PORTS[kind]}" for member in self.target)

    def __enter__(self) -> "Site":
        try:
            for member in self.target:
                member.start()
            until(PATIENCE, lambda: all("ready to serve" in member.output() for member in self.target), "Synod does not start")
        except BaseException:
            self.__exit__(True)
            raise
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for process in self.processes:
            process.signal(signal.SIGCONT)
            process.kill()
            if failure and process.process:
                print(f"--- the end of the log of {process.name} ---\n{process.output()[-1500:]}", flush=True)
        shutil.rmtree(self.folder, ignore_errors=True)

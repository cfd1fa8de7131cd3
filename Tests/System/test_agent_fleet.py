"""Three servers and many client agents with services, checks and locks, while each server is frozen, killed and wiped.

No healthy service may leave DNS, no lock may be lost, and a killed agent's service must leave within 15 s. The tests
also print an idle agent's memory and CPU time, beside those of HashiCorp's agent. SYNOD_TEST_AGENTS sets the number of agents.
"""

import base64
import http.client
import json
import os
import signal
import socket
import struct
import subprocess
import tempfile
import threading
import time
from pathlib import Path
from typing import NamedTuple

import pytest
from harness import consul, options
from harness.consul_site import Node, Site
from harness.servers import free_port, until

pytestmark = [pytest.mark.release, pytest.mark.skipif(not options.IS_LONG, reason="starts 200 agents: make agent-fleet")]

AGENTS = int(os.environ.get("SYNOD_TEST_AGENTS", "200"))
# The length of each fault and of the idle measurement.
SECONDS = 15


def addresses_in_dns(port: int) -> int:
    """The number of A records of the service, over TCP."""
    query = struct.pack(">6H", 1, 0x0100, 1, 0, 0, 0) + b"\x03web\x07service\x06consul\x00" + struct.pack(">2H", 1, 1)
    with socket.create_connection(("127.0.0.1", port), timeout=10) as link:
        link.sendall(struct.pack(">H", len(query)) + query)
        header = link.makefile("rb").read(14)
    if len(header) < 14 or header[5] & 15 not in (0, 3):
        raise OSError("no answer")
    return struct.unpack(">H", header[8:10])[0]


class Observer(threading.Thread):
    """Asks the agents' DNS in turn and renews their TTL checks, as their applications would."""

    def __init__(self, agents: list[Node]) -> None:
        super().__init__(daemon=True)
        self.agents, self.done = agents, threading.Event()
        self.least, self.queries, self.failures = len(agents), 0, 0

    def run(self) -> None:
        while not self.done.wait(5 / len(self.agents)):
            agent = self.agents[self.queries % len(self.agents)]
            self.queries += 1
            try:
                agent.api.put("agent/check/pass/alive")
                self.least = min(self.least, addresses_in_dns(agent.settings["ports"]["dns"]))
            except (OSError, AssertionError, http.client.HTTPException):
                self.failures += 1


def usage(pids: list[int]) -> str:
    def cpu() -> float:
        return sum(int(task.read_text().split()[0]) for pid in pids for task in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9

    def mebibytes(field: str) -> float:
        lines = [line for pid in pids for line in Path(f"/proc/{pid}/status").read_text().splitlines()]
        return sum(int(line.split()[1]) for line in lines if line.startswith(field)) / 1024 / len(pids)

    before = cpu()
    time.sleep(SECONDS)
    share = (cpu() - before) / SECONDS / len(pids)
    return f"{mebibytes('VmRSS'):.1f} MiB resident, {mebibytes('RssAnon'):.1f} MiB private, {100 * share:.2f}% of a core"


def definitions(port: int) -> dict:
    checks = [{"id": "port", "tcp": f"127.0.0.1:{port}", "interval": "10s", "status": "passing"},
              {"id": "alive", "ttl": "10m", "status": "passing"}]
    return {"name": "web", "port": 80, "checks": checks}


# This runs first, before the fleet competes for the CPU.
def test_an_idle_agent_of_hashicorp_is_measured(tmp_path: Path) -> None:
    """Ten of HashiCorp's client agents with the same service and checks."""
    with consul.Consul(3) as cluster:
        processes = []
        try:
            for number in range(10):
                ports = {"http": free_port(), "dns": free_port(), "serf_lan": free_port(), "grpc": -1}
                settings = {"node_name": f"app{number}", "data_dir": str(tmp_path / f"consul{number}"), "bind_addr": "127.0.0.1",
                            "ports": ports, "retry_join": [f"127.0.0.1:{cluster.members[0].gossip_port}"],
                            "disable_update_check": True, "service": definitions(ports["http"])}
                (tmp_path / f"consul{number}.json").write_text(json.dumps(settings))
                processes.append(subprocess.Popen([cluster.path, "agent", f"-config-file={tmp_path}/consul{number}.json"],
                                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
            until(60, lambda: len(cluster.members[0].client.get("health/service/web?passing")) == 10, "no agents")
            print(usage([process.pid for process in processes]))
        finally:
            for process in processes:
                process.kill()
                process.wait()


class Fleet(NamedTuple):
    servers: list[Node]
    agents: list[Node]
    # The session that holds each key.
    locks: dict[str, str]


@pytest.fixture(scope="module")
def fleet():
    with tempfile.TemporaryDirectory() as folder, Site(Path(folder), encrypt=base64.b64encode(os.urandom(32)).decode()) as site:
        servers, agents, locks = site.three_servers(), [], {}
        for number in range(AGENTS):
            ports = {"http": free_port(), "dns": free_port()}
            agents.append(site.client(f"app{number}", ports=ports, service=definitions(ports["http"]),
                                      retry_join=[server.address for server in servers]).start().registered())
            locks[f"lock/{number}"] = session = agents[-1].api.put("session/create")["ID"]
            assert agents[-1].api.put(f"kv/lock/{number}?acquire={session}", "held"), "a lock is taken"
        yield Fleet(servers, agents, locks)


@pytest.mark.parametrize("role", ["agents", "servers"])
def test_idle_processes_are_measured(fleet, role: str) -> None:
    print(usage([node.log.process.pid for node in getattr(fleet, role)]))


@pytest.mark.parametrize("number", range(3))
@pytest.mark.parametrize("kind", ["frozen", "killed", "wiped"])
def test_no_service_or_lock_is_lost_when_a_server_fails(fleet, kind: str, number: int) -> None:
    servers, agents, locks = fleet
    server, other, observer = servers[number], servers[number - 1], Observer(agents)
    observer.start()
    was_leader = other.api.get("status/leader").startswith(server.address + ":")
    {"frozen": lambda: server.log.process.send_signal(signal.SIGSTOP), "killed": server.kill, "wiped": server.wipe}[kind]()
    time.sleep(SECONDS)
    if kind == "frozen":
        server.log.process.send_signal(signal.SIGCONT)
    else:
        server.start().ready()
    until(90, lambda: other.api.ask("GET", "operator/autopilot/health")[0] == 200, "the cluster has not recovered")
    assert len(other.voters()) == 3, "a server has no vote"
    observer.done.set()
    observer.join()
    assert observer.least == len(agents), f"DNS had only {observer.least} of {len(agents)} instances"
    held = {each["Key"]: each.get("Session") for each in other.api.get("kv/lock/?recurse")}
    assert held == locks, f"{sum(held.get(key) != session for key, session in locks.items())} locks were lost"
    print(f"{'leader' if was_leader else 'follower'}; {observer.failures} of {observer.queries} DNS queries failed")


def test_the_service_of_a_killed_agent_leaves_dns(fleet) -> None:
    agent, observer = fleet.agents[:2]
    agent.kill()
    start = time.monotonic()
    until(15, lambda: addresses_in_dns(observer.settings["ports"]["dns"]) == AGENTS - 1, "its service is still in DNS")
    print(f"after {time.monotonic() - start:.1f} s")

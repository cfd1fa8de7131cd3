#!/usr/bin/env python3
"""Three servers and many client agents with services, checks and locks, while each server is frozen, killed and wiped.

No healthy service may leave DNS, no lock may be lost, and a killed agent's service must leave within 15 s. The script
also prints an idle agent's memory and CPU time, beside those of HashiCorp's agent with --beside-consul.
"""

import argparse
import base64
import http.client
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

from harness import consul
from harness.consul_site import Node, Site
from harness.report import Report, expect
from harness.servers import free_port, until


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


def usage(pids: list[int], seconds: float) -> str:
    def cpu() -> float:
        return sum(int(task.read_text().split()[0]) for pid in pids for task in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9

    def mebibytes(field: str) -> float:
        lines = [line for pid in pids for line in Path(f"/proc/{pid}/status").read_text().splitlines()]
        return sum(int(line.split()[1]) for line in lines if line.startswith(field)) / 1024 / len(pids)

    before = cpu()
    time.sleep(seconds)
    share = (cpu() - before) / seconds / len(pids)
    return f"{mebibytes('VmRSS'):.1f} MiB resident, {mebibytes('RssAnon'):.1f} MiB private, {100 * share:.2f}% of a core"


def definitions(port: int) -> dict:
    checks = [{"id": "port", "tcp": f"127.0.0.1:{port}", "interval": "10s", "status": "passing"},
              {"id": "alive", "ttl": "10m", "status": "passing"}]
    return {"name": "web", "port": 80, "checks": checks}


def consul_usage(folder: Path, seconds: float) -> str:
    """Ten of HashiCorp's client agents with the same service and checks."""
    with consul.Consul(3) as cluster:
        processes = []
        try:
            for number in range(10):
                ports = {"http": free_port(), "dns": free_port(), "serf_lan": free_port(), "grpc": -1}
                settings = {"node_name": f"app{number}", "data_dir": str(folder / f"consul{number}"), "bind_addr": "127.0.0.1",
                            "ports": ports, "retry_join": [f"127.0.0.1:{cluster.members[0].gossip_port}"],
                            "disable_update_check": True, "service": definitions(ports["http"])}
                (folder / f"consul{number}.json").write_text(json.dumps(settings))
                processes.append(subprocess.Popen([cluster.path, "agent", f"-config-file={folder}/consul{number}.json"],
                                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
            until(60, lambda: len(cluster.members[0].client.get("health/service/web?passing")) == 10, "no agents")
            return usage([process.pid for process in processes], seconds)
        finally:
            for process in processes:
                process.kill()
                process.wait()


def fault(kind: str, server: Node, other: Node, agents: list[Node], locks: dict[str, str], seconds: float) -> str:
    observer = Observer(agents)
    observer.start()
    was_leader = other.api.get("status/leader").startswith(server.address + ":")
    {"frozen": lambda: server.log.process.send_signal(signal.SIGSTOP), "killed": server.kill, "wiped": server.wipe}[kind]()
    time.sleep(seconds)
    if kind == "frozen":
        server.log.process.send_signal(signal.SIGCONT)
    else:
        server.start().ready()
    until(90, lambda: other.api.ask("GET", "operator/autopilot/health")[0] == 200, "the cluster has not recovered")
    expect(len(other.voters()) == 3, "a server has no vote")
    observer.done.set()
    observer.join()
    expect(observer.least == len(agents), f"DNS had only {observer.least} of {len(agents)} instances")
    held = {each["Key"]: each.get("Session") for each in other.api.get("kv/lock/?recurse")}
    expect(held == locks, f"{sum(held.get(key) != session for key, session in locks.items())} locks were lost")
    return f"{'leader' if was_leader else 'follower'}; {observer.failures} of {observer.queries} DNS queries failed"


def killed_agent(agent: Node, observer: Node, count: int) -> str:
    agent.kill()
    start = time.monotonic()
    until(15, lambda: addresses_in_dns(observer.settings["ports"]["dns"]) == count - 1, "its service is still in DNS")
    return f"after {time.monotonic() - start:.1f} s"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--agents", type=int, default=200)
    parser.add_argument("--seconds", type=float, default=15, help="the length of each fault and of the idle measurement")
    parser.add_argument("--beside-consul", action="store_true")
    options = parser.parse_args()
    report = Report("a fleet of client agents")
    with tempfile.TemporaryDirectory() as folder, Site(Path(folder), encrypt=base64.b64encode(os.urandom(32)).decode()) as site:
        servers, agents, locks = site.three_servers(), [], {}
        for number in range(options.agents):
            ports = {"http": free_port(), "dns": free_port()}
            agents.append(site.client(f"app{number}", ports=ports, service=definitions(ports["http"]),
                                      retry_join=[server.address for server in servers]).start().registered())
            locks[f"lock/{number}"] = session = agents[-1].api.put("session/create")["ID"]
            expect(agents[-1].api.put(f"kv/lock/{number}?acquire={session}", "held"), "a lock is taken")
        report.check("an idle agent", usage, [agent.log.process.pid for agent in agents], options.seconds)
        report.check("an idle server", usage, [server.log.process.pid for server in servers], options.seconds)
        for kind in ("frozen", "killed", "wiped"):
            for number, server in enumerate(servers):
                report.check(f"{server.name} is {kind}", fault, kind, server, servers[number - 1], agents, locks, options.seconds)
        report.check("a killed agent's service leaves DNS", killed_agent, agents[0], agents[1], len(agents))
        site.close()
        if options.beside_consul:
            report.check("an idle agent of HashiCorp's Consul", consul_usage, Path(folder), options.seconds)
    return report.close()


if __name__ == "__main__":
    sys.exit(main())

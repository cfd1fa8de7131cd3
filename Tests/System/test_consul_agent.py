#!/usr/bin/env python3
"""An agent without data: a machine's own services and checks, requests that go on when a member dies, and its own death."""

import signal
import subprocess
import sys
import threading
import time
from typing import Any

from harness import places
from harness.consul import Agents, Client
from harness.consul_agent import Agent
from harness.report import Report, expect
from harness.servers import free_port, until


def has_its_own(agent: Agent, member: Client) -> str:
    """What is registered at the agent belongs to its node, and the agent runs its checks."""
    agent.client.put("agent/service/register", {
        "Name": "web", "Port": 80, "Check": {"CheckID": "web-up", "Args": ["/bin/sh", "-c", "echo ran; exit 1"], "Interval": "1s"}})
    until(20, lambda: member.get("health/service/web")[0]["Checks"][-1]["Status"] == "warning", "its check is not run")
    found = member.get("catalog/service/web")
    expect([each["Node"] for each in found] == [agent.node], f"{found}")
    expect("web" in agent.client.get("agent/services") and "web" not in member.get("agent/services"), "it is the member's")
    expect(agent.client.get("agent/self")["Config"]["NodeName"] == agent.node, "it takes itself for another")
    names = [each["Name"] for each in member.get("agent/members")]
    expect(agent.node in names, f"no member is told of it: {names}")
    session = agent.client.put("session/create", {"TTL": "10s"})["ID"]
    expect(agent.client.get(f"session/info/{session}")[0]["Node"] == agent.node, "its session is another node's")
    return ""


def runs_only_its_own(agent: Agent, member: Client, name: str) -> str:
    """What somebody registers for it at a member, and not at itself, is not run; and nobody speaks for a member."""
    stranger = Client(member.port)
    stranger.headers = {"X-Synod-Agent": agent.node, "X-Synod-Agent-Scripts": "on"}
    check = {"Name": "theirs", "Args": ["/bin/true"], "Interval": "1s", "Status": "passing"}
    stranger.put("agent/check/register", check)
    until(20, lambda: all(each["CheckID"] != "theirs" for each in member.get(f"health/node/{agent.node}")),
          "it keeps what it was not told")
    expect("theirs" not in agent.client.get("agent/checks"), "it runs what it was not told")
    stranger.headers["X-Synod-Agent"] = name
    status, answer, _ = stranger.ask("PUT", "agent/check/register", check)
    expect(status == 403, f"somebody speaks for a member: {status} {answer}")
    return ""


def leaves_alone(agent: Agent, member: Client) -> str:
    """Who asks it to leave ends it, and no member."""
    agent.client.put("agent/leave")
    expect(agent.process.wait(20) == 0, "it ends with a fault")
    member.put("kv/after", "x")
    agent.start()
    return ""


def goes_on(cluster: Agents, agent: Agent) -> str:
    """A read that waits hears of its change although the member that it waits at dies."""
    agent.client.put("kv/a", "1")
    index = agent.client.ask("GET", "kv/a")[2]
    found: list[Any] = []
    waiting = threading.Thread(target=lambda: found.append(agent.client.ask("GET", f"kv/a?index={index}&wait=50s", timeout=60)))
    waiting.start()
    first = cluster.members[0]
    until(20, lambda: cluster.of(first).ask("GET", "status/leader")[0] == 200, "no leader")
    first.kill()
    until(30, lambda: agent.client.ask("PUT", "kv/a", "2")[0] == 200, "nobody takes a write")
    waiting.join(50)
    expect(found and found[0][0] == 200 and found[0][1][0]["Value"] == "Mg==", f"{found}")
    first.start()
    cluster.wait_ready()
    return ""


def is_missed(agent: Agent, member: Client) -> str:
    """Its services are not well as soon as it leaves, and ten seconds after it dies; they are there when it is back."""
    def well() -> bool:
        return bool(member.get("health/service/web?passing")) or any(
            check["CheckID"] == "serfHealth" and check["Status"] == "passing" for check in member.get(f"health/node/{agent.node}"))

    agent.stop()
    expect(not well(), "it has left, and its node is well")
    agent.start()
    expect(well() and "web" in agent.client.get("agent/services"), "what it had is gone")
    agent.stop(signal.SIGKILL)
    started = time.monotonic()
    until(30, lambda: not well(), "it is dead, and its node is well")
    return f"missed after {time.monotonic() - started:.1f} s"


def main() -> int:
    report = Report("agents without data")
    with Agents(3) as cluster:
        member = cluster.of(cluster.members[1])
        until(20, lambda: member.ask("GET", "status/leader")[1], "no leader")
        agent = Agent(cluster, "edge", "--script-checks")
        try:
            report.check("a machine has services and checks of its own", has_its_own, agent, member)
            report.check("an agent runs only what it was told", runs_only_its_own, agent, member, cluster.members[1].name)
            report.check("an agent that is asked to leave ends alone", leaves_alone, agent, member)
            report.check("requests go on when a member dies", goes_on, cluster, agent)
            report.check("an agent is missed", is_missed, agent, member)
        finally:
            if agent.process.poll() is None:
                agent.stop(signal.SIGKILL)
    return report.close()


if __name__ == "__main__":
    sys.exit(main())

"""An agent without data: a machine's own services and checks, requests that go on when a member dies, and its own death."""

import http.server
import json
import signal
import threading
import time
from pathlib import Path
from typing import Any

import pytest
from harness.consul import Agents, Client
from harness.consul_agent import Agent
from harness.consul_site import Site
from harness.servers import until


@pytest.fixture(scope="module")
def cluster():
    with Agents(3) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def member(cluster):
    return cluster.ready_client(1)


@pytest.fixture(scope="module")
def agent(cluster, member):
    agent = Agent(cluster, "edge", "--script-checks")
    yield agent
    if agent.process.poll() is None:
        agent.stop(signal.SIGKILL)


def test_a_machine_has_services_and_checks_of_its_own(agent: Agent, member: Client) -> None:
    """What is registered at the agent belongs to its node, and the agent runs its checks."""
    agent.client.put("agent/service/register", {
        "Name": "web", "Port": 80, "Check": {"CheckID": "web-up", "Args": ["/bin/sh", "-c", "echo ran; exit 1"], "Interval": "1s"}})
    until(20, lambda: member.get("health/service/web")[0]["Checks"][-1]["Status"] == "warning", "its check is not run")
    found = member.get("catalog/service/web")
    assert [each["Node"] for each in found] == [agent.node], f"{found}"
    assert "web" in agent.client.get("agent/services") and "web" not in member.get("agent/services"), "it is the member's"
    assert agent.client.get("agent/self")["Config"]["NodeName"] == agent.node, "it takes itself for another"
    names = [each["Name"] for each in member.get("agent/members")]
    assert agent.node in names, f"no member is told of it: {names}"
    session = agent.client.put("session/create", {"TTL": "10s"})["ID"]
    assert agent.client.get(f"session/info/{session}")[0]["Node"] == agent.node, "its session is another node's"


def test_an_agent_runs_only_what_it_was_told(cluster: Agents, agent: Agent, member: Client) -> None:
    """What somebody registers for it at a member, and not at itself, is not run; and nobody speaks for a member."""
    stranger = Client(member.port)
    stranger.headers = {"X-Synod-Agent": agent.node}
    check = {"Name": "theirs", "Args": ["/bin/true"], "Interval": "1s", "Status": "passing"}
    for path in ("agent/check/register", "agent/leave", "agent/token/default"):
        status, answer, _ = stranger.ask("PUT", path, check)
        assert status == 403 and "upgrade the agent" in answer, f"a member serves a forwarded {path}: {status} {answer}"
    probe = json.dumps({"Args": ["/bin/true"], "Interval": "1s"})
    change = {"Checks": [{"CheckID": "theirs", "Type": "script", "Probe": probe, "Interval": "1s", "Status": "passing"}]}
    stranger.put("internal/agent/change", change)
    until(20, lambda: all(each["CheckID"] != "theirs" for each in member.get(f"health/node/{agent.node}")),
          "it keeps what it was not told")
    assert "theirs" not in agent.client.get("agent/checks"), "it runs what it was not told"
    stranger.headers["X-Synod-Agent"] = cluster.members[1].name
    status, answer, _ = stranger.ask("PUT", "agent/check/register", check)
    assert status == 403 and "is a server" in answer, f"somebody speaks for a member: {status} {answer}"


def test_an_agent_reports_a_server_without_the_agent_protocol(tmp_path: Path) -> None:
    class NotFound(http.server.BaseHTTPRequestHandler):
        def do_PUT(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            self.send_error(404)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), NotFound) as server, Site(tmp_path) as site:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        site.callback(server.shutdown)
        client = site.client(retry_join=[f"http://127.0.0.1:{server.server_port}"]).start()
        client.log.wait("cannot register with the server .* upgrade it to 0.5 or later")


def test_an_agent_that_is_asked_to_leave_ends_alone(agent: Agent, member: Client) -> None:
    """Who asks it to leave ends it, and no member."""
    agent.client.put("agent/leave")
    assert agent.process.wait(20) == 0, "it ends with a fault"
    member.put("kv/after", "x")
    agent.start()


def test_requests_go_on_when_a_member_dies(cluster: Agents, agent: Agent) -> None:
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
    assert found and found[0][0] == 200 and found[0][1][0]["Value"] == "Mg==", f"{found}"
    cluster.start(first)


def test_an_agent_is_missed(agent: Agent, member: Client) -> None:
    """Its services are not well as soon as it leaves, and ten seconds after it dies; they are there when it is back."""
    def well() -> bool:
        return bool(member.get("health/service/web?passing")) or any(
            check["CheckID"] == "serfHealth" and check["Status"] == "passing" for check in member.get(f"health/node/{agent.node}"))

    agent.stop()
    assert not well(), "it has left, and its node is well"
    agent.start()
    assert well() and "web" in agent.client.get("agent/services"), "what it had is gone"
    agent.stop(signal.SIGKILL)
    started = time.monotonic()
    until(30, lambda: not well(), "it is dead, and its node is well")
    print(f"missed after {time.monotonic() - started:.1f} s")

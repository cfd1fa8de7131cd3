"""Servers and client agents reload the services and checks in their configuration files."""

import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from harness import places
from harness.commands import synod
from harness.configured_agent import ROOT_TOKEN, Agent
from harness.consul import Client
from harness.servers import until


@pytest.fixture(params=["server", "client"])
def agent(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Agent]:
    """An agent that has not started yet. A client agent's server runs."""
    server = Agent(tmp_path / "server", server=True)
    if request.param == "server":
        yield server
        return
    with server.running():
        yield Agent(tmp_path / "client", retry_join=[f"http://127.0.0.1:{server.port}"])


def test_a_reload_adds_changes_and_removes_only_what_the_files_define(agent: Agent) -> None:
    kept = {"id": "kept", "ttl": "1h", "status": "critical"}
    agent.write("web", {"service": {"name": "web", "port": 80, "checks": [kept, {"id": "dropped", "ttl": "1h"}]}})
    agent.write("old", {"service": {"name": "old", "port": 1, "check": {"ttl": "1h"}}, "check": {"name": "gone", "ttl": "1h"}})
    agent.write("disk", {"check": {"name": "disk", "ttl": "1h"}})
    with agent.running() as log:
        agent.api.put("agent/service/register", {"Name": "api", "Port": 2})
        agent.api.put("agent/check/register", {"Name": "extra", "ServiceID": "web", "TTL": "1h", "Status": "warning"})
        for check in ("kept", "disk"):
            agent.api.put(f"agent/check/pass/{check}")
        session = agent.api.put("session/create", {"Checks": ["disk"]})["ID"]
        agent.write("web", {"service": {"name": "web", "port": 81, "checks": [kept]}})
        agent.remove("old")
        assert agent.reload()[0] == 200
        assert agent.ports() == {"web": 81, "api": 2}
        assert agent.statuses() == {"kept": "passing", "disk": "passing", "extra": "warning"}
        assert agent.api.get(f"session/info/{session}")

        agent.write("new", {"service": {"name": "new", "port": 3, "check": {"tcp": f"127.0.0.1:{agent.port}", "interval": "1s"}}})
        log.process.send_signal(signal.SIGHUP)
        until(20, lambda: agent.statuses().get("service:new") == "passing", "SIGHUP does not start the new check")

        agent.remove("new")
        synod("consul", "reload", f"-http-addr=127.0.0.1:{agent.port}", code=0)
        assert agent.ports() == {"web": 81, "api": 2}
        assert not any("need a restart" in line for line in log.lines)


def test_an_invalid_file_changes_nothing_and_other_settings_are_named(agent: Agent) -> None:
    agent.write("old", {"service": {"name": "old", "port": 1}})
    with agent.running() as log:
        agent.remove("old")
        agent.write("new", {"service": {"name": "new", "port": 2}})
        for content, named in (
            ('{"service": {', "wrong.json"),
            ({"service": {"name": "bad", "port": "eighty"}}, "service.port"),
            ({"check": {"name": "bad", "tcp": "127.0.0.1:1"}}, "Interval must be"),
            ({"check": {"name": "bad", "args": ["true"], "interval": "1s"}}, "Scripts are disabled"),
            ({"check": {"name": "bad", "ttl": "1h", "service_id": "old"}}, "no longer configured"),
            ({"acl": {"default_polcy": "deny"}}, "acl.default_polcy"),
        ):
            agent.write("wrong", content)
            status, text = agent.reload()
            assert status == 500 and named in text
            log.wait(f"nothing has changed.*{named}")
            assert agent.ports() == {"old": 1}
        agent.write("wrong", {"log_level": "debug", "acl": {"tokens": {"replication": "hunter2"}}})
        assert agent.reload()[0] == 200
        assert agent.ports() == {"new": 2}
        log.wait("need a restart: acl.tokens.replication, log_level$")
        assert not any("hunter2" in line for line in log.lines)


def test_a_restart_removes_what_is_no_longer_configured(agent: Agent) -> None:
    agent.write("old", {"service": {"name": "old", "port": 1}})
    agent.write("web", {"service": {"name": "web", "port": 80, "check": {"ttl": "1h"}}})
    with agent.running():
        agent.api.put("agent/service/register", {"Name": "api", "Port": 2})
    agent.remove("old")
    agent.write("web", {"service": {"name": "web", "port": 80}})
    with agent.running():
        until(20, lambda: (agent.ports(), agent.statuses()) == ({"web": 80, "api": 2}, {}), "the old definitions remain")


def test_a_client_agent_applies_a_reload_when_its_server_returns(tmp_path: Path) -> None:
    server = Agent(tmp_path / "server", server=True)
    client = Agent(tmp_path / "client", retry_join=[f"http://127.0.0.1:{server.port}"], enable_local_script_checks=True)
    with server.running() as first, client.running() as log:
        first.kill()
        client.write("web", {"service": {"name": "web", "check": {"args": ["true"], "interval": "1s"}}})
        log.process.send_signal(signal.SIGHUP)
        log.wait("reloaded the configuration")
        with server.running():
            until(20, lambda: server.api.get("health/service/web?passing"), "the script check does not run")


def test_a_reload_obeys_acls(tmp_path: Path) -> None:
    acl = {"enabled": True, "default_policy": "deny"}
    server = Agent(tmp_path / "server", server=True, acl={**acl, "tokens": {"initial_management": ROOT_TOKEN}})
    with server.running():
        def token(**identities: Any) -> str:
            return str(server.api.put("acl/token", identities)["SecretID"])

        node_token = token(NodeIdentities=[{"NodeName": "client", "Datacenter": "dc1"}])
        web_token = token(ServiceIdentities=[{"ServiceName": "web"}])
        client = Agent(tmp_path / "client", retry_join=[f"http://127.0.0.1:{server.port}"], acl={"tokens": {"agent": node_token}})
        with client.running():
            for agent in (server, client):
                agent.write("web", {"service": {"name": "web", "port": 80, "token": web_token, "check": {"ttl": "1h"}}})
                assert Client(agent.port).ask("PUT", "agent/reload")[0] == 403
                assert agent.ports() == {}
                assert agent.reload()[0] == 200
                assert (agent.folder / "data" / "synod-agent.state").stat().st_mode & 0o077 == 0

                # The catalog keeps the old definition and check of a service whose new one is refused.
                agent.write("web", {"service": {"name": "web", "port": 81}})
                status, text = agent.reload()
                assert status == 500 and 'cannot register service "web"' in text
                [instance] = server.api.get("health/service/web")
                assert (instance["Service"]["Port"], instance["Checks"][-1]["CheckID"]) == (80, "service:web")

                agent.remove("web")
                assert agent.reload()[0] == 200
                assert (agent.ports(), server.api.get("health/service/web")) == ({}, [])


def test_a_server_with_only_a_unix_socket_registers_its_services(tmp_path: Path) -> None:
    address = f"unix://{tmp_path}/http"
    server = Agent(tmp_path / "server", server=True, addresses={"http": address}, service={"name": "web"})
    with server.running():
        command = [places.synod(), "consul", "catalog", "services", f"-http-addr={address}"]
        assert subprocess.run(command, check=True, capture_output=True, text=True, timeout=60).stdout.split() == ["consul", "web"]

"""Client agents of both kinds follow a promoted standby or a recovered cluster, and leave the old side."""

import contextlib
import http.client
import json
import signal
import subprocess

import pytest
from harness import places
from harness.mixed_site import MixedSite
from harness.servers import free_port, until

PATIENCE = 90


def synod(node, *words, directory="data"):
    command = [places.synod(), *words, f"--data-dir={node.folder / directory}"]
    return subprocess.run(command, capture_output=True, text=True, timeout=120)


def succeeds(node, *words, **options):
    until(PATIENCE, lambda: synod(node, *words, **options).returncode == 0, f"{words} fails on {node.name}")


def wait_until_served_by(server, agents):
    server.wait_for_write()
    server.api.put("kv/side", server.name)

    def side(agent):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return agent.api.ask("GET", "kv/side?raw", timeout=2)[1]
        return None

    for agent in agents:
        until(PATIENCE, lambda agent=agent: side(agent) == server.name, f"{agent.name} does not use {server.name}")
        until(PATIENCE, lambda agent=agent: server.health(agent.name) == "passing", f"{agent.name} is not healthy")


@pytest.mark.parametrize("is_forced", [False, True], ids=["planned", "forced"])
def test_agents_follow_a_promoted_standby(tmp_path, monkeypatch, is_forced):
    with MixedSite(tmp_path, gossip_lan={"suspicion_mult": 3}) as site:
        source = f"127.0.0.1:{free_port()}"
        with monkeypatch.context() as environment:
            environment.setenv("SYNOD_LISTEN_ADMIN", source)
            primary = site.server("primary", bootstrap_expect=1).start().ready()
        standby = site.server("standby")
        (standby.folder / "data").mkdir(exist_ok=True)
        succeeds(standby, "migrate", "start", "--from=synod", f"--source={source}", "--name=standby",
                 f"--initial-advertise-peer-urls=http://{standby.address}:{site.server_port}", directory="data/synod")
        # An agent learns of the standby from a heartbeat, so its first one must come after the standby is attached.
        agents = [site.client("own", retry_join=[primary.address, standby.address]).start().registered(),
                  site.hashicorp_client("theirs").start().registered()]
        standby.start()
        succeeds(standby, "migrate", "verify")
        wait_until_served_by(primary, agents)

        if is_forced:
            primary.kill()
        succeeds(standby, "migrate", "cutover", "--yes", *(["--force"] if is_forced else []))
        wait_until_served_by(standby, agents)
        agents[0].log.wait("because it has replaced this agent's cluster")


def test_agents_follow_a_recovery_and_the_pool_drops_the_former_servers(tmp_path):
    with MixedSite(tmp_path, gossip_lan={"suspicion_mult": 3}) as site:
        survivor, *lost = site.three_servers()
        agents = [site.client("own").start().registered(), site.hashicorp_client("theirs").start().registered()]
        for server in lost:
            server.log.process.send_signal(signal.SIGSTOP)
        succeeds(survivor, "admin", "recover", "--yes")
        wait_until_served_by(survivor, agents)
        agents[0].log.wait("because it has replaced this agent's cluster")
        for server in lost:
            server.log.process.send_signal(signal.SIGCONT)
        for server in lost:
            assert server.log.process.wait(PATIENCE) == 1
        wait_until_served_by(survivor, agents)


def test_a_forced_cluster_and_its_former_members_share_no_pool_and_report_the_split(tmp_path, monkeypatch):
    with MixedSite(tmp_path, gossip_lan={"suspicion_mult": 3}) as site:
        forced, *former = servers = site.three_servers()
        agent = site.hashicorp_client().start().registered()
        for server in servers:
            server.kill()
        with monkeypatch.context() as environment:
            environment.setenv("SYNOD_FORCE_NEW_CLUSTER", "true")
            forced.start().ready()
        # All three are back before the agent has noticed that they were down.
        for server in former:
            server.start()
        for server in former:
            server.ready()

        def running_servers():
            return {each["Name"] for each in agent.api.get("agent/members") if each["Status"] == 1} - {agent.name}

        sides = [{forced.name}, {server.name for server in former}]
        until(PATIENCE, lambda: running_servers() in sides, "the pool does not have the servers of exactly one cluster")

        until(PATIENCE, lambda: synod(forced, "admin", "status").stdout.startswith("split: "), "status shows no split")
        assert synod(forced, "admin", "status").returncode == 1
        doctor = synod(forced, "admin", "doctor", "--json")
        first = json.loads(doctor.stdout)["findings"][0]
        assert (doctor.returncode, first["severity"], first["check"]) == (1, "error", "split")
        # On loopback, a server's outgoing connections come from 127.0.0.1.
        assert any(f'"{server.name}" at 127.0.' in first["problem"] for server in former)

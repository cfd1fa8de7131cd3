"""A server in a gossip pool with HashiCorp's `serf`, whose tags make it pass for one of Consul's agents."""

import base64
import json
import shutil
import socket
import subprocess

import pytest
from harness.configured_agent import ROOT_TOKEN
from harness.consul import Client
from harness.consul_rpc import RPCError, Session
from harness.mixed_site import GOSSIP_KEY, MixedSite
from harness.servers import free_port, until
from harness.terminal import Terminal

pytestmark = pytest.mark.skipif(not shutil.which("serf"), reason="serf is not on this machine")

NEW_KEY = base64.b64encode(b"sixteen byte key").decode()
QUICK = {"probe_interval": "300ms", "probe_timeout": "150ms"}
ALIVE, LEFT, FAILED = 1, 3, 4


class Serf:
    def __init__(self, site, name, role="node", dc="dc1", node_id=""):
        self.rpc, self.address = f"-rpc-addr=127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
        self.server = f"{site.address(0)}:{site.gossip_port}"
        self.log = site.enter_context(Terminal(
            str(site.folder), "serf", "agent", f"-node={name}", f"-bind={self.address}", self.rpc, "-profile=local",
            f"-tag=role={role}", f"-tag=dc={dc}", f"-tag=id={node_id}", f"-encrypt={site.common.get('encrypt', '')}"))
        self.log.wait("Serf agent running")

    def run(self, verb, *words):
        done = subprocess.run(["serf", verb, self.rpc, *words], capture_output=True, timeout=60)
        return (done.stdout + done.stderr).decode()

    def join(self):
        until(30, lambda: "Successfully" in self.run("join", self.server), "serf cannot join")
        return self

    def members(self):
        return {each["name"]: each["status"] for each in json.loads(self.run("members", "-format=json"))["members"]}


def members(server):
    return {each["Name"]: each["Status"] for each in server.api.get("agent/members")}


def test_serf_joins_exchanges_events_and_sees_failures(tmp_path):
    with MixedSite(tmp_path) as site:
        server = site.server(gossip_lan=QUICK).start().ready()
        first, second = Serf(site, "first", role="web"), Serf(site, "second").join()
        # These make the state of a push/pull large enough to fill the table of its compression.
        for number in range(24):
            first.run("event", "old", str(7 ** (500 + number)))
        server.api.put(f"agent/join/{first.address}")
        assert members(server) == {"server": ALIVE, "first": ALIVE, "second": ALIVE}
        until(30, lambda: server.health("second") == "passing", "the agent is not in the catalog")
        assert server.nodes() == ["second", "server"]

        server.api.put("event/fire/_rexec")
        server.api.put("event/fire/deploy", "1")
        first.log.wait("user-event: consul:event:deploy", seconds=60)
        first.run("event", "consul:event:hello", b"\x82\xa1n\xa5hello\xa1p\xa2hi")
        until(60, lambda: len(server.api.get("event/list")) > 1, "the event has not arrived")
        assert [(each["Name"], each["Payload"]) for each in server.api.get("event/list")] == [("deploy", "MQ=="), ("hello", "aGk=")]
        until(30, lambda: "Ack from 'server'" in first.run("query", "-tag=role=con.*", "-timeout=1s", "q"), "no acknowledgment")
        assert "'server'" not in first.run("query", "-node=second", "-timeout=1s", "q")

        session = server.api.put("session/create", {"Node": "second"})["ID"]
        second.log.kill()
        until(60, lambda: server.health("second") == "critical", "the node has not failed")
        assert members(server)["second"] == FAILED and server.api.get(f"session/info/{session}") == []
        server.api.put("agent/force-leave/second")
        until(60, lambda: first.members()["second"] == "left", "serf has not heard of force-leave")
        assert server.nodes() == ["server"]

        third = Serf(site, "third").join()
        until(30, lambda: "third" in server.nodes(), "the agent is not in the catalog")
        third.run("leave")
        until(60, lambda: server.nodes() == ["server"] and members(server)["third"] == LEFT, "the node is still there")
        server.api.put("agent/force-leave/third?prune")
        assert "third" not in members(server)
        server.kill()
        until(60, lambda: first.members()["server"] == "failed", "serf has not seen the failure")


def test_a_node_belongs_to_its_running_agent_and_follows_a_rename(tmp_path):
    own, other = (f"00000000-0000-4000-8000-00000000000{number}" for number in (1, 2))
    with MixedSite(tmp_path) as site:
        server = site.server(gossip_lan=QUICK).start().ready()
        agent, session = Serf(site, "a", node_id=own).join(), Session(server)
        until(30, lambda: server.health("a") == "passing", "the agent is not in the catalog")
        for name in "a", "A":
            with pytest.raises(RPCError, match=f"Node name {name} is reserved by node {own}"):
                session.call("Catalog.Register", Node=name, ID=other, Address="192.0.2.1")
        # A wiped agent has a new ID at the same address.
        for node_id in other, own:
            session.call("Catalog.Register", Node="a", ID=node_id, Address="127.0.0.1")
        agent.log.kill()
        until(60, lambda: server.health("a") == "critical", "the node has not failed")
        Serf(site, "b", node_id=own).join()
        until(60, lambda: server.nodes() == ["b", "server"], "the node has not been renamed")


def test_a_restarted_server_keeps_its_gossip_key_and_repeats_no_event(tmp_path):
    with MixedSite(tmp_path, encrypt=GOSSIP_KEY) as site:
        server = site.server().start().ready()
        serf = Serf(site, "serf").join()
        server.api.put("event/fire/seen")
        index = server.api.ask("GET", "event/list")[2]
        server.api.put("event/fire/missed")
        server.stop()
        del server.settings["encrypt"], server.settings["encrypt_verify_rpc"]
        server.configure().start().ready()
        serf.join()
        assert server.api.get("event/list") == []
        assert [each["Name"] for each in server.api.get(f"event/list?index={index}")] == ["missed"]

        # The second message stands for one that reaches a new leader when it catches up with the pool.
        def gossip(name):
            serf.run("event", f"consul:event:{name}", b"\x82\xa2ID\xd9\x24" + ROOT_TOKEN.encode() + b"\xa1n\xa4" + name.encode())

        for names, expected in (["once"], ["once"]), (["once", "last"], ["once", "last"]):
            for name in names:
                gossip(name)
            until(60, lambda last=names[-1]: last in str(server.api.get("event/list")), "the event has not arrived")
            assert [each["Name"] for each in server.api.get("event/list")] == expected


def test_a_rotation_changes_the_key_of_gossip_and_of_the_server_port_together(tmp_path):
    acl = {"enabled": True, "default_policy": "deny", "tokens": dict.fromkeys(("master", "agent", "default"), ROOT_TOKEN)}
    with MixedSite(tmp_path, acl=acl, encrypt=GOSSIP_KEY, gossip_lan={"gossip_interval": "500ms"}) as site:
        server = site.server().start().ready()
        serf = Serf(site, "serf").join()
        until(30, lambda: server.health("serf") == "passing", "the agent is not in the catalog")
        # The key opens the server port, so the permissions of the default token are not enough.
        assert Client(server.port).ask("GET", "operator/keyring")[0] == 403
        assert "size" in server.api.ask("POST", "operator/keyring", {"Key": "eA=="})[1]
        until(30, lambda: "only from its configuration" in serf.run("keys", f"-install={NEW_KEY}"), "the server has not refused")
        for method, key, keys in (("POST", NEW_KEY, [GOSSIP_KEY, NEW_KEY]), ("PUT", NEW_KEY, [NEW_KEY, GOSSIP_KEY]),
                                  ("DELETE", GOSSIP_KEY, [NEW_KEY])):
            assert "restart them" in server.api.ask(method, "operator/keyring", {"Key": key})[1]
            server.stop()
            server.configure(encrypt=keys[0], encrypt_secondary_keys=keys[1:]).start().ready()
            serf.join()
            assert server.api.ask(method, "operator/keyring?relay-factor=1", {"Key": key})[:2] == (200, "")
        assert server.api.get("operator/keyring")[0]["Keys"] == {NEW_KEY: 2}
        assert "Error" in Serf(site, "outdated").run("join", serf.server)
        site.client("old").start().log.wait("same encrypt key")
        site.client(encrypt=NEW_KEY).start().registered()
        assert members(server) == {"server": ALIVE, "serf": ALIVE, "client": ALIVE}


def test_a_server_shares_no_pool_with_a_server_of_another_cluster(tmp_path):
    with MixedSite(tmp_path) as site:
        server = site.server().start().ready()
        agent, foreign = Serf(site, "agent").join(), Serf(site, "foreign", role="consul")
        assert "another cluster" in foreign.run("join", foreign.server)
        assert "another cluster" in server.api.ask("PUT", f"agent/join/{foreign.address}")[1]
        assert list(foreign.members()) == ["foreign"]
        assert "wrong datacenter" in Serf(site, "far", dc="dc2").run("join", agent.server)
        until(30, lambda: server.health("agent") == "passing", "the agent is not in the catalog")

        agent.run("join", foreign.address)
        until(60, lambda: agent.members()["server"] == "left", "the server has stayed in the pool")
        foreign.run("leave")
        until(90, lambda: agent.members()["server"] == "alive", "the server has not returned")
        assert server.health("agent") == "passing" and server.voters() == ["server"]


def test_a_server_runs_without_gossip_if_the_port_is_taken(tmp_path):
    with MixedSite(tmp_path) as site, socket.create_server((site.address(0), site.gossip_port)):
        server = site.server().start().ready()
        server.log.wait("cannot start gossip.*ports.serf_lan")
        server.wait_for_write()

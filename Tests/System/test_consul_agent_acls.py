"""What ACL tokens allow on a client agent, and what happens when they are deleted."""

import base64
import os
import subprocess

import pytest
from harness.configured_agent import ROOT_TOKEN
from harness.consul import Client
from harness.consul_site import Site
from harness.servers import free_port, until

ACL = {"enabled": True, "default_policy": "deny"}


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path, encrypt=base64.b64encode(os.urandom(32)).decode()) as agents:
        yield agents


@pytest.fixture
def server(site):
    return site.server(acl={**ACL, "tokens": {"initial_management": ROOT_TOKEN}}).start().ready()


def token(server, name, rules):
    server.api.put("acl/policy", {"Name": name, "Rules": rules})
    return server.api.put("acl/token", {"Policies": [{"Name": name}]})


def test_a_node_keeps_its_sessions_when_its_agent_token_is_deleted(site, server):
    own = token(server, "own", 'node "client" { policy = "write" }')
    client = site.client(acl={**ACL, "tokens": {"agent": own["SecretID"]}}).start().registered()
    other = site.client("other", acl={**ACL, "tokens": {"agent": ROOT_TOKEN}}).start().registered()
    session = server.api.put("session/create", {"Node": "client"})["ID"]

    assert server.api.ask("DELETE", f"acl/token/{own['AccessorID']}")[0] == 200
    client.log.wait("ACL not found")
    # The failure of another node shows that the time allowed between heartbeats has passed.
    other.kill()
    until(60, lambda: server.health("other") == "critical", "a killed agent is still alive")
    assert server.health("client") == "passing"
    assert [each["ID"] for each in server.api.get("session/list")] == [session]

    client.kill()
    until(60, lambda: server.health("client") == "critical", "the agent without a token is still alive")


def test_the_recovery_token_lists_the_members_while_servers_respond(site, server):
    client = site.client(acl={**ACL, "tokens": {"agent": ROOT_TOKEN, "agent_recovery": "recovery"}}).start().registered()
    members = Client(client.port, "recovery").get("agent/members")
    assert sorted(each["Name"] for each in members) == ["client", "server"]


def test_the_recovery_token_reads_only_the_checks_of_the_node(site, server):
    client = site.client(acl={**ACL, "tokens": {"agent": ROOT_TOKEN}}).start().registered()
    for agent in (server, client):
        agent.api.put("agent/token/agent_recovery", {"Token": "recovery"})
        agent.api.put("agent/service/register", {"Name": "web", "Check": {"TTL": "1h"}})
        agent.api.put("agent/check/register", {"Name": "disk", "TTL": "1h"})
        recovery = Client(agent.port, "recovery")
        assert recovery.get("agent/services") == {}
        assert list(recovery.get("agent/checks")) == ["disk"]
        for method, path in [("GET", "agent/service/web"), ("PUT", "agent/check/pass/disk"),
                             ("PUT", "agent/service/deregister/web"), ("GET", "catalog/nodes")]:
            assert recovery.ask(method, path)[0] == 403, path


def test_the_default_token_keeps_its_secret_and_makes_no_administrator(site, server):
    client = site.client(acl={**ACL, "tokens": {"agent": ROOT_TOKEN}}).start().registered()
    default = token(server, "default", 'operator = "write"')
    for agent in (client, server):
        anonymous, owner = Client(agent.port), Client(agent.port, default["SecretID"])
        assert anonymous.ask("GET", "acl/token/self")[0] == 403
        agent.api.put("agent/token/default", {"Token": default["SecretID"]})
        own = anonymous.get("acl/token/self")
        assert (own["AccessorID"], own["SecretID"]) == (default["AccessorID"], "<hidden>")
        assert owner.get("acl/token/self")["SecretID"] == default["SecretID"]
        assert anonymous.ask("GET", "operator/raft/configuration")[0] == 200
        removal = "operator/raft/peer?address=192.0.2.1:8300"
        assert anonymous.ask("DELETE", removal)[0] == 403
        assert owner.ask("DELETE", removal)[0] != 403


def test_an_agent_reports_the_statistics_of_its_role(site, server):
    client = site.client(acl={**ACL, "tokens": {"agent": ROOT_TOKEN}}).start().registered()
    client.api.put("agent/service/register", {"Name": "web", "Checks": [{"TTL": "1h"}, {"TTL": "2h"}]})
    until(20, lambda: client.api.get("agent/self")["Stats"]["consul"]["known_servers"] == "1", "the agent knows no server")
    of_client, of_server = (agent.api.get("agent/self")["Stats"] for agent in (client, server))
    assert of_client["agent"] == {"checks": "2", "services": "1"}
    assert (of_client["consul"]["acl"], of_client["consul"]["server"]) == ("enabled", "false")
    assert "raft" not in of_client
    assert (of_server["raft"]["state"], of_server["raft"]["num_peers"], of_server["consul"]["leader"]) == ("Leader", "0", "true")
    assert int(of_server["raft"]["applied_index"]) > 0


@pytest.mark.parametrize("path", ["id/web", "name/web"])
def test_a_service_that_may_not_be_read_is_forbidden_rather_than_missing(site, server, path):
    client = site.client(acl={**ACL, "tokens": {"agent": ROOT_TOKEN}}).start().registered()
    for agent in (server, client):
        agent.api.put("agent/service/register", {"Name": "web"})
        assert agent.api.ask("GET", f"agent/health/service/{path}")[0] == 200
        assert Client(agent.port).ask("GET", f"agent/health/service/{path}")[0] == 403


@pytest.mark.parametrize(("tokens", "names"), [({}, []), ({"default": ROOT_TOKEN}, ["server.node.dc1.consul."])])
def test_dns_names_only_the_servers_that_its_token_may_read(site, tokens, names):
    port = free_port()
    server = site.server(acl={**ACL, "tokens": {"initial_management": ROOT_TOKEN, **tokens}}, ports={"dns": port})
    server.start().ready()
    until(30, lambda: server.instances("consul"), "the server is not in the catalog")
    assert subprocess.check_output(["dig", "@127.0.0.1", "-p", str(port), "+short", "consul", "NS"], text=True).split() == names


def test_a_prepared_query_cannot_be_saved_with_its_redacted_token(server):
    query = server.api.ask("POST", "query", {"Name": "web", "Token": ROOT_TOKEN, "Service": {"Service": "web"}})[1]["ID"]
    editor = Client(server.port, token(server, "editor", 'query_prefix "" { policy = "write" }')["SecretID"])
    status, text, _ = editor.ask("PUT", f"query/{query}", editor.get(f"query/{query}")[0])
    assert status == 500 and "redacted token" in text
    assert server.api.get(f"query/{query}")[0]["Token"] == ROOT_TOKEN

"""An agent owns its services, checks and tokens, and keeps the catalog in line with them."""

import concurrent.futures
import json
import signal
import subprocess
import time

import pytest
from harness import places
from harness.configured_agent import ROOT_TOKEN
from harness.consul import Client
from harness.consul_site import Site
from harness.servers import until

ACL = {"enabled": True, "default_policy": "deny"}


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as made:
        yield made


def register(agent, name, **fields):
    agent.api.put("agent/service/register", {"Name": name, **fields})


def test_a_client_agent_serves_its_state_without_servers_and_across_a_crash(site):
    server = site.server().start().ready()
    client = site.client(enable_script_checks=True).start().registered()
    register(client, "old")
    register(client, "app", Check={"TTL": "1h", "Status": "passing"})
    assert server.instances("app", "?passing") == ["app"]
    session = client.api.put("session/create")["ID"]
    server.kill()
    client.log.wait("cannot reach the server")

    client.api.put("agent/service/deregister/old")
    client.api.put("agent/check/warn/service:app?note=slow")
    register(client, "late", Check={"Args": ["true"], "Interval": "1s"})
    register(client, "brief", Check={"TTL": "1ms", "Status": "passing"})
    expected = {"service:app": "warning", "service:late": "passing", "service:brief": "critical"}
    until(20, lambda: client.statuses() == expected, "the checks do not run without servers")
    assert client.api.get("agent/self")["Config"]["NodeName"] == "client"
    assert {each["Name"]: each["Status"] for each in client.api.get("agent/members")} == {"client": 1, "server": 4}
    assert client.api.ask("GET", "kv/a")[:2] == (500, "No known Consul servers")

    client.kill()
    client.start().ready()
    assert sorted(client.ports()) == ["app", "brief", "late"]
    assert (client.folder / "data" / "synod-agent.state").stat().st_mode & 0o077 == 0
    server.start().ready()
    until(30, lambda: sorted(server.api.get("catalog/node/client")["Services"]) == ["app", "brief", "late"], "no sync")
    until(20, lambda: server.instances("late", "?passing") == ["late"], "the script does not run after the restart")
    assert server.api.get("health/checks/app")[0]["Output"] == "slow"
    assert server.api.get(f"session/info/{session}")


@pytest.mark.parametrize("role", ["server", "client"])
def test_an_agent_corrects_the_catalog_after_a_restore_and_after_foreign_changes(site, role, tmp_path):
    server = agent = site.server().start().ready()
    if role == "client":
        agent = site.client().start().registered()
    register(agent, "ended")
    register(agent, "tagged", Tags=["a"], EnableTagOverride=True)

    def snapshot(verb):
        subprocess.run([places.synod(), "consul", "snapshot", verb, f"-http-addr=127.0.0.1:{server.port}", tmp_path / "s"], check=True)

    def services():
        return {name: each["Tags"] for name, each in server.api.get(f"catalog/node/{agent.name}")["Services"].items() if name != "consul"}

    snapshot("save")
    agent.api.put("agent/service/deregister/ended")
    register(agent, "running", Check={"TTL": "1h", "Status": "passing"})
    snapshot("restore")
    until(30, lambda: services() == {"tagged": ["a"], "running": []}, "the restored catalog stays")
    assert server.instances("running", "?passing") == ["running"]

    node = {"Node": agent.name, "SkipNodeUpdate": True}
    server.api.put("catalog/register", {**node, "Service": {"Service": "tagged", "Tags": ["b"], "EnableTagOverride": True}})
    server.api.put("catalog/deregister", {"Node": agent.name, "ServiceID": "running"})
    until(30, lambda: services() == {"tagged": ["b"], "running": []}, "the agent does not restore its service")
    assert agent.api.get("agent/service/tagged")["Tags"] == ["b"]


def test_the_field_script_is_refused_beside_another_kind_of_check(site):
    server, client = site.server().start().ready(), site.client().start().registered()
    check = {"Name": "disk", "TTL": "1h", "Script": "true"}
    for agent in (server, client):
        register(agent, "plain", Check={**check, "Script": ""})
        for kind, body in [("service", {"Name": "web", "Checks": [check]}), ("check", check)]:
            status, text, _ = agent.api.ask("PUT", f"agent/{kind}/register", body)
            assert status == 400 and "Script is not supported; use Args" in text


def test_heartbeats_and_renewed_ttls_write_nothing_and_a_dead_agent_fails(site):
    server = site.server().start().ready()
    alive, doomed = site.client("alive").start().registered(), site.client("doomed").start().registered()
    register(alive, "app", Check={"TTL": "1h", "Status": "passing"})

    def last_index():
        return next(each["Value"] for each in server.api.get("agent/metrics")["Gauges"] if each["Name"] == "consul.raft.last_index")

    before = last_index()
    doomed.kill()
    for number in range(20):
        alive.api.put(f"agent/check/pass/service:app?note={number}")
    # This takes four heartbeats of the other agent.
    until(30, lambda: server.health("doomed") == "critical", "the dead agent's node stays healthy")
    assert last_index() == before + 1
    assert server.health("alive") == "passing"
    server.api.put("agent/force-leave/alive")
    server.api.put("agent/force-leave/doomed")
    assert server.nodes() == ["alive", "server"]


def test_a_client_agent_leaves_as_configured_and_returns_with_its_services(site):
    server = site.server().start().ready()
    leaving, staying = site.client("leaving").start(), site.client("staying", leave_on_terminate=False).start()
    for agent in (leaving, staying):
        register(agent.registered(), "web")
        agent.log.process.send_signal(signal.SIGTERM)
        assert agent.log.process.wait(30) == 0
    assert server.nodes() == ["server", "staying"]
    staying.start().registered().api.put("agent/leave")
    assert staying.log.process.wait(30) == 0
    assert server.nodes() == ["server"]
    leaving.start().registered()
    assert server.instances("web", "?passing") == ["web"]


def test_a_wiped_agent_drops_its_services_but_one_with_a_damaged_file_recovers_them(site):
    server = site.server().start().ready()
    client = site.client(node_id="0c6f2a0e-5b1d-4c3e-9a77-1f2e3d4c5b6b").start().registered()
    register(client, "web", Check={"TTL": "1h", "Status": "passing"})
    register(client, "gone")
    client.api.put("agent/service/deregister/gone")
    client.kill()
    file = client.folder / "data" / "synod-agent.state"
    file.write_bytes(file.read_bytes().replace(b"RemoveService", b"RemoveServicf"))
    client.start().registered().log.wait("is damaged")
    assert client.statuses() == {"service:web": "passing"} and list(client.ports()) == ["web"]
    client.api.put("agent/check/warn/service:web")
    client.wipe()
    client.start().registered()
    assert server.instances("web") == []


def test_a_client_agent_takes_over_the_files_of_consuls_agent(site):
    server, client = site.server().start().ready(), site.client()
    files = {
        "services": {"Token": "", "Service": {"ID": "web1", "Service": "web", "Tags": ["a"], "Port": 80,
                                              "Weights": {"Passing": 1, "Warning": 1}}},
        "checks": {"Check": {"CheckID": "up", "Name": "Up", "Status": "critical", "ServiceID": "web1"},
                   "ChkType": {"CheckID": "", "TCP": f"127.0.0.1:{server.port}", "Interval": 10**9, "Timeout": 0, "TTL": 0}},
    }
    for kind, content in files.items():
        (client.folder / "data" / kind).mkdir(parents=True)
        (client.folder / "data" / kind / ("a" * 32)).write_text(json.dumps(content))
    client.start().registered()
    until(20, lambda: server.instances("web", "?passing") == ["web1"], "the check does not run")


def test_ttl_checks_keep_the_status_that_they_had_in_consuls_agent(site):
    server = site.server().start().ready()
    client = site.client(checks=[{"id": name, "name": name, "ttl": "1h"} for name in ("file", "expired")])
    folder = client.folder / "data" / "checks"
    (folder / "state").mkdir(parents=True)
    (folder / ("a" * 32)).write_text(json.dumps({"Check": {"CheckID": "api", "Name": "api"}, "ChkType": {"TTL": 3600 * 10**9}}))
    for digit, (name, seconds) in enumerate((("api", 600), ("file", 600), ("expired", -1))):
        state = {"CheckID": name, "Output": "fine", "Status": "passing", "Expires": int(time.time()) + seconds}
        (folder / "state" / (str(digit) * 32)).write_text(json.dumps(state))
    client.start().registered()
    expected = {"api": "passing", "file": "passing", "expired": "critical", "serfHealth": "passing"}
    until(20, lambda: {each["CheckID"]: each["Status"] for each in server.api.get("health/node/client")} == expected,
          "the statuses differ")


def test_a_blocking_query_for_a_service_ends_when_the_service_changes(site):
    client = site.client().start().ready()
    register(client, "web", Port=1)
    known = client.api.get("agent/service/web")["ContentHash"]
    assert client.api.get(f"agent/service/web?hash={known}&wait=1ms")["Port"] == 1
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(client.api.get, f"agent/service/web?hash={known}&wait=10m")
        register(client, "web", Port=2)
        assert waiting.result()["Port"] == 2


def test_a_client_agent_enforces_acls_without_servers_and_keeps_its_tokens(site):
    server = site.server(acl={**ACL, "tokens": {"initial_management": ROOT_TOKEN}}).start().ready()
    client = site.client(acl={**ACL, "enable_token_persistence": True, "tokens": {"agent_recovery": "rescue"}}).start().ready()
    client.log.wait("cannot register node client.*node:write")

    def token(**identities):
        return server.api.put("acl/token", identities)["SecretID"]

    web, unused = (Client(client.port, token(ServiceIdentities=[{"ServiceName": "web"}])) for _ in range(2))
    node_token = token(NodeIdentities=[{"NodeName": "client", "Datacenter": "dc1"}])
    assert web.ask("PUT", "agent/token/agent", {"Token": node_token})[0] == 403
    Client(client.port, "rescue").put("agent/token/agent", {"Token": node_token})
    client.registered().kill()
    client.start().registered()

    web.put("agent/service/register", {"Name": "web", "Check": {"TTL": "1h"}})
    client.api.put("agent/service/register", {"Name": "db"})
    assert server.instances("web") == ["web"]
    assert Client(client.port, "unknown").ask("GET", "agent/services")[:2] == (403, "ACL not found")
    assert Client(client.port).get("agent/services") == {}

    server.kill()
    client.log.wait("cannot reach the server")
    web.put("agent/check/pass/service:web")
    assert web.ask("PUT", "agent/service/deregister/db")[0] == 403
    assert unused.ask("PUT", "agent/check/fail/service:web")[0] == 403
    server.start().ready()
    until(30, lambda: server.instances("web", "?passing") == ["web"], "the status has not reached the catalog")

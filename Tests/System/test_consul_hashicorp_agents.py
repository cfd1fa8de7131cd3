"""HashiCorp's client agents use three Synod servers, with ACLs, `encrypt` and TLS.

With SYNOD_LONG_TESTS=1, there are twenty agents instead of two, and all recorded questions are asked.
"""

import contextlib
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import consul, consul_transcripts
from harness.configured_agent import ROOT_TOKEN
from harness.consul_rpc import RPCError, Session
from harness.mixed_site import GOSSIP_KEY, MixedSite
from harness.servers import free_port, until

NEXT_KEY = "MDEyMzQ1Njc4OWFiY2RlZg=="
AGENTS, SECTIONS = (20, ".*") if os.environ.get("SYNOD_LONG_TESTS") else (2, "before|acl|txn|queries|dns")


def start_agents(site):
    """The recorded questions expect the node `judge`. Its coordinates and stale DNS answers would differ between runs."""
    agents = [site.hashicorp_client(f"a{number:02}" if number else "judge", ports={"dns": free_port()},
                                    dns_config={"allow_stale": False}, disable_coordinates=not number).start()
              for number in range(AGENTS)]
    for agent in agents:
        agent.registered()
        until(90, lambda agent=agent: agent.api.ask("GET", "acl/token/self")[0] == 200, "the agent stays in legacy ACL mode")
    return agents


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    consul.program()
    site = MixedSite(tmp_path_factory.mktemp("synod"), secured=True)
    with site:
        site.servers = site.three_servers()
        site.agents = start_agents(site)
        yield site


def command(agent, *words):
    environment = dict(os.environ, CONSUL_HTTP_ADDR=f"127.0.0.1:{agent.port}", CONSUL_HTTP_TOKEN=ROOT_TOKEN)
    done = subprocess.run([consul.program(), *words], env=environment, capture_output=True, text=True, timeout=90)
    return done.stdout + done.stderr


def test_answers_are_those_through_hashicorps_servers(site, tmp_path):
    """It comes first, because it needs an unused site."""
    if not consul_transcripts.RECORDER.is_file():
        pytest.skip("no recorded questions on this machine; name their folder by SYNOD_SHARED_DATA")
    with MixedSite(tmp_path, secured=True) as reference:
        servers = [reference.hashicorp_server(f"s{number}", bootstrap_expect=3, performance=None).start() for number in range(3)]
        for server in servers:
            server.registered()
        agents = start_agents(reference)
        until(90, lambda: len(servers[0].voters()) == 3, "HashiCorp's servers have not formed a cluster")
        # Their leader creates the anonymous token late, and an agent caches that it did not exist.
        until(90, lambda: "not found" not in agents[0].api.ask("GET", "agent/self?token=anonymous")[1],
              "HashiCorp's servers have no anonymous token")
        # A node can lack its metadata even after its agent has logged a sync. The next full sync, within two minutes, adds it.
        until(180, lambda: all(node["Meta"] and node["TaggedAddresses"] for node in agents[0].api.get("catalog/nodes")),
              "HashiCorp's catalog lacks the metadata of a node")
        with ThreadPoolExecutor() as pool:
            expected, found = pool.map(consul_transcripts.record, (agents[0], site.agents[0]), (SECTIONS, SECTIONS))
    assert site.agents[0].api.get("status/leader") in site.agents[0].api.get("status/peers")
    assert len(expected) > 450
    assert not (differences := consul_transcripts.compare(expected, found)), differences


def test_every_agent_registers_discovers_and_contends_for_a_lock(site):
    for agent in site.agents:
        agent.api.put("agent/service/register", {"Name": "all", "ID": agent.name, "Check": {"TTL": "1h", "Status": "passing"}})
    names = sorted(agent.name for agent in site.agents)
    for agent in site.agents:
        until(60, lambda agent=agent: agent.instances("all", "?passing") == names, f"{agent.name} misses an instance")
    sessions = [agent.api.put("session/create", {"Checks": [f"service:{agent.name}"]})["ID"] for agent in site.agents]
    with ThreadPoolExecutor(AGENTS) as pool:
        held = list(pool.map(lambda agent, session: agent.api.put(f"kv/all?acquire={session}"), site.agents, sessions))
        assert held.count(True) == 1
        holder = site.agents[held.index(True)]
        index = holder.api.ask("GET", "kv/all")[2]
        waiting = [pool.submit(agent.api.get, f"kv/all?index={index}") for agent in site.agents]
        holder.api.put(f"agent/check/fail/service:{holder.name}")
        assert not any("Session" in each.result()[0] for each in waiting)


def test_anti_entropy_repairs_only_what_differs(site):
    agent = site.agents[1]
    for name in "kept", "lost":
        agent.api.put("agent/service/register", {"Name": name, "Check": {"TTL": "1h"}})
        agent.log.wait(f"Synced service: service={name}")
    seen = len(agent.log.lines)
    agent.api.put("catalog/deregister", {"Node": agent.name, "ServiceID": "lost"})
    agent.api.put("catalog/register", {"Node": agent.name, "SkipNodeUpdate": True, "Service": {"Service": "stray"}})
    # The agent removes an unknown service with its default token. A new agent token starts a full sync.
    agent.api.put("agent/token/default", {"Token": ROOT_TOKEN})
    token = agent.api.put("acl/token", {"Policies": [{"Name": "global-management"}]})["SecretID"]
    agent.api.put("agent/token/agent", {"Token": token})
    until(150, lambda: agent.instances("lost") and not agent.instances("stray"), "the catalog is not repaired")
    assert not [line for line in agent.log.lines[seen:] if "kept" in line]


def test_events_keys_and_coordinates_pass_through_the_servers(site):
    first = site.agents[1]
    fired = first.api.put("event/fire/through", "x")["ID"]
    for agent in site.agents:
        until(90, lambda agent=agent: fired in [each["ID"] for each in agent.api.get("event/list")], "the event is lost")
    # A client agent of Consul 1.7.3 does not forward keyring operations.
    session = Session(site.servers[0], site.authority.context("client"))
    with pytest.raises(RPCError, match="encrypt_secondary_keys"):
        session.call("Internal.KeyringOperation", Operation="install", Key=NEXT_KEY, Token=ROOT_TOKEN)
    session.call("Internal.KeyringOperation", Operation="use", Key=GOSSIP_KEY, Token=ROOT_TOKEN)
    listed = session.call("Internal.KeyringOperation", Operation="list", Token=ROOT_TOKEN)["Responses"]
    assert listed[0]["Keys"] == {GOSSIP_KEY: AGENTS + 3}
    first.api.put("catalog/register", {"Node": "measured", "Address": "192.0.2.1"})
    place = {"Vec": [0.25, -1e-07] + [0] * 6, "Error": 1.5, "Adjustment": -2, "Height": 1e-05}
    first.api.put("coordinate/update", {"Node": "measured", "Coord": place})
    assert first.api.get("coordinate/node/measured")[0]["Coord"] == place
    assert len(first.api.get("coordinate/datacenters")[0]["Coordinates"]) == 3


def test_a_snapshot_is_saved_and_restored(site, tmp_path):
    agent, value, path = site.agents[1], os.urandom(200_000).hex(), str(tmp_path / "saved")
    agent.api.put("kv/saved", value)
    assert "Saved and verified" in command(agent, "snapshot", "save", path)
    agent.api.put("kv/saved", "later")
    assert "Permission denied" in command(agent, "snapshot", "restore", "-token=anonymous", path)
    assert "Restored" in command(agent, "snapshot", "restore", path)
    assert agent.api.get("kv/saved?raw") == value


def test_auto_encrypt_gives_a_certificate_only_for_a_token(site, tmp_path):
    with MixedSite(tmp_path, secured=True) as own:
        server = own.server(bootstrap_expect=1, auto_encrypt={"allow_tls": True}).start().ready()
        settings = {"auto_encrypt": {"tls": True}, "cert_file": None, "key_file": None, "verify_incoming": False}
        refused = own.hashicorp_client("refused", acl={"enabled": True}, **settings).start()
        agent = own.hashicorp_client("admitted", **settings).start().registered()
        assert agent.api.put("kv/a", "1") is True
        assert len(agent.api.get("connect/ca/roots")["Roots"]) == 1
        # The agent renews its certificate only after days.
        for path, is_agent in ("agent/client/dc/dc1/id/admitted", True), ("ns/default/dc/dc1/svc/web", False):
            request = subprocess.check_output(
                ["openssl", "req", "-new", "-key", own.authority.file("client.key"), "-subj", "/CN=a",
                 "-addext", f"subjectAltName=URI:spiffe://a.consul/{path}"], text=True)
            with contextlib.nullcontext() if is_agent else pytest.raises(RPCError, match="service mesh"):
                issued = Session(server, own.authority.context("client")).call("ConnectCA.Sign", CSR=request, Token=ROOT_TOKEN)
                assert issued["Agent"] == "admitted"
        assert not [line for line in agent.log.lines if "ConnectCA" in line]
        refused.log.wait("Permission denied", seconds=90)


def test_certificates_of_hashicorps_ca_work_after_its_snapshot_is_restored(site, tmp_path):
    settings, path = {"bootstrap_expect": 1, "auto_encrypt": {"allow_tls": True}}, str(tmp_path / "saved")
    with MixedSite(tmp_path, secured=True) as own:
        old = own.hashicorp_server("old", connect={"enabled": True}, **settings).start().registered()
        until(60, lambda: old.api.get("connect/ca/roots")["Roots"], "Consul has no CA")
        leaf, roots = old.api.get("agent/connect/ca/leaf/web"), old.api.get("connect/ca/roots")
        assert "Saved and verified" in command(old, "snapshot", "save", path)
        old.kill()
        new = own.server("new", **settings).start().ready()
        new.wait_for_write()
        assert "Restored" in command(new, "snapshot", "restore", path)
        (tmp_path / "leaf.pem").write_text(leaf["CertPEM"] + leaf["PrivateKeyPEM"])
        context = own.authority.context()
        context.load_cert_chain(tmp_path / "leaf.pem")
        found = Session(new, context).call("ConnectCA.Roots")
        assert found["TrustDomain"] == roots["TrustDomain"]
        for name in "RootCert", "SigningKeyID":
            assert found["Roots"][0][name] == roots["Roots"][0][name]

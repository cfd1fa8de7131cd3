"""The result of a Consul write, registration or lock command says what has happened."""

import concurrent.futures
import subprocess

import pytest
from harness import consul, places
from harness.admin import run
from harness.mixed_site import MixedSite
from harness.servers import until

TTL = {"TTL": "1h", "Status": "passing"}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with MixedSite(tmp_path_factory.mktemp("site")) as made:
        made.first = made.server(bootstrap_expect=1, http_config={"block_endpoints": ["/v1/kv/blocked"]}).start().ready()
        made.first.wait_for_write()
        made.agents = {"server": made.first, "client": made.client().start().registered()}
        yield made


def lock_twice(api, key):
    """Returns the fencing tokens of a former and of the current holder."""
    for _ in range(2):
        session = api.put("session/create", {"Checks": [], "NodeChecks": []})["ID"]
        assert api.put(f"kv/{key}?acquire={session}", "held") is True
        assert api.put(f"kv/{key}?release={session}", "held") is True
    token = api.get(f"kv/{key}")[0]["LockIndex"]
    return token - 1, token


@pytest.mark.parametrize("role", ["server", "client"])
@pytest.mark.parametrize("name", ["a/b", "%FF"])
def test_a_fenced_write_has_its_token_in_the_path(site, role, name):
    api, key = site.agents[role].api, f"{role}/{name}"
    former, current = lock_twice(api, key)
    for method in "PUT", "DELETE":
        assert api.ask(method, f"fence/{former}/{key}", "late")[:2] == (200, False)
        status, text, _ = api.ask(method, f"kv/{key}?fence={current}", "late")
        assert status == 400 and "/v1/fence/TOKEN/KEY" in text
    assert api.ask("GET", f"fence/{current}/{key}")[0] == 405
    assert api.ask("PUT", f"fence/{key}", "late")[0] == 404
    assert api.ask("PUT", f"fence/{current}/blocked", "late")[0] == 403 or role == "client"
    assert api.get(f"kv/{key}?raw") == "held"
    assert api.put(f"fence/{current}/{key}", "in time") is True
    assert api.get(f"kv/{key}?raw") == "in time"


def test_a_fenced_write_fails_through_the_agent_of_hashicorp(site):
    consul.program()
    agent = site.hashicorp_client("hashicorp").start().registered()
    former, _ = lock_twice(site.first.api, "relayed")
    assert site.first.api.ask("PUT", f"fence/{former}/relayed", "late")[:2] == (200, False)
    assert agent.api.ask("PUT", f"fence/{former}/relayed", "late")[0] == 404
    assert agent.api.get("kv/relayed?raw") == "held"


@pytest.mark.parametrize("flags", [[], ["-child-exit-code"], ["-n=2"]])
def test_the_lock_command_exits_with_2_when_it_loses_the_lock(site, flags):
    api, prefix = site.first.api, "job" + "".join(flags).replace("=", "")
    until(30, lambda: site.first.health("server") == "passing", "the node is not healthy")
    command = [places.synod(), "consul", "lock", f"-http-addr=127.0.0.1:{api.port}", *flags, prefix,
               "trap 'exit 0' TERM; echo held; sleep 60 & wait"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout.readline() == "held\n"
        [session] = [each["Session"] for each in api.get(f"kv/{prefix}/?recurse") if "Session" in each]
        api.put(f"session/destroy/{session}")
        assert holder.wait(30) == 2


def test_the_lock_command_fails_if_its_command_cannot_be_started(site):
    command = [places.synod(), "consul", "lock", f"-http-addr=127.0.0.1:{site.first.api.port}", "-shell=false", "job", "/nonexistent"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert done.returncode == 1 and "Error starting handler" in done.stderr


@pytest.mark.parametrize("role", ["server", "client"])
@pytest.mark.parametrize("path, body", [
    ("session/create", {"Chek": ["up"]}),
    ("agent/service/register", {"Name": "typo", "Chek": TTL}),
    ("agent/service/register", {"Name": "typo", "Checks": [{**TTL, "Chek": "x"}]}),
    ("agent/service/register", {"Name": "typo", "Connect": {"SidecarService": {"Chek": TTL}}}),
    ("agent/check/register", {"Name": "typo", "Chek": "x", **TTL}),
    ("catalog/register", {"Node": "n", "Address": "192.0.2.1", "Service": {"Service": "typo"}, "Chek": {"Name": "c"}}),
    ("catalog/deregister", {"Node": "n", "Chek": "c"}),
    ("txn", [{"KV": {"Verb": "set", "Key": "typo", "Chek": 1}}]),
])
def test_an_unknown_field_is_refused(site, role, path, body):
    status, text, _ = site.agents[role].api.ask("PUT", path, body)
    assert status == 400 and 'unknown field "Chek"' in text
    assert site.first.instances("typo") == []


def test_a_session_may_have_an_unknown_field_but_no_misspelled_one(site):
    assert site.first.api.ask("PUT", "session/create", {"TLL": "10s", "NodeChecks": []})[0] == 400
    assert site.first.api.ask("PUT", "session/create", {"Unknown": 1, "NodeChecks": []})[0] == 200


def test_the_fields_of_current_clients_and_empty_unknown_ones_are_accepted(site):
    site.first.api.put("agent/service/register", {
        "name": "known", "enable_tag_override": True, "Locality": {"Region": "r"}, "Namespace": "default", "Later": None,
        "Meta": {"any": "name"}, "Check": {**TTL, "H2PingUseTLS": True, "TLSServerName": "a", "Later": ""}})
    assert site.first.instances("known", "?passing") == ["known"]


@pytest.mark.parametrize("role", ["server", "client"])
def test_a_refused_registration_is_undone(site, role):
    agent, server = site.agents[role], site.first

    def state():
        return agent.api.get("agent/services"), agent.api.get("agent/checks")

    def set_quota(*words):
        run("settings", *words, f"--data-dir={server.folder / 'data'}")

    agent.api.put("agent/service/register", {"Name": "kept", "Port": 1, "Check": TTL})
    # An agent that has not found its server again confirms a registration without asking it.
    until(30, lambda: "kept" in server.api.get(f"catalog/node/{agent.name}")["Services"], "the agent does not synchronize")
    before = state()
    replacements = [{"Name": "kept", "Port": port, "Check": {"CheckID": "new", **TTL}} for port in range(2, 6)]

    def register(body):
        return agent.api.ask("PUT", "agent/service/register?replace-existing-checks", body)[0]

    set_quota("set", "api-quota-bytes", "consul=1")
    try:
        until(30, lambda: server.api.ask("PUT", "kv/probe", "more")[0] != 200, "the quota has no effect")
        assert register({"Name": "refused", "Check": TTL}) == 500
        assert agent.api.ask("PUT", "agent/check/register", {"Name": "refused", "ServiceID": "kept", "TTL": "1h"})[0] == 500
        with concurrent.futures.ThreadPoolExecutor(len(replacements)) as pool:
            assert set(pool.map(register, replacements)) == {500}
        assert state() == before
    finally:
        set_quota("reset", "api-quota-bytes")
    server.wait_for_write()
    # A restart sends whatever the agent has stored to the catalog, and a registration waits for that.
    agent.kill()
    agent.start().ready().wait_for_write()
    agent.api.put("agent/service/register", {"Name": "later"})
    until(30, lambda: "later" in server.api.get(f"catalog/node/{agent.name}")["Services"], "the agent does not synchronize")
    agent.api.put("agent/service/deregister/later")
    assert state() == before
    services = server.api.get(f"catalog/node/{agent.name}")["Services"]
    assert "refused" not in services and services["kept"]["Port"] == 1
    assert [each["CheckID"] for each in server.api.get(f"health/node/{agent.name}") if each["ServiceID"] == "kept"] == ["service:kept"]

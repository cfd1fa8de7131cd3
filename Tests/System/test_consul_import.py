"""A snapshot of HashiCorp's Consul restores, and both servers then give the same responses."""

import base64
import subprocess
import urllib.parse

import pytest
from harness import places
from harness.consul import Agents, Client, Consul
from harness.servers import until

OLD_TOKEN = "0c6f2a0e-5b1d-4c3e-9a77-1f2e3d4c5b6a"
NEW_TOKEN = "7d1e3b1f-6c2e-4d4f-8b88-2a3f4e5d6c7b"
APP_TOKEN = "9e2f4c2a-7d3f-4e5a-9c99-3b4a5f6e7d8c"
KEYS, NODES = 10_000, 500
STATUSES = ["passing", "warning", "critical"]


def fill(api):
    operations = [
        {"KV": {"Verb": "set", "Key": f"app/é/{number}", "Flags": 2**64 - 1 - number,
                "Value": base64.b64encode(bytes([number % 256]) * (number % 40)).decode()}} for number in range(KEYS)]
    for number in range(NODES):
        node = f"n{number}"
        service = {"ID": "web1", "Service": "web", "Port": number, "Tags": [f"v{number % 2}"], "EnableTagOverride": number == 7,
                   "Meta": {"env": "prod"} if number % 5 else None}
        operations += [
            {"Node": {"Verb": "set", "Node": {
                "Node": node, "Datacenter": "dc1", "Address": "127.0.0.2", "Meta": {"rack": str(number % 7)}}}},
            {"Service": {"Verb": "set", "Node": node, "Service": service}},
            {"Check": {"Verb": "set", "Check": {"Node": node, "CheckID": "disk", "Status": "passing"}}},
            {"Check": {"Verb": "set", "Check": {
                "Node": node, "CheckID": "http", "ServiceID": "web1", "Status": STATUSES[number % 3],
                "Definition": {"HTTP": "http://127.0.0.2/", "Interval": "90s"}}}}]
    for start in range(0, len(operations), 64):
        api.put("txn", operations[start:start + 64])
    api.put("acl/policy", {"Name": "app", "Rules": 'key_prefix "app/" { policy = "read" } key "app/é/1" { policy = "deny" }'})
    api.put("acl/role", {"Name": "reader", "Policies": [{"Name": "app"}]})
    api.put("acl/token", {
        "SecretID": APP_TOKEN, "Roles": [{"Name": "reader"}], "ServiceIdentities": [{"ServiceName": "web"}],
        "ExpirationTTL": "2h"})
    api.put("config", {"Kind": "service-defaults", "Name": "web", "Protocol": "http"})
    api.put("config", {"Kind": "proxy-defaults", "Name": "global", "Config": {"local_connect_timeout_ms": 5, "on": True}})
    api.put("config", {"Kind": "service-resolver", "Name": "web", "ConnectTimeout": "15s"})
    assert api.ask("POST", "query", {"Name": "q", "Service": {"Service": "web", "Tags": ["v1"]}, "DNS": {"TTL": "5s"}})[0] == 200
    session = api.put("session/create", {"Node": "n0", "Checks": []})["ID"]
    for verb in ("acquire", "release", "acquire"):
        api.put(f"kv/lock?{verb}={session}&flags=7", "held")
    timed = api.put("session/create", {
        "Name": "timed", "Node": "n3", "TTL": "1h", "Behavior": "delete", "LockDelay": "3s", "NodeChecks": ["disk"],
        "ServiceChecks": [{"ID": "http"}]})["ID"]
    api.put(f"kv/lock/timed?acquire={timed}", "held")
    assert api.ask("POST", "query", {"Name": "owned", "Session": timed, "Service": {"Service": "web"}})[0] == 200


def snapshot(api, verb, path):
    return subprocess.run(
        [places.synod(), "consul", "snapshot", verb, f"-http-addr=127.0.0.1:{api.port}",
         f"-token={api.headers['X-Consul-Token']}", path], stdout=subprocess.PIPE, text=True, timeout=120, check=True).stdout


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    """Clients of Consul and of Synod, and the path of the snapshot."""
    source = Consul(1, primary_datacenter="dc1", acl={
        "enabled": True, "default_policy": "deny", "tokens": {"master": OLD_TOKEN}})
    with source, Agents(1, "--consul-acl=deny", f"--consul-acl-token={NEW_TOKEN}") as target:
        old, new = Client(source.leading_port(), OLD_TOKEN), Client(target.leading_port(), NEW_TOKEN)
        for api in (old, new):
            until(60, lambda api=api: api.ask("GET", "acl/token/self")[0] == 200, "the ACL system does not start")
        fill(old)
        path = tmp_path_factory.mktemp("import") / "consul.snap"
        snapshot(old, "save", path)
        assert "Skipped instances of the consul service: 1\n" in snapshot(new, "restore", path)
        yield old, Client(new.port, OLD_TOKEN), path


def comparable(value):
    """Leaves out indexes, hashes, fractions of seconds, and the empty fields in which Consul's releases differ."""
    if isinstance(value, list):
        return sorted(map(comparable, value), key=repr)
    if not isinstance(value, dict):
        return value
    kept = {name: field[14:19] if name.endswith("Time") else comparable(field) for name, field in sorted(value.items())}
    return {name: field for name, field in kept.items() if field and name not in ("CreateIndex", "ModifyIndex", "LockIndex", "Hash")}


@pytest.mark.parametrize("path", [
    "kv/app/?recurse", "health/service/web", "catalog/service/web", "health/state/warning", "acl/policies", "acl/roles", "query",
    "config/service-defaults", "config/proxy-defaults", "config/service-resolver", "session/list", "kv/lock?recurse"])
def test_responses_are_equal(servers, path):
    old, new, _ = servers
    assert comparable(new.get(path)) == comparable(old.get(path)) != []


@pytest.mark.parametrize("expression", [
    "Checks.Status != passing", "not Checks.Status == critical", "Service.Port == 0", 'Service.Kind == ""',
    "Service.Meta.env != prod", "env not in Service.Meta", "Service.EnableTagOverride == T", "v1 not in Service.Tags",
    "Service.Proxy.Upstreams is empty", r'Node.Node == "n\x31"', r"Node.Node matches `^\pL[[:^alpha:]]\Q1\E$`"])
def test_filters_select_the_same_instances(servers, expression):
    path = "health/service/web?filter=" + urllib.parse.quote(expression)
    old, new = ({instance["Node"]["Node"] for instance in api.get(path)} for api in servers[:2])
    assert new == old != set()


def test_tokens_keep_their_permissions(servers):
    old, new = (Client(api.port, APP_TOKEN) for api in servers[:2])
    assert comparable(new.get("acl/token/self")) == comparable(old.get("acl/token/self"))
    assert [new.ask("GET", f"kv/{key}")[0] for key in ("app/%C3%A9/2", "app/%C3%A9/1", "lock")] == [200, 403, 403]
    assert Client(new.port).ask("PUT", "acl/bootstrap")[0] == 403


def test_fencing_tokens_are_above_any_that_consul_can_have_issued_since(servers):
    old, new = (api.get("kv/lock")[0] for api in servers[:2])
    assert new["LockIndex"] > old["LockIndex"] + 10**9 and new["ModifyIndex"] > old["ModifyIndex"] + 10**9


def test_a_second_restore_keeps_the_locks(servers):
    old, new, path = servers
    assert "locks" not in snapshot(new, "restore", path)
    holder = old.get("kv/lock")[0]["Session"]
    assert new.get("kv/lock")[0]["Session"] == holder == new.put(f"session/renew/{holder}")[0]["ID"]
    # One revision leaves no moment at which the key is back without its holder.
    assert (new.get("kv/lock")[0]["ModifyIndex"] == new.get(f"session/info/{holder}")[0]["CreateIndex"]
            == new.get("catalog/node/n0")["Node"]["CreateIndex"])
    rival = new.put("session/create", {"Node": "n0", "Checks": []})["ID"]
    assert new.put(f"kv/lock?acquire={rival}") is False
    new.put(f"session/destroy/{rival}")

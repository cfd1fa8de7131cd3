"""Options of `synod consul` whose meaning scripts rely on: check-and-set, the choice of token, and ACL updates."""

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness.commands import synod
from harness.consul import Agents, Client
from harness.mixed_site import GOSSIP_KEY, MixedSite
from harness.servers import until

ROOT_TOKEN = "0c6f2a0e-5b1d-4c3e-9a77-1f2e3d4c5b6a"


@pytest.fixture(scope="module")
def api() -> Iterator[Client]:
    with Agents(1, "--consul-acl=deny", f"--consul-acl-token={ROOT_TOKEN}") as cluster:
        client = Client(cluster.of(cluster.members[0]).port, ROOT_TOKEN)
        until(20, lambda: client.ask("GET", "acl/token/self")[0] == 200, "the ACL system does not start")
        for name in ("one", "two"):
            client.put("acl/policy", {"Name": name})
        yield client


def consul(api: Client, *words: str, **variables: str) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "CONSUL_HTTP_ADDR": f"127.0.0.1:{api.port}", "CONSUL_HTTP_TOKEN": ROOT_TOKEN, **variables}
    return synod("consul", *words, env=environment)


def test_cas_with_index_zero_creates_a_key_only_once(api: Client) -> None:
    assert consul(api, "kv", "put", "-cas", "-modify-index=0", "once", "first").returncode == 0
    assert "CAS failed" in consul(api, "kv", "put", "-cas", "-modify-index=0", "once", "second").stderr
    assert "Must specify -modify-index" in consul(api, "kv", "put", "-cas", "once", "third").stderr
    assert "Must specify -modify-index" in consul(api, "kv", "delete", "-cas", "-modify-index=0", "once").stderr
    assert api.get("kv/once?raw") == "first"


def test_token_flags_take_precedence_over_the_environment(api: Client, tmp_path: Path) -> None:
    secrets = {name: api.put("acl/token", {"Description": f"from-{name}"})["SecretID"]
               for name in ("file-flag", "flag", "file-variable")}
    for name, secret in secrets.items():
        (tmp_path / name).write_text(secret + "\n")
    flags = [f"-token-file={tmp_path}/file-flag", f"-token={secrets['flag']}"]
    for skipped, name in enumerate(secrets):
        done = consul(api, "acl", "token", "read", "-self", *flags[skipped:], CONSUL_HTTP_TOKEN_FILE=f"{tmp_path}/file-variable")
        assert f"from-{name}\n" in done.stdout


def update(api: Client, kind: str, identifier: str, *flags: str) -> list[str]:
    """The names of the policies and service identities after the update."""
    done = consul(api, "acl", kind, "update", f"-id={identifier}", *flags)
    assert done.returncode == 0, done.stderr
    found = api.get(f"acl/{kind}/{identifier}")
    return sorted([policy["Name"] for policy in found.get("Policies") or []]
                  + [identity["ServiceName"] for identity in found.get("ServiceIdentities") or []])


ATTACHED = {"Policies": [{"Name": "one"}], "ServiceIdentities": [{"ServiceName": "web"}]}


def test_a_role_update_merges_by_default(api: Client) -> None:
    role = api.put("acl/role", {"Name": "role", **ATTACHED})["ID"]
    assert update(api, "role", role, "-name=renamed") == ["one", "web"]
    assert update(api, "role", role, "-policy-name=two", "-policy-name=one", "-service-identity=web") == ["one", "two", "web"]
    assert update(api, "role", role, "-no-merge", "-policy-name=two") == ["two"]


def test_a_token_update_replaces_only_the_kinds_that_it_names(api: Client) -> None:
    token = api.put("acl/token", ATTACHED)["AccessorID"]
    assert update(api, "token", token, "-description=changed") == ["one", "web"]
    assert update(api, "token", token, "-policy-name=two") == ["two", "web"]
    assert update(api, "token", token, "-policy-name=one", "-merge-policies") == ["one", "two", "web"]
    assert update(api, "token", token, "-no-merge") == []


def test_keyring_refuses_what_disagrees_with_the_files(tmp_path: Path) -> None:
    second, unknown = "A" * 43 + "=", "B" * 42 + "A="
    acl = {"enabled": True, "tokens": {"master": ROOT_TOKEN}}
    with MixedSite(tmp_path, encrypt=GOSSIP_KEY, encrypt_secondary_keys=[second], acl=acl) as site:
        api = site.server().start().ready().api
        until(30, lambda: f"  {second} [1/1]\n" in consul(api, "keyring", "-list").stdout, "no key is listed")
        assert "exactly one" in consul(api, "keyring", "-list", f"-use={second}").stderr
        for flag, remedy in (f"-install={unknown}", "add"), (f"-use={second}", "make"), (f"-remove={second}", "remove"):
            assert f"first {remedy} the key" in consul(api, "keyring", flag).stderr
        for flag in f"-install={second}", f"-use={GOSSIP_KEY}", f"-remove={unknown}":
            assert consul(api, "keyring", flag).returncode == 0
        assert consul(api, "keyring", "-list-primary", "-local-only").stdout.endswith(f"dc1 (LAN):\n  {GOSSIP_KEY} [1/1]\n")

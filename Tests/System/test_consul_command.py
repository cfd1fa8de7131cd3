"""What `synod consul` does as a client beyond single answers: copies a cluster, holds locks, runs programs after changes."""

import json
import os
import subprocess
from typing import Any

import pytest
from harness import places
from harness.commands import synod
from harness.consul import Agents, Client
from harness.servers import until


def consul(client: Client, *words: str, token: str = "", given: str | None = None) -> subprocess.CompletedProcess[str]:
    return synod("consul", *words, input=given,
                 env=dict(os.environ, CONSUL_HTTP_ADDR=f"127.0.0.1:{client.port}", CONSUL_HTTP_TOKEN=token))


def must(client: Client, *words: str, **more: Any) -> str:
    done = consul(client, *words, **more)
    assert done.returncode == 0, f"consul {' '.join(words)}: {done.returncode} {done.stdout}{done.stderr}"
    return done.stdout


def field(name: str, text: str) -> str:
    return next(line.split(":", 1)[1].strip() for line in text.splitlines() if line.startswith(name + ":"))


@pytest.fixture(scope="module")
def client():
    with Agents(1) as cluster:
        yield cluster.ready_client()


def test_a_cluster_is_copied() -> None:
    """Everything is there afterwards, bytes and secrets included, and a second copy changes nothing."""
    with Agents(1, "--consul-acl=deny") as old, Agents(1, "--consul-acl=deny") as new:
        source, target = old.ready_client(), new.ready_client()
        read, write = (field("SecretID", must(client, "acl", "bootstrap")) for client in (source, target))
        keys = [{"key": f"k/{number}", "flags": number, "value": "dmFsdWU="} for number in range(300)]
        keys += [{"key": "ein Schlüssel/%?#&", "flags": 0, "value": "AAEC/w=="}, {"key": "empty", "flags": 1 << 63, "value": ""}]
        must(source, "kv", "import", "-", token=read, given=json.dumps(keys))
        large = os.path.join(old.directory, "large")
        with open(large, "wb") as file:
            file.write(os.urandom(500_000))
        must(source, "kv", "put", "large", f"@{large}", token=read)
        Client(source.port, read).put("catalog/register", {
            "Node": "ext", "Address": "10.1.1.1", "Service": {"ID": "db1", "Service": "db", "Port": 5432, "Tags": ["m"]},
            "Check": {"CheckID": "c", "Name": "c", "Status": "warning", "ServiceID": "db1"}})
        must(source, "acl", "policy", "create", "-name=reader", '-rules=key_prefix "k/" { policy = "read" }', token=read)
        must(source, "acl", "role", "create", "-name=readers", "-policy-name=reader", token=read)
        secret = field("SecretID", must(source, "acl", "token", "create", "-role-name=readers", token=read))
        for _ in range(2):
            must(target, "copy", f"-from=127.0.0.1:{source.port}", f"-from-token={read}", token=write)
            exported = must(target, "kv", "export", token=write)
            assert exported == must(source, "kv", "export", token=read), "other keys than there"
        assert must(target, "kv", "get", "k/7", token=secret) == "value\n", "a token counts no more"
        refused = consul(target, "kv", "put", "k/7", "x", token=secret)
        assert refused.returncode == 1 and "Permission denied" in refused.stderr, f"a token may do more: {refused}"
        found = Client(target.port, write).get("health/service/db")
        assert (
            [(each["Node"]["Node"], each["Service"]["Port"], each["Checks"][0]["Status"]) for each in found]
            == [("ext", 5432, "warning")]
        ), f"other services than there: {found}"
        print(f"{len(keys) + 1} keys")


@pytest.mark.parametrize("count, flags", [(1, []), (3, ["-n=3"])])
def test_no_more_hold_a_lock_at_once_than_may(client: Client, tmp_path, count: int, flags: list[str]) -> None:
    script = "echo in; sleep 0.2; echo out"
    record = os.path.join(tmp_path, f"locks-{count}")
    running = [subprocess.Popen(
        [places.synod(), "consul", "lock", f"-http-addr=127.0.0.1:{client.port}", *flags, f"own/{count}", f"({script}) >> {record}"])
        for _ in range(8)]
    assert all(process.wait(60) == 0 for process in running), "not all have had the lock"
    holders, most = 0, 0
    with open(record, encoding="utf-8") as file:
        for line in file:
            holders += 1 if line == "in\n" else -1
            most = max(most, holders)
    assert holders == 0 and 1 <= most <= count, f"{most} have had the lock at once"
    assert must(client, "kv", "get", "-keys", "own/") == "", "something is left of the lock"
    print(f"{most} at once")


def test_a_child_whose_lock_is_taken_away_is_told_to_end(client: Client) -> None:
    holder = subprocess.Popen(
        [places.synod(), "consul", "lock", f"-http-addr=127.0.0.1:{client.port}", "lost",
         "trap 'echo told; exit 0' TERM; echo held; while true; do sleep 0.1; done"], stdout=subprocess.PIPE, text=True)
    assert holder.stdout
    assert holder.stdout.readline() == "held\n", "it has no lock"
    client.ask("DELETE", "kv/lost/.lock")
    assert holder.stdout.readline() == "told\n", "the child goes on without the lock"
    assert holder.wait(30) == 2, "it does not report the loss"


def test_a_watch_runs_its_program_after_each_change(client: Client, tmp_path) -> None:
    """A program runs for what there is and after each change, also of a key that is not there yet."""
    record = os.path.join(tmp_path, "watched")
    watcher = subprocess.Popen(
        [places.synod(), "consul", "watch", f"-http-addr=127.0.0.1:{client.port}", "-type=key", "-key=seen", f"cat >> {record}"])

    def seen() -> list[str | None]:
        if not os.path.exists(record):
            return []
        with open(record, encoding="utf-8") as file:
            return [row and row["Value"] for row in map(json.loads, file.read().splitlines())]

    until(20, lambda: seen() == [None], "it is not run at first")
    client.put("kv/other", "x")
    for number, value in enumerate(("YQ==", "Yg==")):
        client.put("kv/seen", "ab"[number])
        until(20, lambda: seen()[1:] == ["YQ==", "Yg=="][:number + 1], f"it is not run for {value}")  # noqa: B023
    watcher.terminate()
    assert watcher.wait(20) == 0, "it does not end in order"

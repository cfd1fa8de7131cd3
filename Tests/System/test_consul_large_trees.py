"""A large tree of keys is deleted as a whole, with the same effect on blocking queries and locks as a small one."""

import base64
import http.client
import json
from collections.abc import Iterator

import pytest
from harness.consul import Agents, Client
from harness.servers import until
from harness.web import send

KEYS = 5_000


@pytest.fixture(scope="module")
def cluster() -> Iterator[Agents]:
    with Agents(3) as agents:
        yield agents


def fill(api: Client, prefix: str, count: int = KEYS) -> None:
    value = base64.b64encode(b"v").decode()
    for first in range(0, count, 64):
        api.put("txn", [{"KV": {"Verb": "set", "Key": f"{prefix}{number % 3}/{number}", "Value": value}}
                        for number in range(first, min(first + 64, count))])


def waiting(api: Client) -> int:
    lines = api.get("agent/metrics?format=prometheus").splitlines()
    return next(int(float(line.split()[-1])) for line in lines if line.startswith("consul_rpc_queries_blocking "))


def block(api: Client, path: str, index: int) -> http.client.HTTPConnection:
    return send(api.port, "GET", f"/v1/kv/{path}{'&' if '?' in path else '?'}index={index}")


def test_it_ends_the_blocking_queries_that_it_concerns_and_no_others(cluster: Agents) -> None:
    writer, reader = (cluster.of(member) for member in cluster.members[:2])
    for key in ("app/kept", "other/key"):
        writer.put(f"kv/{key}", "v")
    fill(writer, "app/tree/")
    statuses = {"app/tree/0/0": 404, "app/tree/1/?recurse": 404, "app/tree/?keys": 404, "app/?recurse": 200}
    indexes = {path: reader.ask("GET", f"kv/{path}")[2] for path in [*statuses, "app/kept", "other/?recurse"]}
    links = {path: block(reader, path, index) for path, index in indexes.items()}
    until(20, lambda: waiting(reader) == len(links), "the queries do not wait")
    assert writer.ask("DELETE", "kv/app/tree/?recurse")[:2] == (200, True)
    for path, status in statuses.items():
        # The second query comes too late to wait, and must not get the response that was shared before the deletion.
        for link in (links[path], block(reader, path, indexes[path])):
            response = link.getresponse()
            assert response.status == status and int(response.headers["X-Consul-Index"]) > indexes[path]
            assert status == 404 or [entry["Key"] for entry in json.load(response)] == ["app/kept"]
            link.close()
    assert waiting(reader) == 2
    for link in links.values():
        link.close()


def test_a_lock_in_it_is_released_and_keeps_its_lock_index(cluster: Agents) -> None:
    api = cluster.of(cluster.members[0])
    session = api.put("session/create", {"LockDelay": "1ms"})["ID"]
    fill(api, "locks/")
    assert api.put(f"kv/locks/leader?acquire={session}") is True
    api.ask("DELETE", "kv/locks/?recurse")
    assert api.put(f"kv/locks/leader?acquire={session}") is True
    api.put("kv/locks/0/0", "again")
    assert [entry["LockIndex"] for entry in api.get("kv/locks/?recurse")] == [0, 2]


@pytest.mark.parametrize("count, lists_deletions", [(10, True), (KEYS, True), (25_000, False)])
def test_a_query_for_changes_gets_the_deletions_or_the_whole_tree(cluster: Agents, count: int, lists_deletions: bool) -> None:
    api, prefix = cluster.of(cluster.members[0]), f"changes{count}/"
    api.put(f"kv/{prefix}kept", "v")
    fill(api, f"{prefix}tree/", count)
    index = api.ask("GET", f"kv/{prefix}?recurse")[2]
    api.ask("DELETE", f"kv/{prefix}tree/?recurse")
    entries = api.get(f"kv/{prefix}?recurse&changes&index={index}")
    assert [entry.get("Deleted", False) for entry in entries] == ([True] * count if lists_deletions else [False])


def test_it_is_deleted_while_a_member_is_down() -> None:
    with Agents(3) as agents:
        leader = agents.leader()
        api, stopped = agents.of(leader), next(member for member in agents.members if member is not leader)
        fill(api, "tree/")
        index = api.ask("GET", "kv/tree/?keys")[2]
        stopped.stop()
        until(20, lambda: any(gauge["Name"] == "consul.members.peers" and gauge["Value"] == 1
                              for gauge in api.get("agent/metrics")["Gauges"]), "the member is still connected")
        api.ask("DELETE", "kv/tree/?recurse")
        assert len(api.get(f"kv/tree/?recurse&changes&index={index}")) == KEYS

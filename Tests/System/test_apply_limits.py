"""Checks that commands with large results or extreme values leave every member running, within bounded memory."""

import hashlib
import io
import struct
import tarfile

import pytest
from harness.consul import Agents
from harness.gateway import GatewayError, decode, encode
from harness.servers import until
from harness.web import exchange

VALUE = "v" * 400_000
KEYS = 3
# 127 ranges over these keys return 152 MB, which is above the limit of 64 MiB.
TOO_MANY = 127
MOST_FOLLOWER_GROWTH_KIB = 32 << 10


def etcd_transaction(cluster: Agents, ranges: int, key: str | None) -> dict:
    read = {"request_range": {"key": encode("data/"), "range_end": encode("data0")}}
    write = [{"request_put": {"key": encode(key)}}] if key else []
    return cluster.members[0].gateway.call("/v3/kv/txn", {"success": write + [read] * ranges}, timeout=60)


def consul_transaction(cluster: Agents, ranges: int, key: str | None) -> tuple:
    write = [{"KV": {"Verb": "set", "Key": key}}] if key else []
    reads = [{"KV": {"Verb": "get-tree", "Key": "data/"}}] * ranges
    return cluster.of(cluster.members[0]).ask("PUT", "txn", write + reads, timeout=60)[:2]


def etcd_error(cluster: Agents, key: str | None) -> str:
    with pytest.raises(GatewayError) as refusal:
        etcd_transaction(cluster, TOO_MANY, key)
    assert refusal.value.code == 8, f"expected RESOURCE_EXHAUSTED, got {refusal.value}"
    return str(refusal.value)


@pytest.fixture(scope="module")
def cluster():
    with Agents(3) as cluster:
        first = cluster.members[0]
        for number in range(KEYS):
            first.gateway.put(f"data/{number}", VALUE)
            cluster.of(first).put(f"kv/data/{number}", VALUE)
        until(30, lambda: len(cluster.of(first).get("catalog/nodes")) == 3, "the members are not in the catalog")
        yield cluster


@pytest.fixture(scope="module")
def peaks(cluster):
    """Each member's peak memory before the first oversized request."""
    return {member.name: member.reading("VmHWM") for member in cluster.members}


def test_delete_honors_a_fence(cluster: Agents) -> None:
    first, second = (cluster.of(member) for member in cluster.members[:2])
    sessions = [first.put("session/create", {"LockDelay": "0s", "Checks": []})["ID"] for _ in range(2)]
    assert first.put(f"kv/fenced?acquire={sessions[0]}"), "the lock is not free"
    fence = first.get("kv/fenced")[0]["LockIndex"]
    first.put(f"kv/fenced?release={sessions[0]}")
    assert first.put(f"kv/fenced?acquire={sessions[1]}"), "the lock was not released"
    assert second.ask("DELETE", f"fence/{fence}/fenced")[1] is False, "the former holder deleted the lock"
    assert first.ask("DELETE", f"fence/{fence}/fenced?recurse")[0] == 400, "a tree was deleted with a fence"
    for method in "PUT", "DELETE":
        for target in f"{fence + 2}/fenced", f"{fence}/unlocked", "0/unlocked":
            status, text, _ = second.ask(method, f"fence/{target}")
            assert status == 400 and "never issued" in text, f"{method} {target}: {status} {text}"
    index = first.get("kv/fenced")[0]["ModifyIndex"]
    for cas, wanted in (index - 1, False), (index + 1, False), (index, True):
        deleted = second.ask("DELETE", f"fence/{fence + 1}/fenced?cas={cas}")[1]
        assert deleted is wanted, f"cas={cas} at index {index} returned {deleted}"
    assert first.ask("GET", "kv/fenced")[0] == 404, "the holder's deletion had no effect"
    assert first.ask("DELETE", f"fence/{fence}/fenced")[1] is False, "a deleted key forgot its fence"
    first.put("kv/fenced", "again")
    assert second.ask("DELETE", f"fence/{fence + 1}/fenced")[1] is True, "a valid fence was refused"
    assert first.ask("GET", "kv/fenced")[0] == 404, "the deletion without cas had no effect"


def test_a_service_registered_in_another_letter_case_keeps_its_checks(cluster: Agents) -> None:
    client = cluster.of(cluster.members[0])
    node = {"Node": "host", "Address": "10.0.0.1"}
    check = {"CheckID": "alive", "Name": "alive", "ServiceID": "Web", "Status": "critical"}
    client.put("catalog/register", {**node, "Service": {"ID": "Web", "Service": "web"}, "Check": check})
    client.put("catalog/register", {**node, "Service": {"ID": "web", "Service": "web"}})
    checks = client.get("health/service/web")[0]["Checks"]
    assert [(one["ServiceID"], one["Status"]) for one in checks] == [("web", "critical")], checks
    client.put("catalog/deregister", {"Node": "host", "ServiceID": "web"})
    assert client.get("health/node/host") == [], "the check outlived its service"


@pytest.mark.usefixtures("peaks")
def test_an_oversized_etcd_response_is_refused_before_the_write(cluster: Agents) -> None:
    message = etcd_error(cluster, "written")
    assert "was not applied" in message and "64 MiB" in message, message
    for member in cluster.members:
        assert not member.gateway.range("written").get("kvs"), f"{member.name} has the refused write"
    message = etcd_error(cluster, None)
    assert "read-only transaction" in message and "applied" not in message, message
    responses = etcd_transaction(cluster, 2, "written")["responses"][1:]
    values = [decode(pair["value"]) for response in responses for pair in response["response_range"]["kvs"]]
    assert [len(value) for value in values] == [len(VALUE)] * 2 * KEYS, "a response below the limit is incomplete"


def snapshot_with_lock_index(varint: bytes) -> bytes:
    # The fields of a key are CreateIndex, ModifyIndex, LockIndex, Flags and a marker for the session.
    record = b"\x01\x01" + varint + b"\x00\x00"
    state = b"synod catalog 1\n\x01" + b"".join(struct.pack(">I", len(part)) + part for part in (b"lock", record))
    files = {"state.bin": state, "SHA256SUMS": hashlib.sha256(state).hexdigest().encode() + b"  state.bin\n"}
    output = io.BytesIO()
    with tarfile.open(fileobj=output, mode="w:gz", format=tarfile.USTAR_FORMAT) as archive:
        for name, content in files.items():
            header = tarfile.TarInfo(name)
            header.size = len(content)
            archive.addfile(header, io.BytesIO(content))
    return output.getvalue()


@pytest.mark.usefixtures("peaks")
def test_an_oversized_consul_response_is_refused_before_the_write(cluster: Agents) -> None:
    status, body = consul_transaction(cluster, TOO_MANY, "written")
    assert status == 413 and "was not applied" in body and "64 MiB" in body, f"{status} {str(body)[:200]}"
    for member in cluster.members:
        assert cluster.of(member).ask("GET", "kv/written")[0] == 404, f"{member.name} has the refused write"
    status, body = consul_transaction(cluster, TOO_MANY, None)
    assert status == 413 and "read-only transaction" in body, f"{status} {str(body)[:200]}"
    status, body = consul_transaction(cluster, 1, "written")
    assert status == 200 and len(body["Results"]) == 1 + KEYS, "a response below the limit is incomplete"


def test_followers_build_no_read_results(cluster: Agents, peaks: dict[str, int]) -> None:
    # The response grows past the limit only through the transaction's own write, so the command is applied.
    key = encode("grown")
    operations = [{"request_put": {"key": key, "value": encode(VALUE * 2)}}] + [{"request_range": {"key": key}}] * TOO_MANY
    with pytest.raises(GatewayError, match=r"was applied \(succeeded: true"):
        cluster.members[0].gateway.call("/v3/kv/txn", {"success": operations}, timeout=60)
    for member in cluster.members:
        assert member.gateway.range("grown").get("kvs"), f"{member.name} lacks the transaction's write"
    growth = {member.name: member.reading("VmHWM") - peaks[member.name] for member in cluster.members[1:]}
    assert max(growth.values()) < MOST_FOLLOWER_GROWTH_KIB, f"peak memory grew by {growth} KiB"
    print(f"peak memory grew by at most {max(growth.values())} KiB")


def test_a_snapshot_with_an_extreme_lock_index_is_refused(cluster: Agents) -> None:
    client = cluster.of(cluster.members[0])
    status, message, _ = exchange(client.port, "PUT", "/v1/snapshot", snapshot_with_lock_index(b"\xff" * 9 + b"\x01"))
    assert status == 500 and b"LockIndex" in message, f"{status} {message}"
    client.get("kv/data/0")

"""What etcd 3.6 and 3.7 added to the API. The differential tests cannot cover it, because they run etcd 3.5.1."""

import json

import pytest
from harness import http2
from harness.http2 import field
from harness.secured import Mix, Secured, request
from harness.servers import Cluster

STREAM = "/etcdserverpb.KV/RangeStream"
KEYS = field(1, b"k/") + field(2, b"k0")
PAIR, MORE, COUNT = 2, 3, 4
UNIMPLEMENTED = 12


def fields(message):
    """(number, value) of each field of a protobuf message."""
    found, position = [], 0

    def varint():
        nonlocal position
        value = shift = 0
        while True:
            byte = message[position]
            position, value, shift = position + 1, value | (byte & 127) << shift, shift + 7
            if byte < 128:
                return value

    while position < len(message):
        tag, value = varint(), varint()
        if tag & 7 == 2:
            value, position = message[position : position + value], position + value
        found.append((tag >> 3, value))
    return found


def stream(port, message, metadata=(), after_first=lambda: None):
    """The fields of each range response of a RangeStream call."""
    connection = http2.Connection("127.0.0.1", port)
    call, pieces = connection.begin(STREAM, message, metadata), []
    while (piece := connection.next_message(call)) is not None:
        [(number, response)] = fields(piece)
        assert number == 1
        pieces.append(fields(response))
        if len(pieces) == 1:
            after_first()
    connection.finish(call)
    connection.close()
    return pieces


@pytest.fixture(scope="module")
def member():
    with Cluster("synod", flags=["--quota-backend-bytes=4294967296"]) as cluster:
        for index in range(100):
            cluster.members[0].gateway.put(f"k/{index:03}", bytes([index]) * 60_000)
        yield cluster.members[0]


@pytest.mark.parametrize(
    "options",
    [b"", field(3, 1), field(3, 70), field(4, 50), field(5, 1), field(7, 1), field(8, 1), field(9, 1), field(2, b"k/")],
    ids=["all", "one", "limit", "revision", "ascending", "serializable", "keys", "count", "empty"],
)
def test_the_pieces_of_a_stream_add_up_to_the_range(member, options):
    whole = fields(http2.Connection("127.0.0.1", member.client_port).call("/etcdserverpb.KV/Range", KEYS + options))
    pieces = stream(member.client_port, KEYS + options)
    assert sorted(sum(pieces, []), key=lambda item: item[0]) == whole
    assert all(number == PAIR for piece in pieces[:-1] for number, _ in piece)
    assert all(sum(len(value) for number, value in piece if number == PAIR) < 1 << 20 for piece in pieces)


def test_what_etcd_35_refused_or_left_out():
    with Cluster("synod") as cluster:
        gateway = cluster.members[0].gateway
        assert gateway.call("/v3/maintenance/downgrade", {"action": "CANCEL"})["version"]
        gateway.call("/v3/auth/role/add", {"name": "root"})
        assert gateway.call("/v3/auth/role/get", {"role": "root"})["perm"] == [{"permType": "READWRITE", "range_end": "AA=="}]


@pytest.mark.parametrize(("action", "version"), [("VALIDATE", "3.6"), ("VALIDATE", "3.6.0"), ("ENABLE", "3.6.0")])
def test_a_downgrade_is_neither_validated_nor_enabled(member, action, version):
    status, body, *_ = request(member.client_port, "POST", "/v3/maintenance/downgrade", {"action": action, "version": version})
    assert status == 501 and b"restore a snapshot" in body


def test_a_stream_reads_one_revision(member):
    pieces = stream(member.client_port, KEYS, after_first=lambda: member.gateway.put("k/late", "x"))
    member.gateway.delete("k/late")
    assert len(pieces) > 5 and dict(pieces[-1])[COUNT] == 100 and MORE not in dict(pieces[-1])
    assert sum(number == PAIR for piece in pieces for number, _ in piece) == 100


@pytest.mark.parametrize(
    ("options", "code", "text"),
    [
        (field(5, 2), UNIMPLEMENTED, "custom sort orders"),
        (field(5, 1) + field(6, 3), UNIMPLEMENTED, "custom sort orders"),
        (field(10, 3), UNIMPLEMENTED, "revision filters"),
        (field(4, 1 << 40), 11, "future revision"),
        (field(1, b""), 3, "key is not provided"),
    ],
)
def test_a_stream_refuses_what_etcd_refuses(member, options, code, text):
    with pytest.raises(http2.CallError, match=text) as refusal:
        stream(member.client_port, KEYS + options)
    assert refusal.value.code == code


def test_status_and_hash_have_the_new_fields(member):
    status = member.gateway.status()
    assert status["dbSizeQuota"] == "4294967296" and status["downgradeInfo"] == {}
    assert status["storageVersion"] == status["version"].rpartition(".")[0] + ".0"
    hashed = member.gateway.call("/v3/maintenance/hashkv", {"revision": 5})
    assert hashed["hash_revision"] == "5" and hashed["header"]["revision"] == status["header"]["revision"]


def test_the_new_metrics_are_exported(member):
    assert request(member.client_port, "POST", "/v3/kv/range", {})[0] == 400
    page = request(member.client_port, "GET", "/metrics")[1].decode()
    for sample in (
        'etcd_server_range_duration_seconds_count{success="false"} 1\n',
        "etcd_disk_defrag_inflight 0\n",
        "etcd_network_known_peers{Local=",
        "etcd_disk_wal_write_duration_seconds_count ",
        "etcd_server_apply_duration_seconds_count ",
    ):
        assert sample in page


def test_tokens_and_the_authentication_status():
    with Secured(Mix(etcd="users")) as cluster:
        cluster.enable_etcd_users(lambda path, body: cluster.ask("etcd", "POST", path, body))
        bearer = "Bearer " + cluster.etcd_token
        assert cluster.ask("etcd", "POST", "/v3/kv/range", {"key": "YQ=="}, bearer)[0] == 200
        assert cluster.ask("etcd", "POST", "/v3/kv/range", {"key": "YQ=="}, "Bearer wrong")[0] == 401
        assert json.loads(cluster.ask("etcd", "POST", "/v3/auth/status", {})[1])["enabled"]
        assert cluster.ask("etcd", "POST", "/v3/auth/status", {}, "wrong")[0] == 401
        assert stream(cluster.ports["etcd"], KEYS, [(b"token", bearer.encode())])
        with pytest.raises(http2.CallError, match="user name is empty"):
            stream(cluster.ports["etcd"], KEYS)

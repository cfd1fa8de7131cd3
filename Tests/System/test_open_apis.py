"""Securing one API leaves the open ones their storage quota and the compaction of their own history."""

import pytest
from harness.api_writes import MIXES, QUOTA_BYTES, APIWrites
from harness.certificates import Authority
from harness.gateway import encode
from harness.secured import Mix, Secured

QUOTA_FLAG = f"--quota-backend-bytes={QUOTA_BYTES}"


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(str(tmp_path_factory.mktemp("certificates")), signs=["server", "client"])


@pytest.mark.parametrize("mix", MIXES, ids=lambda mix: mix.secured[0])
def test_an_open_api_can_use_the_storage_quota(mix, authority):
    with Secured(mix, authority, flags=[QUOTA_FLAG]) as cluster:
        member, writes = cluster.members[0], APIWrites(cluster)
        writes.fill(member, QUOTA_BYTES * 0.85)
        assert "NOSPACE" not in str(writes.etcd(member, "/v3/maintenance/alarm", {}))


@pytest.mark.parametrize("mix", MIXES[1:], ids=lambda mix: mix.secured[0])
def test_an_open_etcd_api_compacts_its_history_but_gets_no_backup(mix, authority):
    with Secured(mix, authority) as cluster:
        APIWrites(cluster).compact(cluster.members[0])
        assert b"has been compacted" in cluster.ask("etcd", "POST", "/v3/kv/range", {"key": encode("a"), "revision": 1})[1]
        assert cluster.ask("etcd", "GET", "/synod/backup")[0] == 403


def test_an_open_etcd_api_that_fills_the_store_and_deletes_its_keys_does_not_stop_a_secured_api():
    with Secured(Mix(consul="deny"), flags=[f"--quota-backend-bytes={1 << 20}"]) as cluster:
        member, writes = cluster.members[0], APIWrites(cluster)

        def put(number):
            keys = [encode(f"{number}/{index}/{'k' * 200}") for index in range(128)]
            return cluster.ask("etcd", "POST", "/v3/kv/txn", {"success": [{"request_put": {"key": key}} for key in keys]})

        assert any(b"database space exceeded" in put(number)[1] for number in range(500))
        # The tombstones make the store larger still.
        deleted = writes.etcd(member, "/v3/kv/deleterange", {"key": encode("0"), "range_end": encode("a")})
        for number in range(100):
            writes.consul(member, "PUT", "key", str(number))
        assert "NOSPACE" not in str(writes.etcd(member, "/v3/maintenance/alarm", {}))
        writes.etcd(member, "/v3/kv/compaction", {"revision": deleted["header"]["revision"]})


def test_the_change_history_takes_none_of_the_storage_quota():
    with Secured(Mix(etcd="users"), flags=[QUOTA_FLAG, f"--history-max-bytes={QUOTA_BYTES // 2}"]) as cluster:
        member, writes = cluster.members[0], APIWrites(cluster)
        for _ in range(35):
            writes.put_large(member, "overwritten")
        writes.fill(member, QUOTA_BYTES * 0.7)

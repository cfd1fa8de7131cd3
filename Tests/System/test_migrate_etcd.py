"""`synod migrate` from etcd."""

import json
import signal

import pytest
from harness import migration
from harness.admin import findings
from harness.backups import fill, leases, rows
from harness.certificates import Authority
from harness.gateway import GatewayError, decode, encode
from harness.migration import PATIENCE, EtcdWriters, migrate
from harness.secured import request
from harness.servers import Cluster, metric, until


def revision(member):
    return int(member.gateway.range("x", serializable=True)["header"]["revision"])


def check_handover(writers, target):
    """No write of the source follows one of the target, and the target has each at its revision."""
    old, new = writers.acknowledged["source"], writers.acknowledged["target"]
    assert old and new
    assert max(sent for _, _, sent, _ in old) < min(answered for _, _, _, answered in new)
    assert max(each[1] for each in old) < min(each[1] for each in new)
    stored = {decode(row["key"]).decode(): int(row["mod_revision"]) for row in target.gateway.range("load/", "load0")["kvs"]}
    assert [each for each in old + new if stored.get(each[0]) != each[1]] == []


@pytest.mark.parametrize("kind", ["etcd-3.4", "etcd-3.5"])
def test_a_cluster_moves_under_load_with_its_history_leases_and_id(kind):
    with Cluster(kind, 1) as source, Cluster("synod", 3) as target:
        old, new = source.members[0], target.members[0]
        past = fill(source) - 50
        migration.start(new, "etcd", source.endpoints)
        assert new.gateway.get("/health")[0] == 503 and metric(new, "synod_read_only") == 1
        with pytest.raises(GatewayError, match="read-only"):
            new.gateway.call("/v3/lease/grant", {"TTL": 5})

        with EtcdWriters(source=source, target=target) as writers:
            old.gateway.call("/v3/lease/grant", {"ID": 7, "TTL": 700})
            old.gateway.call("/v3/lease/revoke", {"ID": 4712})
            # One revision with more events than a transaction may have, and more bytes than one command holds.
            for number in range(150):
                old.gateway.put(f"wide/{number:03}/" + "k" * 10_000, "x")
            old.gateway.delete("wide/", "wide0")
            leader = target.leader(PATIENCE)
            leader.kill()
            leader.start()
            target.wait_ready(serializable=True)
            old.gateway.call("/v3/kv/compaction", {"revision": past})
            until(PATIENCE, lambda: metric(new, "etcd_debugging_mvcc_compact_revision") == past, "no compaction follows")
            assert "no differences" in migrate(new, "verify")
            assert "accepts writes" in migrate(new, "cutover", "--yes")
            until(PATIENCE, lambda: writers.acknowledged["target"], "the target accepts no write")

        check_handover(writers, new)
        assert [rows(new, each) for each in (past, revision(old))] == [rows(old, each) for each in (past, revision(old))]
        assert leases(new) == leases(old) and 7 in leases(new)
        assert new.gateway.status()["header"]["cluster_id"] == old.gateway.status()["header"]["cluster_id"]
        assert (old.gateway.get("/health")[0], new.gateway.get("/health")[0]) == (503, 200)
        assert metric(new, "etcd_debugging_mvcc_keys_total") == int(new.gateway.range("\0", "\0", count_only=True)["count"])
        assert "has finished" in migrate(new, "abort", "--yes", code=1)


def test_a_follower_that_the_source_has_compacted_past_recovers_and_can_be_forced():
    with Cluster("etcd-3.5", 1) as source, Cluster("synod", 1) as target:
        old, new = source.members[0], target.members[0]
        old.gateway.put("deleted", "x")
        old.gateway.call("/v3/lease/grant", {"ID": 1, "TTL": 3600})
        old.gateway.put("leased", "x", lease=1)
        migration.start(new, "etcd", source.endpoints)
        new.kill()
        # Older releases of etcd omit this deletion from a watch that begins at the compacted revision.
        changes = [{"request_delete_range": {"key": encode("deleted")}}, {"request_put": {"key": encode("changed")}}]
        last = int(old.gateway.call("/v3/kv/txn", {"success": changes})["header"]["revision"])
        old.gateway.call("/v3/kv/compaction", {"revision": last, "physical": True})
        new.start()
        until(PATIENCE, lambda: revision(new) == last, "the target does not recover")
        assert "no differences in 2 keys" in migrate(new, "verify")

        # A forced cutover cannot ask for the leases, so that of a new key gets a default TTL.
        old.gateway.call("/v3/lease/grant", {"ID": 2, "TTL": 3600})
        last = old.gateway.put("late", "x", lease=2)
        until(PATIENCE, lambda: revision(new) == last, "the target does not follow")
        old.signal(signal.SIGSTOP)
        assert "timed out" in migrate(new, "cutover", "--yes", "--timeout=1", "--accept=source", code=1)
        assert ("warning", "migration") in findings(new)
        assert "may still accept" in migrate(new, "cutover", "--yes", "--force")
        assert leases(new) == {1: ("3600", [encode("leased")]), 2: ("60", [encode("late")])}


def test_a_cutover_is_refused_if_the_sides_differ_and_an_abort_leaves_the_source_writable():
    with Cluster("synod", 1) as target, Cluster("etcd-3.5", 1) as source:
        old, new = source.members[0], target.members[0]

        def rebuild(*keys):
            """The source loses its disk, and gets other data up to the same revision."""
            new.signal(signal.SIGSTOP)
            old.kill()
            old.directory += "-new"
            source.start(old)
            for key in keys:
                old.gateway.put(key, "x")
            new.signal(signal.SIGCONT)

        for key in ("color", "last"):
            old.gateway.put(key, "x")
        migration.start(new, "etcd", source.endpoints)
        rebuild("color", "other")
        until(PATIENCE, lambda: "another change" in (migration.status(new)["problem"] or ""), "the loss is not noticed")
        rebuild("shape", "last")
        text = migrate(new, "cutover", "--yes", code=1)
        assert '"shape": only on the source' in text and '"color": only on the target' in text
        assert "aborted" in migrate(new, "abort", "--yes")
        old.gateway.put("still", "writable")
        with pytest.raises(GatewayError, match="read-only"):
            new.gateway.put("still", "read-only")


def test_wrong_settings_are_reported_and_can_be_corrected():
    with Cluster("synod", 1) as target, Cluster("etcd-3.5", 1) as source:
        new = target.members[0]
        assert "no migration has been started" in migrate(new, "verify", code=1)
        assert "--from must be" in migrate(new, "start", "--from=redis", "--source=a:1", code=1)
        assert "does not apply" in migrate(new, "start", "--from=etcd", "--source=a:1", "--source-token-file=x", code=1)
        assert "this cluster itself" in migrate(new, "start", "--from=etcd", f"--source={new.endpoint}", code=1)
        migrate(new, "start", "--from=etcd", f"--source={source.endpoints}")
        assert "this cluster itself" in migrate(new, "start", "--from=etcd", f"--source={new.endpoint}", code=1)


def test_only_one_of_two_targets_takes_over_and_a_used_cluster_is_refused():
    with Cluster("etcd-3.5", 1) as source, Cluster("synod", 1) as first, Cluster("synod", 1) as second, Cluster("synod", 1) as used:
        used.members[0].gateway.put("own", "data")
        assert "already holds data" in migrate(used.members[0], "start", "--from=etcd", f"--source={source.endpoints}", code=1)
        for target in (first, second):
            migration.start(target.members[0], "etcd", source.endpoints)
        migrate(first.members[0], "cutover", "--yes")
        assert "another cluster has taken over" in migrate(second.members[0], "cutover", "--yes", "--timeout=5", code=1)


def test_users_carry_over_from_a_source_with_tls_and_authentication(tmp_path):
    authority = Authority(str(tmp_path), asks_clients=False, signs=["server", "client"])
    (tmp_path / "password").write_text("secret\n")

    def call(member, path, body, token=""):
        status, text, _ = request(member.client_port, "POST", "/v3/" + path, body, token, member.gateway.context)
        return status, json.loads(text)

    def log_in(member, name, password):
        return call(member, "auth/authenticate", {"name": name, "password": password})[1].get("token")

    with Cluster("etcd-3.5", 1, ["--bcrypt-cost=4"], encryption=authority) as source, Cluster("synod", 1) as target:
        old, new = source.members[0], target.members[0]
        old.gateway.put("key", "value")
        for path, body in [
            ("user/add", {"name": "root", "password": "secret"}),
            ("user/grant", {"user": "root", "role": "root"}),
            ("enable", {}),
        ]:
            old.gateway.call("/v3/auth/" + path, body)
        flags = [f"--source-cacert={authority.path}"]
        assert "user name is empty" in migrate(new, "start", "--from=etcd", f"--source={old.endpoint}", *flags, code=1)
        migration.start(new, "etcd", old.endpoint, *flags, "--source-user=root", f"--source-password-file={tmp_path}/password")
        assert call(new, "kv/range", {"key": encode("key")})[0] != 200
        assert call(old, "auth/user/add", {"name": "late", "password": "word"}, log_in(old, "root", "secret"))[0] == 200
        migrate(new, "cutover", "--yes")
        assert log_in(new, "late", "word") and not log_in(new, "late", "wrong")
        assert call(new, "kv/put", {"key": encode("key")}, log_in(new, "root", "secret"))[0] == 200

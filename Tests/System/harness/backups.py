"""Fills a cluster with etcd data of every kind, restores its backups, and reads the data back."""

import os

from .commands import synod
from .gateway import encode
from .report import expect
from .servers import Cluster

CLEAN = {name: value for name, value in os.environ.items() if not name.startswith(("SYNOD_", "ETCD_"))}
LEASES = {4711: 60, 4712: 3600, 4713: 100_000}


def run(*arguments, **options):
    return synod(*arguments, env=CLEAN, **options)


def restore(path, cluster, *flags):
    """Restores to every member of a cluster that has not been started, with the history of the backup."""
    if not any(flag.startswith(("--bump-revision", "--mark-compacted")) for flag in flags):
        flags = (*flags, "--keep-revisions")
    for member in cluster.members:
        run("restore", path, *member.restore_flags, *flags, code=0)


def restored(path, size, *flags):
    """A new cluster with the backup's data, which starts in its `with` statement."""
    cluster = Cluster("synod", size)
    restore(path, cluster, *flags)
    return cluster


def rows(member, revision):
    """Everything at a revision: key to value, create and mod revision, version and lease."""
    found = member.gateway.range("\0", "\0", timeout=30, revision=revision, serializable=True).get("kvs", [])
    fields = ("value", "create_revision", "mod_revision", "version", "lease")
    return {row["key"]: tuple(row.get(field) for field in fields) for row in found}


def leases(member):
    """Id, granted time and keys of each."""
    listed = member.gateway.call("/v3/lease/leases", {}).get("leases", [])
    found = {}
    for lease in sorted(int(entry["ID"]) for entry in listed):
        answer = member.gateway.call("/v3/lease/timetolive", {"ID": lease, "keys": True})
        found[lease] = (answer["grantedTTL"], sorted(answer.get("keys", [])))
    return found


def fill(cluster, large=900_000):
    """Something of every kind: leases with keys, deletions, a transaction, a large value, a compaction."""
    gateway = cluster.members[0].gateway
    for lease, seconds in LEASES.items():
        gateway.call("/v3/lease/grant", {"ID": lease, "TTL": seconds})
        for number in range(3):
            gateway.put(f"leased/{lease}/{number}", f"of {lease}", lease=lease)
    for number in range(200):
        gateway.put(f"some/{number % 50}", f"value {number}")
    gateway.delete("some/1", "some/2")
    gateway.call("/v3/kv/txn", {"success": [
        {"request_put": {"key": encode("both/a"), "value": encode("1")}},
        {"request_put": {"key": encode("both/b"), "value": encode("1")}},
        {"request_delete_range": {"key": encode("some/30")}}]})
    revision = gateway.put("large", "x" * large)
    gateway.call("/v3/kv/compaction", {"revision": revision - 100, "physical": True})
    return revision


def goes_on(cluster, revision, before):
    """The new cluster goes on with the revision and the versions that follow."""
    key = "some/3"
    expect(cluster.members[0].gateway.put(key, "new") == revision + 1, "the revision does not go on")
    for member in cluster.members:
        found = member.gateway.range(key)["kvs"][0]
        old = before[encode(key)]
        expect(found["create_revision"] == old[1], f"it was created anew: {found}")
        expect(int(found["version"]) == int(old[3]) + 1, f"its version does not go on: {found}")
        for lease in LEASES:
            member.gateway.call("/v3/lease/keepalive", {"ID": lease})

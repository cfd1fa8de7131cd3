"""Snapshots that etcd's tools have taken begin a cluster of Synod: of an etcd as of a Synod.

What the old cluster had is there with its revisions, versions, leases and history, as a snapshot that stock tools restore for an
etcd has it; and what is torn or changed is refused.
"""

import json
import os
import random
import re
import shutil
import tempfile

import pytest
from harness import peers, places
from harness.backups import fill, goes_on, leases, restored, rows, run
from harness.commands import run_program
from harness.etcdctl import Ctl, save
from harness.gateway import GatewayError
from harness.options import seed
from harness.servers import Cluster, Unstarted


@pytest.fixture(scope="module")
def folder():
    peers.ensure()
    with tempfile.TemporaryDirectory(prefix="synod-snapshots-") as folder:
        yield folder


def begins(source, path, size, *flags, revision, since):
    """A new cluster of that size has what `source` had."""
    with restored(path, size, *flags) as new:
        for member in new.members:
            for at in (since, (since + revision) // 2, revision):
                assert rows(member, at) == source["rows"][at], f"what {member.name} has at revision {at} differs"
            assert leases(member) == source["leases"], f"leases: {leases(member)}, not {source['leases']}"
        goes_on(new, revision, source["rows"][revision])
        # What was compacted is gone for good, here as well.
        new.members[0].gateway.call("/v3/kv/compaction", {"revision": revision, "physical": True})
        assert len({json.dumps(m.gateway.call("/v3/maintenance/hashkv", {})["hash"]) for m in new.members}) == 1, "hashes"


def seen(member, revision, since):
    return {"rows": {at: rows(member, at) for at in (since, (since + revision) // 2, revision)}, "leases": leases(member)}


@pytest.mark.parametrize("kind", ["synod", "etcd-3.4", "etcd-3.5"])
def test_a_snapshot_begins_a_cluster(folder, kind):
    path = os.path.join(folder, kind)
    with Cluster(kind) as cluster:
        member = cluster.members[0]
        revision = fill(cluster)
        since = revision - 100
        source = seen(member, revision, since)
        save(cluster, path)
        if kind != "synod":
            # Without its tools: the file of a store that nobody writes.
            member.stop()
            shutil.copy(os.path.join(member.directory, "member", "snap", "db"), path + ".db")
    begins(source, path, 3, revision=revision, since=since)
    if kind != "synod":
        done = run("restore", path + ".db", f"--data-dir={folder}/none")
        assert done.returncode == 1 and "--skip-hash-check" in done.stderr, done.stderr
        begins(source, path + ".db", 1, "--skip-hash-check", revision=revision, since=since)
    print(f"revision {revision}")


def recover(tools, path, cluster):
    """The steps of "Disaster recovery" in etcd's documentation: from one snapshot each of three members is restored, and
    then started, by the programs under the names that stand there."""
    for member in cluster.members:
        run_program(*tools, "snapshot", "restore", path, *member.restore_flags,
                    env={**os.environ, "ETCDCTL_API": "3"}, code=0)
    cluster.start()


def test_disaster_recovery_works_as_etcd_documents_it(folder):
    """A cluster of three is gone but for a snapshot: ours and etcd's own tools bring back the same."""
    path, link = os.path.join(folder, "last"), os.path.join(folder, "etcdutl")
    os.symlink(places.synod(), link)
    with Cluster("synod", 3) as lost:
        revision = fill(lost)
        source = seen(lost.members[0], revision, revision - 100)
        save(lost, path)
    found = {}
    for kind, tools in (("synod", [link]), ("etcd-3.4", [places.etcdctls()["3.4"]])):
        with Unstarted(kind, 3) as cluster:
            recover(tools, path, cluster)
            found[kind] = [seen(member, revision, revision - 100) for member in cluster.members]
            # Synod skips the revisions that the lost cluster can have issued after the snapshot.
            step = cluster.members[1].gateway.put("after", "x") - revision
            assert step > 10**12 if kind == "synod" else step == 1, f"{kind} goes on elsewhere"
    for kind, members in found.items():
        assert members == [source] * 3, f"{kind} does not have what was saved"


def test_a_restore_can_raise_the_revision(folder):
    """Watchers of the old cluster begin anew, and no revision is seen twice."""
    path = os.path.join(folder, "raised")
    with Cluster("etcd-3.5") as cluster:
        revision = fill(cluster)
        save(cluster, path)
    with restored(path, 1, "--bump-revision=1000000", "--mark-compacted") as new:
        gateway = new.members[0].gateway
        assert gateway.put("a", "b") == revision + 1_000_001, "the revision"
        with pytest.raises(GatewayError, match="has been compacted"):
            gateway.range("a", revision=revision)
        assert gateway.range("some/", "some0")["count"] == "38", "keys"


def test_the_status_of_a_snapshot_is_what_etcdctl_prints(folder):
    """What etcd's own tool says of a snapshot."""
    path = os.path.join(folder, "status")
    with Cluster("synod") as cluster:
        fill(cluster)
        program = save(cluster, path)
        ctl = Ctl(program, "3.5", cluster)
        for form in ("simple", "json", "table"):
            done = run("snapshot", "status", path, "-w", form)
            wanted = ctl("snapshot", "status", path, "-w", form)
            assert done.returncode == 0 and done.stdout == wanted, f"{form}: {done}, not {wanted!r}"
    print(done.stdout.splitlines()[3])


def test_a_damaged_snapshot_is_refused(folder):
    path, data = os.path.join(folder, "whole"), os.path.join(folder, "data")
    with Cluster("etcd-3.5") as cluster:
        fill(cluster)
        save(cluster, path)
    whole = open(path, "rb").read()
    chance = random.Random(seed())

    def refused(content, *flags):
        with open(path + ".changed", "wb") as file:
            file.write(content)
        done = run("restore", path + ".changed", f"--data-dir={data}", *flags)
        assert not os.path.exists(data) or done.returncode == 0, f"something stays: {done}"
        assert done.returncode in (0, 1), f"exit code {done.returncode}: {done.stderr}"
        shutil.rmtree(data, ignore_errors=True)
        return done

    for count in (100, 5000, len(whole) // 2, len(whole) - 1):
        assert refused(whole[:count]).returncode == 1, f"{count} bytes are taken"
    for _ in range(20):
        at = chance.randrange(4096, len(whole))
        changed = whole[:at] + bytes([whole[at] ^ 1 << chance.randrange(8)]) + whole[at + 1 :]
        assert refused(changed).returncode == 1, f"a change at {at} is taken"
        # Without the checksum much cannot be seen; whatever stands there, nothing breaks.
        refused(changed[:-32], "--skip-hash-check")

    # A revision that leaves no room for the next.
    place = b"scheduledCompactRev"
    far = re.sub(place + b"." * 8, place + b"\x7f" + b"\xff" * 7, whole[:-32], flags=re.DOTALL)
    assert far != whole[:-32], "there is no compaction in it"
    done = refused(far, "--skip-hash-check", "--bump-revision=1")
    assert done.returncode == 1 and "damaged" in done.stderr, f"{done}"
    done = refused(b"no snapshot", "--skip-hash-check")
    assert "--skip-hash-check applies only to etcd snapshots" in done.stderr, f"{done}"

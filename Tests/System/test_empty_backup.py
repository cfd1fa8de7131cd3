"""`synod backup` of a member that is frozen or never joined fails and keeps the existing file.

`synod snapshot status` verifies that file, and tells a damaged backup from a file that is not a backup.
"""

import gzip
import json
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness.commands import synod
from harness.servers import Cluster, until


@pytest.fixture(scope="module")
def cluster():
    with Cluster("synod", 2) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def revision(cluster):
    return cluster.members[0].gateway.put("key", "value")


@pytest.fixture(scope="module")
def path(cluster, revision):
    """A good backup at that revision."""
    path = Path(cluster.directory, "nightly")
    synod("backup", path, f"--endpoint={cluster.members[0].endpoint}", timeout=120, code=0)
    return path


def test_snapshot_status_verifies_a_backup(path: Path, revision: int) -> None:
    done = synod("snapshot", "status", path, "-w", "json", timeout=120, code=0)
    summary = json.loads(done.stdout)
    assert summary["revision"] == revision and summary["totalSize"] == path.stat().st_size, f"{summary}"


def test_snapshot_status_tells_damaged_files_from_foreign_ones(path: Path) -> None:
    good, bad = path.read_bytes(), path.with_name("bad")

    def changed(position: int) -> bytes:
        return good[:position] + bytes([good[position] ^ 1]) + good[position + 1:]

    foreign, damaged = "is not a Synod backup or an etcd snapshot", "is a damaged Synod backup"
    for content, words in (
            (b"", foreign), (b"short", foreign), (b"some other file\n" * 1000, foreign),
            (gzip.compress(good), "synod consul snapshot inspect"),
            (good[:13], f"{damaged}: it is truncated"), (good[:-1], f"{damaged}: it is truncated"),
            (changed(13), damaged), (changed(len(good) - 1), damaged), (good + b"x", damaged),
            (bytes(16) + bytes.fromhex("edda0ced") + bytes(8192), "is a damaged")):
        bad.write_bytes(content)
        done = synod("snapshot", "status", bad, timeout=120)
        assert done.returncode == 1 and words in done.stderr, f"{content[:20]!r}: {done}"
    done = synod("snapshot", "status", path.with_name("absent"), timeout=120)
    assert done.returncode == 1 and "status: cannot open" in done.stderr, f"{done}"


def test_a_backup_of_a_frozen_member_times_out(cluster: Cluster, path: Path) -> None:
    good, member = path.read_bytes(), cluster.members[0]
    # More commands than the backlog of the member's socket holds: some wait for data, the others to connect.
    count = 12
    with member.suspended():
        until(10, lambda: "stopped" in Path(f"/proc/{member.process.pid}/status").read_text(), "the member still runs")
        start = time.monotonic()
        with ThreadPoolExecutor(count) as pool:
            results = list(pool.map(lambda _: synod("backup", path, f"--data-dir={member.directory}", timeout=120),
                                    range(count)))
        assert time.monotonic() - start > 59, "the command gave up early"
    for done in results:
        assert done.returncode == 1 and "sent nothing for 60 s" in done.stderr and not done.stdout, f"{done}"
    assert path.read_bytes() == good, "the good backup was overwritten"
    assert list(path.parent.glob("nightly*")) == [path], "a temporary file remains"


def test_a_member_that_never_joined_gives_no_backup(cluster: Cluster, path: Path) -> None:
    good, member = path.read_bytes(), cluster.members[0]

    def expect_refusal(source: str) -> None:
        for target in (path, "-"):
            done = synod("backup", target, source, "--stale", timeout=120)
            assert done.returncode == 1 and "has not joined a cluster" in done.stderr and not done.stdout, f"{done}"
        assert path.read_bytes() == good, "the good backup was overwritten"
        assert list(path.parent.glob("nightly*")) == [path], "a temporary file remains"

    cluster.kill()
    shutil.rmtree(member.directory)
    member.start()
    until(30, lambda: member.gateway.get("/livez")[0] == 200, "the member does not accept connections")
    expect_refusal(f"--endpoint={member.endpoint}")
    expect_refusal(f"--data-dir={member.directory}")
    member.kill()
    expect_refusal(f"--data-dir={member.directory}")

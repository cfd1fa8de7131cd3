"""A WAL entry that kills members on every replay is named in the server log, and the state before it can be restored.

The entry is a small transaction that writes a new version of many large values (`ignore_value`), and the members have
too little memory to apply it. The recovery follows docs/operations/disaster.md.
"""

import contextlib
import os
import re
import resource
from collections.abc import Iterator

import pytest
from harness.commands import synod
from harness.gateway import GatewayError, encode
from harness.large_puts import put_large
from harness.servers import Cluster, Member, program, until

FLAGS = ["--listen-zookeeper=", "--listen-consul=", "--listen-consul-dns=", "--listen-chubby="]
KEYS = [f"large/{number}" for number in range(32)]
# Enough to start and to serve, and much less than the transaction needs.
SPARE_BYTES = 24 << 20
NAMED = re.compile(r"replayed the WAL entry at slot (\d+) \(API etcd, (\d+) bytes\)")


def start_with_limit(member: Member, limit: int) -> None:
    """A script applies the limit before the server starts, because the replay begins at once."""
    member.binary = os.path.join(member.cluster.directory, f"{member.name}.sh")
    with open(member.binary, "w") as script:
        script.write(f"#!/bin/sh\nulimit -c 0\nulimit -d {limit >> 10}\n")
        # Swift's backtracer outlives a member that is killed while it crashes, and keeps its ports open.
        script.write("export SWIFT_BACKTRACE=enable=no\n")
        script.write(f'exec "{program("synod")[0]}" "$@"\n')
    os.chmod(member.binary, 0o700)
    member.start()


def restore(cluster: Cluster, path: str) -> None:
    for member in cluster.members:
        synod("restore", path, *member.restore_flags, code=0, timeout=120)


@pytest.fixture(scope="module")
def large_values(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Members start from this backup, so that writing the values leaves no spare memory in their processes."""
    path = str(tmp_path_factory.mktemp("backup") / "large-values")
    with Cluster("synod", 1, FLAGS) as cluster:
        put_large(cluster.members[0], KEYS)
        synod("backup", path, f"--data-dir={cluster.members[0].directory}", code=0, timeout=120)
    yield path
    os.remove(path)


@pytest.mark.parametrize("size", [1, 3])
def test_a_cluster_recovers_the_state_before_the_entry(size: int, large_values: str) -> None:
    cluster = Cluster("synod", size, FLAGS)
    restore(cluster, large_values)
    with cluster:
        members = cluster.members
        revision = members[0].gateway.put("last", "acknowledged")
        cluster.wait_ready()
        limit = (max(member.reading("VmData") for member in members) << 10) + SPARE_BYTES
        for member in members:
            resource.prlimit(member.process.pid, resource.RLIMIT_CORE, (0, 0))
            resource.prlimit(member.process.pid, resource.RLIMIT_DATA, (limit, limit))
        with contextlib.suppress(OSError, GatewayError):
            puts = [{"request_put": {"key": encode(key), "ignore_value": True}} for key in KEYS]
            members[0].gateway.call("/v3/kv/txn", {"success": puts}, timeout=60)
        until(60, lambda: not all(member.running for member in members), "the transaction killed no member")

        def names_entry() -> bool:
            """Restarts members as a supervisor does."""
            for member in members:
                if not member.running:
                    start_with_limit(member, limit)
            return any(NAMED.search(member.log_tail(2000)) for member in members)

        until(60, names_entry, "no server log names the entry")
        for member in members:
            member.kill()
        source, named = next((member, found) for member in members if (found := NAMED.search(member.log_tail(2000))))
        slot = int(named.group(1))
        assert 200 < int(named.group(2)) < 2000, f"the log names another entry than the transaction: {named.group(0)}"

        path = os.path.join(cluster.directory, "backup")
        for wrong, message in [(1, "has already applied"), (slot + 1000, "ends at slot")]:
            done = synod("backup", path, f"--data-dir={source.directory}", f"--before-slot={wrong}", timeout=120)
            assert done.returncode == 1 and message in done.stderr and not os.path.exists(path), f"{done}"
        synod("backup", path, f"--data-dir={source.directory}", f"--before-slot={slot}", code=0, timeout=120)
        for member in members:
            os.rename(member.directory, member.directory + ".crashed")
        restore(cluster, path)
        for member in members:
            start_with_limit(member, limit)
        cluster.wait_ready()
        for member in members:
            assert member.gateway.range("large/", "large0", count_only=True).get("count") == str(len(KEYS)), (
                "keys are missing")
            assert member.gateway.range("last")["kvs"][0]["mod_revision"] == str(revision), "the last write is missing"
        assert members[0].gateway.put("next", "") > revision + 1, "the revision of the lost entry is used again"
        print(named.group(0))

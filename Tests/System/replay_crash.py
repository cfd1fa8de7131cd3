#!/usr/bin/env python3
"""A WAL entry that kills members on every replay is named in the server log, and the state before it can be restored.

    replay_crash.py [--members 1 3]

The entry is a small transaction that writes a new version of many large values (`ignore_value`), and the members have
too little memory to apply it. The recovery follows docs/operations/disaster.md.
"""

import argparse
import contextlib
import os
import re
import resource
import subprocess
import sys
import tempfile

from harness import places
from harness.gateway import GatewayError, encode
from harness.large_puts import put_large
from harness.report import Report, expect
from harness.servers import Cluster, Member, program, until

FLAGS = ["--listen-zookeeper=", "--listen-consul=", "--listen-consul-dns=", "--listen-chubby="]
KEYS = [f"large/{number}" for number in range(32)]
# Enough to start and to serve, and much less than the transaction needs.
SPARE_BYTES = 24 << 20
NAMED = re.compile(r"replayed the WAL entry at slot (\d+) \(API etcd, (\d+) bytes\)")


def synod(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([places.synod(), *words], capture_output=True, text=True, timeout=120)


def start_with_limit(member: Member, limit: int) -> None:
    """A script applies the limit before the server starts, because the replay begins at once."""
    member.binary = os.path.join(member.cluster.directory, f"{member.name}.sh")
    with open(member.binary, "w") as script:
        script.write(f"#!/bin/sh\nulimit -c 0\nulimit -d {limit >> 10}\n")
        script.write(f'exec "{program("synod")[0]}" "$@"\n')
    os.chmod(member.binary, 0o700)
    member.start()


def restore(cluster: Cluster, path: str) -> None:
    for member in cluster.members:
        done = synod(
            "restore", path, f"--name={member.name}", f"--data-dir={member.directory}",
            f"--initial-advertise-peer-urls={member.peer_url}", f"--initial-cluster-token={cluster.directory}",
            "--initial-cluster=" + ",".join(f"{other.name}={other.peer_url}" for other in cluster.members))
        expect(done.returncode == 0, f"{done}")


def write_large_values(path: str) -> None:
    """Members start from this backup, so that writing the values leaves no spare memory in their processes."""
    with Cluster("synod", 1, FLAGS) as cluster:
        put_large(cluster.members[0], KEYS)
        done = synod("backup", path, f"--data-dir={cluster.members[0].directory}")
        expect(done.returncode == 0, f"{done}")


def recovery(size: int, large_values: str) -> str:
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
        expect(200 < int(named.group(2)) < 2000, f"the log names another entry than the transaction: {named.group(0)}")

        path = os.path.join(cluster.directory, "backup")
        for wrong, message in [(1, "has already applied"), (slot + 1000, "ends at slot")]:
            done = synod("backup", path, f"--data-dir={source.directory}", f"--before-slot={wrong}")
            expect(done.returncode == 1 and message in done.stderr and not os.path.exists(path), f"{done}")
        done = synod("backup", path, f"--data-dir={source.directory}", f"--before-slot={slot}")
        expect(done.returncode == 0, f"{done}")
        for member in members:
            os.rename(member.directory, member.directory + ".crashed")
        restore(cluster, path)
        for member in members:
            start_with_limit(member, limit)
        cluster.wait_ready()
        for member in members:
            expect(member.gateway.range("large/", "large0", count_only=True).get("count") == str(len(KEYS)), "keys are missing")
            expect(member.gateway.range("last")["kvs"][0]["mod_revision"] == str(revision), "the last write is missing")
        expect(members[0].gateway.put("next", "") > revision + 1, "the revision of the lost entry is used again")
        return named.group(0)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--members", type=int, nargs="+", default=[1, 3])
    sizes = parser.parse_args().members
    report = Report("replay crash")
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "large-values")
        write_large_values(path)
        for size in sizes:
            report.check(f"a cluster of {size} recovers the state before the entry", recovery, size, path)
    return report.close()


if __name__ == "__main__":
    sys.exit(main())

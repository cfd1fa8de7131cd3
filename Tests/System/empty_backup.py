#!/usr/bin/env python3
"""`synod backup` of a member that never joined fails and keeps the existing file, which `snapshot status` verifies."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

from harness import places
from harness.report import Report, expect
from harness.servers import Cluster, until


def synod(*words: object) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run([places.synod(), *map(str, words)], capture_output=True, timeout=60)


def status(cluster: Cluster, path: Path) -> None:
    revision = cluster.members[0].gateway.put("key", "value")
    expect(synod("backup", path, f"--endpoint={cluster.members[0].endpoint}").returncode == 0, "the backup failed")
    done = synod("snapshot", "status", path, "-w", "json")
    expect(done.returncode == 0, f"{done}")
    summary = json.loads(done.stdout)
    expect(summary["revision"] == revision and summary["totalSize"] == path.stat().st_size, f"{summary}")
    torn = path.with_name("torn")
    torn.write_bytes(path.read_bytes()[:-1])
    expect(synod("snapshot", "status", torn).returncode == 1, "a truncated backup is accepted")


def never_joined(cluster: Cluster, path: Path) -> None:
    good, member = path.read_bytes(), cluster.members[0]

    def expect_refusal(source: str) -> None:
        for target in (path, "-"):
            done = synod("backup", target, source)
            expect(done.returncode == 1 and b"has not joined a cluster" in done.stderr and not done.stdout, f"{done}")
        expect(path.read_bytes() == good, "the good backup was overwritten")
        expect(list(path.parent.glob("nightly*")) == [path], "a temporary file remains")

    for each in cluster.members:
        each.kill()
    shutil.rmtree(member.directory)
    member.start()
    until(30, lambda: member.gateway.get("/livez")[0] == 200, "the member does not accept connections")
    expect_refusal(f"--endpoint={member.endpoint}")
    expect_refusal(f"--data-dir={member.directory}")
    member.kill()
    expect_refusal(f"--data-dir={member.directory}")


def main() -> int:
    report = Report("empty backup")
    with Cluster("synod", 2) as cluster:
        path = Path(cluster.directory, "nightly")
        report.check("snapshot status verifies a backup", status, cluster, path)
        report.check("a member that never joined gives no backup", never_joined, cluster, path)
    return report.close()


if __name__ == "__main__":
    sys.exit(main())

"""A running member finds damage in its WAL, and repairs it at its next start."""

from pathlib import Path

from harness.admin import admin, findings
from harness.servers import Cluster, metric, until


def test_the_scrub_reports_a_damaged_record_and_a_restart_repairs_it():
    with Cluster("synod", 3, ["--apis=etcd", "--scrub-interval=200ms"]) as cluster:
        member = cluster.members[0]
        member.gateway.put("key", "a value to damage")
        # The writer rewrites its last block from memory, so the record must lie in an earlier one.
        member.gateway.put("filler", "x" * 10_000)
        member.gateway.put("last", "the last value")
        (segment,) = Path(member.directory).rglob("0*.wal")
        until(30, lambda: b"the last value" in segment.read_bytes(), "the member does not write its WAL")
        assert metric(member, "synod_wal_damaged") == 0
        with segment.open("r+b") as file:
            file.seek(file.read().index(b"a value to damage"))
            file.write(b"A")
        until(30, lambda: metric(member, "synod_wal_damaged") == 1, "the scrub finds nothing")
        assert ("error", "wal-damage") in findings(member)
        assert admin(member, "status", code=None)["health"] != "healthy"
        assert [metric(other, "synod_wal_damaged") for other in cluster.members[1:]] == [0, 0]

        member.stop()
        member.start()
        until(60, lambda: metric(member, "synod_wal_repairs_total") == 1, "the WAL is not repaired")
        cluster.wait_ready()
        assert member.gateway.range("key")["count"] == "1"

"""A full quota and a full disk: writes get etcd's error, reads and deletes go on, space comes back.

The disk is a small tmpfs, so that part needs root. etcd itself ends when its disk is full, so only the quota
is tested on it.
"""

import errno
import os
import subprocess
import time

import pytest
from harness import options, places
from harness.gateway import GatewayError, successor
from harness.servers import Cluster

FULL = "etcdserver: mvcc: database space exceeded"
VALUE = "v" * 64_000


def fill(gateway, limit):
    """Puts until the server says that it is full. How many were acknowledged."""
    for n in range(limit):
        try:
            gateway.put(f"fill/{n:06}", VALUE, timeout=30)
        except GatewayError as error:
            assert error.message == FULL, f"put {n}: {error}"
            return n
    raise AssertionError(f"{limit} puts of {len(VALUE)} bytes did not fill it")


def wait_for_alarm(gateway):
    """The alarm goes through the log, so it comes a little after the first refusal."""
    deadline = time.monotonic() + 20
    while not gateway.call("/v3/maintenance/status", {}).get("errors"):
        assert time.monotonic() < deadline, "puts are refused, and no alarm is raised"
        time.sleep(0.05)


def without_a_page(gateway, folder):
    """Another program takes the last page of the disk for a while. A defragmentation then gets room from the log
    or is refused, by how much the log can spare, and the server goes on."""
    ballast = os.path.join(folder, "ballast")
    with open(ballast, "wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(4096))
        except OSError as error:
            assert error.errno == errno.ENOSPC, str(error)
    try:
        gateway.call("/v3/maintenance/defragment", {}, timeout=60)
    except GatewayError as error:
        assert "No space left" in error.message or "disk is full" in error.message, str(error)
    assert gateway.range("fill/000000", timeout=30).get("count") == "1", "a read after the defragmentation"
    os.remove(ballast)


def while_full(cluster, count):
    """What still works, and what does not."""
    for member in cluster.members:
        gateway = member.gateway
        wait_for_alarm(gateway)
        assert int(gateway.range("fill/", successor("fill/"), count_only=True)["count"]) == count, "linearizable count"
        answer = gateway.range(f"fill/{count - 1:06}", serializable=True)
        assert answer.get("count") == "1", "serializable read of the last acknowledged put"
        status = gateway.get("/health")
        assert status[0] == 503 or "false" in status[1], f"/health says {status}"
    gateway = cluster.members[0].gateway
    put = {"request_put": {"key": "eA==", "value": "eA=="}}
    for path, body in ("/v3/kv/txn", {"success": [put]}), ("/v3/lease/grant", {"TTL": 60}):
        with pytest.raises(GatewayError, match=f": {FULL}$"):
            gateway.call(path, body)
    alarms = gateway.call("/v3/maintenance/alarm", {"action": "GET"}).get("alarms", [])
    assert alarms and all(alarm["alarm"] == "NOSPACE" for alarm in alarms), f"alarms: {alarms}"


def recover(cluster):
    """Deletes, compacts, defragments and disarms, as an operator does, and puts again."""
    gateway = cluster.members[0].gateway
    answer = gateway.delete("fill/", successor("fill/"), timeout=30)
    assert int(answer["deleted"]) > 0, "a delete while full"
    gateway.call("/v3/kv/compaction", {"revision": int(answer["header"]["revision"]), "physical": True}, timeout=60)
    for member in cluster.members:
        member.gateway.call("/v3/maintenance/defragment", {}, timeout=60)
    deadline = time.monotonic() + 20
    while True:
        # One by one, as etcdctl does it.
        for alarm in gateway.call("/v3/maintenance/alarm", {"action": "GET"}).get("alarms", []):
            gateway.call("/v3/maintenance/alarm", {**alarm, "action": "DEACTIVATE"})
        try:
            for n in range(20):
                gateway.put(f"again/{n}", VALUE, timeout=30)
            return
        except GatewayError as error:
            assert error.message == FULL and time.monotonic() < deadline, f"after making room: {error}"
            time.sleep(0.5)


def test_a_full_quota_refuses_puts_serves_the_rest_and_can_be_emptied():
    with Cluster(options.SERVER, 3, [f"--quota-backend-bytes={16 << 20}"]) as cluster:
        count = fill(cluster.leader().gateway, 2_000)
        while_full(cluster, count)
        recover(cluster)
        print(f"full after {count} puts of {len(VALUE)} bytes")


@pytest.mark.skipif(options.SERVER != "synod", reason="etcd ends when its disk is full")
@pytest.mark.parametrize("is_shared", [False, True], ids=["own-disk", "defragmentation-without-a-free-page"])
def test_a_full_disk_refuses_puts_serves_the_rest_and_can_be_emptied(is_shared):
    if os.geteuid() != 0:
        pytest.skip("mounting a tmpfs needs root")
    folder = places.scratch("disk")
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=320m", "tmpfs", folder], capture_output=True).returncode:
        os.rmdir(folder)
        pytest.skip("a tmpfs cannot be mounted here")
    try:
        # Little is kept behind a checkpoint, so that the log gives space back soon.
        flags = ["--snapshot-count=500", "--snapshot-catchup-entries=100"]
        with Cluster(options.SERVER, 1, flags, directory=folder) as cluster:
            member = cluster.members[0]
            count = fill(member.gateway, 20_000)
            while_full(cluster, count)
            # The server must also start again from a disk that is full.
            cluster.restart(member)
            assert int(member.gateway.range("fill/", successor("fill/"), count_only=True)["count"]) == count, (
                "after a restart")
            if is_shared:
                without_a_page(member.gateway, folder)
            recover(cluster)
            print(f"full after {count} puts of {len(VALUE)} bytes on 320 MiB")
    finally:
        subprocess.run(["umount", "-l", folder], check=False)
        os.rmdir(folder)

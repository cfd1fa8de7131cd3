"""Where the log lies on a file system that a program keeps, what is acknowledged was synced there.

FUSE in direct mode reports success for a write that is to be durable, and asks the program for no sync. bindfs is such a
program; it prints what it is asked. Takes root and bindfs.
"""

import os
import shutil
import subprocess

import pytest
from harness import places
from harness.servers import Cluster, until

PUTS = 20


class Mount:
    """A folder as bindfs shows it, in direct mode."""

    def __init__(self, place: str) -> None:
        self.files, self.path, self.said = (os.path.join(place, name) for name in ("files", "mounted", "said"))

    def __enter__(self) -> "Mount":
        if os.geteuid() or not shutil.which("bindfs") or not os.path.exists("/dev/fuse"):
            pytest.skip("it takes root, bindfs and /dev/fuse")
        os.mkdir(self.files)
        os.mkdir(self.path)
        with open(self.said, "wb") as said:
            self.process = subprocess.Popen(
                ["bindfs", "-d", "-o", "direct_io", self.files, self.path], stdin=subprocess.DEVNULL, stdout=said, stderr=said)
        until(10, lambda: os.path.ismount(self.path), "bindfs mounts nothing")
        return self

    @property
    def syncs(self) -> int:
        with open(self.said, "rb") as said:
            return said.read().count(b"opcode: FSYNC ")

    def __exit__(self, *_: object) -> None:
        subprocess.run(["umount", "--lazy", self.path], check=False)
        self.process.terminate()
        self.process.wait()


def test_a_put_is_acknowledged_only_after_a_fuse_file_system_was_asked_to_sync_it() -> None:
    place = places.scratch("fuse")
    try:
        with Mount(place) as mount, Cluster("synod", 1, [f"--wal-dir={mount.path}/log"]) as cluster:
            gateway = cluster.members[0].gateway
            for number in range(PUTS):
                before = mount.syncs
                gateway.put("key", f"value {number}")
                assert mount.syncs > before, f"put {number} was acknowledged, and nobody was asked to sync it"
            print(f"{PUTS} puts, each synced")
    finally:
        shutil.rmtree(place, ignore_errors=True)

#!/usr/bin/env python3
"""Where the log lies on a file system that a program keeps, what is acknowledged was synced there.

    log_disks.py

FUSE in direct mode reports success for a write that is to be durable, and asks the program for no sync. bindfs is such a
program; it prints what it is asked. Takes root and bindfs.
"""

import os
import shutil
import subprocess
import sys
import time

from harness import places
from harness.report import Report, Skip, expect
from harness.servers import Cluster

PUTS = 20


class Mount:
    """A folder as bindfs shows it, in direct mode."""

    def __init__(self, place: str) -> None:
        self.files, self.path, self.said = (os.path.join(place, name) for name in ("files", "mounted", "said"))

    def __enter__(self) -> "Mount":
        if os.geteuid() or not shutil.which("bindfs") or not os.path.exists("/dev/fuse"):
            raise Skip("it takes root, bindfs and /dev/fuse")
        os.mkdir(self.files)
        os.mkdir(self.path)
        with open(self.said, "wb") as said:
            self.process = subprocess.Popen(
                ["bindfs", "-d", "-o", "direct_io", self.files, self.path], stdin=subprocess.DEVNULL, stdout=said, stderr=said)
        deadline = time.monotonic() + 10
        while not os.path.ismount(self.path):
            expect(self.process.poll() is None and time.monotonic() < deadline, "bindfs mounts nothing")
            time.sleep(0.02)
        return self

    @property
    def syncs(self) -> int:
        with open(self.said, "rb") as said:
            return said.read().count(b"opcode: FSYNC ")

    def __exit__(self, *_: object) -> None:
        subprocess.run(["umount", "--lazy", self.path], check=False)
        self.process.terminate()
        self.process.wait()


def kept_by_a_program() -> str:
    place = places.scratch("fuse")
    try:
        with Mount(place) as mount, Cluster("synod", 1, [f"--wal-dir={mount.path}/log"]) as cluster:
            gateway = cluster.members[0].gateway
            for number in range(PUTS):
                before = mount.syncs
                gateway.put("key", f"value {number}")
                expect(mount.syncs > before, f"put {number} was acknowledged, and nobody was asked to sync it")
            return f"{PUTS} puts, each synced"
    finally:
        shutil.rmtree(place, ignore_errors=True)


def main() -> int:
    report = Report("disks of the log")
    report.check("a put is acknowledged once a file system that a program keeps was asked to sync it", kept_by_a_program)
    return report.close()


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Measures a restore from a week of archive in S3, and the undo of a large deletion in a member with little memory.

The week has the manual's settings: a backup every 6 hours, 28 kept, and two members that archive every second. The last
6 hours hold real commands, one a second, and the restore replays all of them. The earlier files exist only as names, so
the run fails if the restore reads one. One request in 100 fails.
"""

import argparse
import json
import os
import random
import re
import struct
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from harness import places, s3
from harness.admin import admin
from harness.four_apis import client
from harness.secured import Mix, Secured
from harness.servers import until

BACKUP_SECONDS, BACKUPS = 6 * 3600, 28
MEMORY_BYTES = 512 << 20
# A command of the archive: its slot, its link, and its encoding.
Command = tuple[int, bytes, bytes]


def crc_table() -> list[int]:
    table = list(range(256))
    for _ in range(8):
        table = [value >> 1 ^ (0x82F63B78 if value & 1 else 0) for value in table]
    return table


CRC_TABLE = crc_table()


def crc32c(data: bytes) -> bytes:
    value = 0xFFFFFFFF
    for byte in data:
        value = CRC_TABLE[(value ^ byte) & 0xFF] ^ value >> 8
    return struct.pack(">I", value ^ 0xFFFFFFFF)


def varint(data: bytes, position: int) -> tuple[int, int]:
    end = next(index for index in range(position, len(data)) if data[index] < 0x80) + 1
    return sum((byte & 0x7F) << 7 * index for index, byte in enumerate(data[position:end])), end


def commands_of(segment: bytes) -> Iterator[Command]:
    """`ArchiveSegment` describes the format."""
    position = 49
    while position < len(segment) - 4:
        slot, link = varint(segment, position)
        link = varint(segment, varint(segment, link)[1])[1]
        length, start = varint(segment, link + 8)
        yield slot, segment[link:link + 8], segment[position:start + length]
        position = start + length


def record(writes: int, folder: Path) -> tuple[Path, list[Command], int]:
    """Returns a backup, the commands that have followed it, and the last revision."""
    with Secured(Mix(), flags=[f"--backup-to={folder}", "--archive-interval=1s", "--unsafe-no-fsync"]) as server:
        member = server.members[0]
        until(60, lambda: list(folder.glob("*.archive")) and list(folder.glob("*.backup")), "there is no backup")
        revision = max(member.gateway.put(f"/app/{number % 5000}", os.urandom(100).hex()) for number in range(writes))
        member.stop()
    commands = {command[0]: command for file in folder.glob("*.archive") for command in commands_of(file.read_bytes())}
    return min(folder.glob("*.backup")), sorted(commands.values()), revision


def fill(bucket: s3.Bucket, backup: Path, commands: list[Command], merged: int) -> None:
    """Lays the commands out as two members would have archived them, `merged` seconds to a segment."""
    timeline, period = backup.name.split("-")[1], len(commands)
    cluster, nonce = (int(part, 16) for part in timeline.split("."))
    start, names = int(time.time()) - period, []

    def stamp(second: int) -> str:
        return time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(start + second))

    for member in "ab":
        names += [f"{member}-{timeline}-{stamp(-age * period)}-r0.backup" for age in range(1, BACKUPS)]
        names += [f"changes-{member}-{timeline}-{stamp(second)}-s0_0.archive"
                  for second in range((1 - BACKUPS) * period, 0, merged)]
        bucket.objects[f"{member}-{timeline}-{stamp(0)}-{backup.name.split('-')[3]}"] = backup.read_bytes()
    last, link = 0, bytes(8)
    for index in range(0, period, merged):
        part = commands[index:index + merged]
        content = b"SYNODARC\2" + struct.pack(">4Q", cluster, last + 1, part[-1][0], nonce) + link
        content += b"".join(command[2] for command in part)
        content += crc32c(content)
        for member in "ab":
            bucket.objects[f"changes-{member}-{timeline}-{stamp(index + len(part))}-s{last + 1}_{part[-1][0]}.archive"] = content
        last, link = part[-1][:2]
    bucket.index = sorted(names + list(bucket.objects))


def restore_week(fraction: float) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        backup, commands, revision = record(int(BACKUP_SECONDS * fraction), Path(scratch, "recorded"))
        for merged in 64, 1:
            with s3.Bucket(page_size=1000) as bucket:
                fill(bucket, backup, commands, merged)
                draw = random.Random(1)
                bucket.fault = lambda method, path: draw.choice(s3.FAULTS) if draw.random() < 0.01 else None  # noqa: B023
                began = time.monotonic()
                # Linux would report the memory of this process for a child of its own.
                done = subprocess.run(
                    ["time", "--format=%M KiB", places.synod(), "restore", "s3://bucket", "--to=latest",
                     f"--backup-s3-endpoint={bucket.url}", f"--data-dir={scratch}/{merged}"],
                    env=os.environ | s3.ENVIRONMENT, capture_output=True, text=True)
                assert f"revision {revision}," in done.stdout and "no longer exists" not in done.stderr, done
                print(f"{fraction:g} weeks, {merged} s to a segment: {len(bucket.index or [])} files, "
                      f"{time.monotonic() - began:.1f} s, {dict(bucket.counts)}, "
                      f"peak memory {int(done.stderr.split()[-2]) >> 10} MiB", flush=True)


def limited_binary(folder: Path) -> str:
    """Runs the server with a cgroup's limit in view, in a mount namespace. The caller compares its memory with that."""
    script = folder / "limited"
    script.write_text(f"""#!/bin/sh
exec unshare --mount sh -ec 'mount -t tmpfs none /sys/fs/cgroup; mkdir /sys/fs/cgroup/memory
    echo {MEMORY_BYTES} | tee /sys/fs/cgroup/memory.max > /sys/fs/cgroup/memory/memory.limit_in_bytes
    exec "$@"' sh {places.synod()} "$@"
""")
    script.chmod(0o755)
    return str(script)


def undo_deletion(api: str, megabytes: int) -> None:
    flags = ["--quota-backend-bytes=8000000000", "--history-max-bytes=3000000000"]
    server = Secured(Mix(), flags=flags)
    with tempfile.TemporaryDirectory() as scratch:
        member = server.members[0]
        member.binary = limited_binary(Path(scratch))
        with server:
            user, value, count = client(api, member), os.urandom(125_000).hex(), megabytes * 4
            for number in range(count):
                user.create("big", {f"k{number}": value})
            before = admin(member, "status")["revision"]
            user.delete_tree("big")
            waits: list[float] = []
            peak, is_done = 0, threading.Event()

            def serve_other_client() -> None:
                nonlocal peak
                while not is_done.wait(0.02):
                    began = time.monotonic()
                    member.gateway.put("other", "value", timeout=30)
                    waits.append(time.monotonic() - began)
                    found = re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{member.process.pid}/status").read_text())
                    peak = max(peak, int(found[1]) >> 10 if found else 0)

            other, began = threading.Thread(target=serve_other_client), time.monotonic()
            other.start()
            try:
                result = json.loads(subprocess.check_output(
                    [places.synod(), "admin", "undo", f"--api={api}", f"--prefix={user.root}big", f"--to={before}", "--yes",
                     "--json", f"--data-dir={member.directory}"]))
                assert other.is_alive(), "the other client has got an error"
            finally:
                is_done.set()
                other.join()
            assert result["apis"][0]["create"] >= count and result["apis"][0]["skip"] == 0, result
            assert peak << 20 < MEMORY_BYTES, f"the member has used {peak} MiB"
            waits.sort()
            print(f"{api}: undid the deletion of {megabytes} MB in {time.monotonic() - began:.1f} s with at most {peak} MiB of "
                  f"private memory; {len(waits)} other writes, median {waits[len(waits) // 2] * 1000:.0f} ms, "
                  f"slowest {waits[-1] * 1000:.0f} ms", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--weeks", type=float, nargs="*", default=[0.1, 1])
    parser.add_argument("--apis", nargs="*", default=["etcd", "zookeeper", "consul"])
    parser.add_argument("--megabytes", type=int, default=1000)
    options = parser.parse_args()
    for fraction in options.weeks:
        restore_week(fraction)
    for api in options.apis:
        undo_deletion(api, options.megabytes)


if __name__ == "__main__":
    main()

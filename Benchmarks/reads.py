"""How long one client's puts wait while another client reads ranges without end.

The reader is h2load with two ranges in flight and windows that hold whole answers; the writer sends 200 puts a
second, one in flight, on a connection of its own, and every wait is counted. Ranges are over 60,000 keys of 100
bytes (7 MB), over 60 values of 1 MB (60 MB), and over the 60,000 keys with the count or the keys alone.
"""

import os
import re
import signal
import subprocess
import tempfile
import time
from typing import NamedTuple

from h2load import field
from harness.gateway import encode
from harness.report import expect
from harness.servers import until
from waits import compare

KEY_VALUE, BLOB_VALUE, RATE = "x" * 100, "y" * 1_000_000, 200


class Size(NamedTuple):
    keys: int
    blobs: int
    puts: int
    # Seconds for which the reader runs before the first put.
    head_start: float


FULL, SMOKE = Size(60_000, 60, 4 * RATE, 0.5), Size(120, 1, 10, 0)


def over(prefix):
    return field(1, prefix + b"/") + field(2, prefix + b"0")


def loads(size):
    return {
        "alone": None,
        f"{size.keys:,} keys": over(b"many"),
        f"{size.blobs} MB": over(b"large"),
        "count": over(b"many") + bytes([9 << 3, 1]),
        "keys only": over(b"many") + bytes([8 << 3, 1]),
    }


def fill(cluster, size):
    gateway = cluster.leader().gateway
    for start in range(0, size.keys, 120):
        gateway.call("/v3/kv/txn", {"success": [
            {"request_put": {"key": encode(f"many/{n:07}"), "value": encode(KEY_VALUE)}}
            for n in range(start, start + 120)]})
    for n in range(size.blobs):
        gateway.put(f"large/{n:03}", BLOB_VALUE, timeout=30)


def write(folder, name, body):
    path = os.path.join(folder, name)
    with open(path, "wb") as file:
        file.write(b"\0" + len(body).to_bytes(4, "big") + body)
    return path


def h2load(path, port, method, log, *more):
    return ["h2load", "-t", "1", "-d", path, "-H", "content-type: application/grpc", "-H", "te: trailers",
            f"--log-file={log}", *more, f"http://127.0.0.1:{port}/etcdserverpb.KV/{method}"]


def waits(cluster, folder, body, size):
    """The milliseconds of every put, and how many ranges were answered a second meanwhile."""
    port = cluster.leader().client_port
    put = write(folder, "put", field(1, b"bench/probe") + field(2, b"v" * 256))
    reader = None
    with tempfile.NamedTemporaryFile(dir=folder) as reads, tempfile.NamedTemporaryFile(dir=folder) as puts:
        begun = time.monotonic()
        if body is not None:
            reader = subprocess.Popen(
                h2load(write(folder, "range", body), port, "Range", reads.name, "-n", "1000000", "-c", "1", "-m", "2"),
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            time.sleep(size.head_start)
            until(60, lambda: os.path.getsize(reads.name), "no range was answered")
        out = subprocess.run(
            h2load(put, port, "Put", puts.name, "-n", str(size.puts), "-c", "1", "-m", "1", f"--rps={RATE}"),
            capture_output=True, text=True, timeout=300).stdout
        elapsed = time.monotonic() - begun
        if reader:
            reader.send_signal(signal.SIGKILL)
            reader.wait()
        expect(re.search(rf" {size.puts} succeeded", out), f"h2load: {out}")
        times = sorted(int(line.split()[2]) / 1000 for line in open(puts.name))
        answered = [line.split()[1] for line in open(reads.name) if line.count("\t") == 2]
        expect(body is None or answered and all(status == "200" for status in answered), "the ranges failed")
    return times, len(answered) / elapsed if reader else None


def measure(clusters, options):
    """{load: {server: figures}}, the servers alternating."""
    size = SMOKE if options.smoke else FULL
    for cluster in clusters.values():
        fill(cluster, size)
    with tempfile.TemporaryDirectory(prefix="synod-bench-reads-") as folder:
        return compare(
            "puts beside", clusters, loads(size), options.rounds, lambda cluster, body: waits(cluster, folder, body, size))

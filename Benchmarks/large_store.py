"""What each operation costs at a hundredth, a tenth and the whole of a large store, to find what grows faster than the data.

The store holds --store-gb of values: by default 20 GB in a single member, or 5 GB in each of several, times --scale. Each
size gets a fresh cluster and these steps, with the elapsed time and the CPU time of all members:

    fill            all keys in order, with 256 puts in flight
    put             100,000 puts to random keys, with 256 in flight; the same number at every size
    restart         from the start after kill -9 to the first linearizable read, with the files in the page cache
    count, page     a count of all keys, and 500 keys from the middle, each 20 times
    streamed list   all keys by RangeStream, if the server has it
    backup          a snapshot through etcd's API, which is discarded
    overwrite       a tenth of the keys, while one follower is stopped if there are three members or more
    catch-up        that follower starts again
    join            that follower is replaced by an empty member
    compaction      a physical compaction of all history
    defrag          of the leader
    scrub           Synod only: the CPU time per GB of a scrub at its highest speed, observed for up to 20 s

The disk needs room for about 2.5 times the values of all members.
"""

import argparse
import contextlib
import os
import re
import shutil
import tempfile
import time
from collections.abc import Callable, Iterator

from binaries import label
from catching_up import has_reached
from figures import processes, revision
from h2load import Load, field
from harness.gateway import successor
from harness.report import expect
from harness.servers import Cluster, Member, until
from load import generate

OPERATIONS = ["large-store"]
FRACTIONS = (0.01, 0.1, 1.0)
PREFIX, PUTS, IN_FLIGHT, PAGE, READS = "bench/large/", 100_000, 256, 500, 20
TIMEOUT_SECONDS, SCRUB_SECONDS = 3_600, 20

Steps = dict[str, dict[str, float]]


def add_arguments(parser: argparse.ArgumentParser, number: Callable[..., float]) -> None:
    group = parser.add_argument_group("large-store")
    group.add_argument("--store-gb", type=lambda text: number(text, float, 0.001, 1_000), metavar="GB",
                       help="values in each member at full size (20 for one member and 5 for more, times --scale)")
    group.add_argument("--store-value-bytes", type=lambda text: number(text, int, 100, 100_000), default=4_096,
                       metavar="BYTES", help="size of each value (4096)")


class LargeStore:
    """Runs the steps on one cluster, and collects their figures in `steps`."""

    def __init__(self, cluster: Cluster, keys: int, value_bytes: int) -> None:
        self.cluster, self.keys, self.value_bytes = cluster, keys, value_bytes
        self.steps: Steps = {}

    def cpu_by_process(self) -> dict[int, float]:
        running = [member for member in self.cluster.members if member.running]
        return {member.process.pid: member.cpu_seconds() for member in running if member.process}

    @contextlib.contextmanager
    def step(self, name: str, puts: int = 0) -> Iterator[None]:
        start, before = time.monotonic(), self.cpu_by_process()
        yield
        seconds = time.monotonic() - start
        cpu = sum(total - before.get(pid, 0) for pid, total in self.cpu_by_process().items())
        self.steps[name] = {"seconds": seconds, "CPU seconds": cpu, **({"CPU µs per put": cpu / puts * 1e6} if puts else {})}

    def put(self, name: str, count: int, **order: int) -> None:
        port, count = self.cluster.leader().client_port, max(IN_FLIGHT, count)
        with self.step(name, puts=count):
            generate(port, count, 16, 16, key=PREFIX, keys=self.keys, value_bytes=self.value_bytes, patience=600, **order)

    def restart(self) -> None:
        member, before = self.cluster.leader(), revision(self.cluster)
        member.kill()
        with self.step("restart"):
            member.start()
            self.cluster.wait_ready(TIMEOUT_SECONDS, [member])
        # A single etcd 3.5.1 responds to a put before it is on disk.
        expect(revision(self.cluster) == before or self.cluster.kind.startswith("etcd"), "the restart lost puts")

    def read(self) -> None:
        gateway, end, middle = self.cluster.leader().gateway, successor(PREFIX), self.keys // 2
        with self.step("count"):
            for _ in range(READS):
                count = int(gateway.range(PREFIX, end, TIMEOUT_SECONDS, count_only=True)["count"])
                expect(count == self.keys, f"the store has {count} of {self.keys} keys")
        with self.step("page"):
            for _ in range(READS):
                page = gateway.range(f"{PREFIX}{middle:08}", end, TIMEOUT_SECONDS, limit=PAGE)["kvs"]
                expect(len(page) == min(PAGE, self.keys - middle), f"a page has {len(page)} keys")

    def download(self, name: str, method: str, request: bytes) -> int:
        """Measures a streaming call, and returns the bytes of its responses."""
        port = self.cluster.leader().client_port
        with tempfile.TemporaryDirectory(prefix="synod-bench-") as folder:
            with open(os.path.join(folder, "request"), "wb") as file:
                file.write(b"\0" + len(request).to_bytes(4) + request)
            with self.step(name):
                _, received, _ = Load(folder, "request", f"/etcdserverpb.{method}", port, 1, 1, 1).finish(TIMEOUT_SECONDS)
        return int(received)

    def stream(self) -> None:
        least = self.keys * self.value_bytes
        listed = self.download("streamed list", "KV/RangeStream", field(1, PREFIX.encode()) + field(2, successor(PREFIX)))
        if listed == 0 and self.cluster.kind.startswith("etcd"):
            del self.steps["streamed list"]
        else:
            expect(listed >= least, f"the streamed list has {listed:,} bytes, and the values have {least:,}")
        saved = self.download("backup", "Maintenance/Snapshot", b"")
        expect(saved >= least, f"the backup has {saved:,} bytes, and the values have {least:,}")

    def catch_up(self, name: str, member: Member) -> None:
        wanted = revision(self.cluster)
        with self.step(name):
            member.start()
            until(TIMEOUT_SECONDS, lambda: has_reached(member, wanted), f"{member.name} has not caught up")
        self.cluster.wait_ready(TIMEOUT_SECONDS)

    def overwrite(self) -> None:
        if len(self.cluster.members) < 3:
            self.put("overwrite", self.keys // 10, seed=2)
            return
        leader = self.cluster.leader()
        follower = next(member for member in self.cluster.members if member is not leader)
        follower.stop(TIMEOUT_SECONDS)
        self.put("overwrite", self.keys // 10, seed=2)
        self.catch_up("catch-up", follower)
        self.catch_up("join", self.replace(follower))

    def replace(self, old: Member) -> Member:
        """Removes a follower, and adds a member that has not started yet."""
        gateway, new = self.cluster.leader().gateway, Member(self.cluster, len(self.cluster.members))
        new.flags = ["--initial-cluster-state=existing"]
        removal = {"ID": old.gateway.status()["header"]["member_id"]}
        until(60, lambda: gateway.call("/v3/cluster/member/remove", removal), "the follower cannot be removed")
        old.kill()
        self.cluster.members.remove(old)
        shutil.rmtree(old.directory)
        until(60, lambda: gateway.call("/v3/cluster/member/add", {"peerURLs": [new.peer_url]}), "no member can be added")
        self.cluster.members.append(new)
        return new

    def reclaim(self) -> None:
        gateway, latest = self.cluster.leader().gateway, revision(self.cluster)
        with self.step("compaction"):
            gateway.call("/v3/kv/compaction", {"revision": latest, "physical": True}, TIMEOUT_SECONDS)
        with self.step("defrag"):
            gateway.call("/v3/maintenance/defragment", {}, TIMEOUT_SECONDS)

    def scrub(self) -> None:
        member = self.cluster.members[-1]
        member.stop(TIMEOUT_SECONDS)
        member.flags.append("--scrub-interval=1s")
        member.start()
        self.cluster.wait_ready(TIMEOUT_SECONDS)
        # After a start, the member reads its whole store once to measure the usage of each API.
        until(TIMEOUT_SECONDS, lambda: "\nsynod_storage_usage_bytes" in member.gateway.get("/metrics")[1],
              "the member has not measured its storage usage")

        def counter(name: str) -> float:
            found = re.search(rf"^synod_store_{name}_total (\S+)", member.gateway.get("/metrics")[1], re.MULTILINE)
            return float(found[1]) if found else 0

        def is_done() -> bool:
            has_ended = counter("scrubs") > scrubs or time.monotonic() > start + SCRUB_SECONDS
            return has_ended and counter("scrubbed_bytes") > scrubbed

        start, cpu, scrubs, scrubbed = time.monotonic(), member.cpu_seconds(), counter("scrubs"), counter("scrubbed_bytes")
        until(10 * SCRUB_SECONDS, is_done, "the scrub has read nothing")
        gigabytes = (counter("scrubbed_bytes") - scrubbed) / 1e9
        self.steps["scrub"] = {"CPU seconds per GB": (member.cpu_seconds() - cpu) / gigabytes}


def measure_one(kind: str, size: int, keys: int, options: argparse.Namespace) -> Steps:
    puts, value_bytes = IN_FLIGHT if options.smoke else round(PUTS * min(1, options.scale)), options.store_value_bytes
    with Cluster(kind, size, [f"--quota-backend-bytes={(2 << 30) + 4 * (keys + puts) * value_bytes}"]) as cluster:
        store = LargeStore(cluster, keys, value_bytes)
        store.put("fill", keys, in_order=True)
        store.put("put", puts, seed=1)
        store.restart()
        store.read()
        store.stream()
        store.overwrite()
        store.reclaim()
        if not kind.startswith("etcd"):
            store.scrub()
    print(f"{label(kind)}, {keys:,} keys, {keys * value_bytes / 1e9:.3f} GB of values")
    for name, figures in store.steps.items():
        print(f"{name:<15}" + ", ".join(f"{value:.3f} {unit}" for unit, value in figures.items()))
    print(flush=True)
    return store.steps


def print_growth(kind: str, sizes: dict[int, Steps]) -> None:
    *_, smaller, larger = sizes
    print(f"{label(kind)}: growth from {smaller:,} to {larger:,} keys, which is {larger / smaller:.1f} times the data")
    for name, figures in sizes[larger].items():
        ratios = (f"{value / max(sizes[smaller][name][unit], 1e-9):.1f} times the {unit}" for unit, value in figures.items())
        print(f"{name:<15}{', '.join(ratios)}")
    print(flush=True)


def measure(kinds: list[str], size: int, options: argparse.Namespace) -> dict[str, dict[int, Steps]]:
    """{server: {keys: {step: figures}}}"""
    gigabytes = options.store_gb or (20 if size == 1 else 5) * options.scale
    counts = sorted({max(IN_FLIGHT, round(gigabytes * 1e9 * part / options.store_value_bytes)) for part in FRACTIONS})
    if options.smoke:
        counts = [IN_FLIGHT]
    print(f"{processes(size)}, large stores with values of {options.store_value_bytes:,} bytes", flush=True)
    figures = {}
    for kind in kinds:
        figures[kind] = {keys: measure_one(kind, size, keys, options) for keys in counts}
        if len(counts) > 1:
            print_growth(kind, figures[kind])
    return figures

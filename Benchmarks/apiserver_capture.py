#!/usr/bin/env python3
"""Checks the Kubernetes workload against the requests of a real kube-apiserver.

Both talk to a fresh Synod through a recording proxy. The API server comes from conda-forge, and receives lease renewals, the
life of some pods, events and lists (`apiserver.py`). The check fails if one of them sends a kind of request that the other
does not, apart from the known differences, or if the median sizes of their values differ by more than 15%.
"""

import argparse
import contextlib
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "Tests" / "System"))

from apiserver import APIServer  # noqa: E402
from grpc_recorder import Recorder  # noqa: E402
from harness import programs  # noqa: E402
from harness.report import Skip  # noqa: E402
from harness.servers import Cluster, until  # noqa: E402
from kubernetes_workload import generator_command  # noqa: E402
from request_shapes import Shape, value_sizes  # noqa: E402

# Requests without a key have the empty resource.
RESOURCES = {"", "compact_rev_key", "events", "leases", "pods"}
SIZE_TOLERANCE = 0.15
# This is long enough for every kind of list, for a second page of events, and for one compaction.
WORKLOAD = {"nodes": 100, "pods": 12, "lease-rate": 100, "pod-rate": 30, "event-rate": 500, "duration-ms": 4_200,
            "list-ms": 700, "compaction-ms": 4_000, "consistent-read-ms": 500}
KNOWN_DIFFERENCES = {
    Shape("", "Status()"): "once, at the start",
    Shape("compact_rev_key", "Range(key)"): "once, at the start",
    Shape("compact_rev_key", "Watch(Create(key start_revision))"): "one event for each compaction",
    Shape("events", "Watch(Create(key range_end start_revision progress_notify prev_kv))"): "only for a client's watch",
    Shape("leases", "RangeStream(key range_end)"): "not used by Kubernetes 1.34",
    Shape("pods", "RangeStream(key range_end)"): "not used by Kubernetes 1.34",
}

Sizes = dict[Shape, list[int]]


def capture(client: Callable[[Recorder], None]) -> Sizes:
    with Cluster("synod") as cluster, contextlib.closing(Recorder(cluster.members[0].client_port)) as recorder:
        client(recorder)
        return {shape: sizes for shape, sizes in value_sizes(recorder.requests()).items() if shape.resource in RESOURCES}


def run_apiserver(recorder: Recorder) -> None:
    def has_sent_periodic_requests() -> bool:
        sent = " ".join(shape.fields for shape in value_sizes(recorder.requests()))
        return "Compact(" in sent and "count_only" in sent

    paths = programs.ensure({"kubernetes-server": "kube-apiserver"})
    with (tempfile.TemporaryDirectory(prefix="synod-apiserver-") as folder,
          contextlib.closing(programs.Launcher(folder, paths)) as launcher):
        server = APIServer(launcher, recorder.port)
        print(f"kube-apiserver {server.call('GET', '/version')['gitVersion']}")
        server.renew_leases()
        server.run_pods()
        server.record_events()
        server.list_in_pages()
        until(60, has_sent_periodic_requests, "kube-apiserver has not compacted the store or counted its events")


def run_workload(recorder: Recorder) -> None:
    subprocess.run(generator_command([recorder.port], WORKLOAD), check=True, stdout=subprocess.DEVNULL, timeout=120)


def difference(shape: Shape, real: Sizes, replayed: Sizes) -> str | None:
    if shape not in real or shape not in replayed:
        return None if shape in KNOWN_DIFFERENCES else "only one of them sends it"
    expected, found = statistics.median(real[shape]), statistics.median(replayed[shape])
    # The value of compact_rev_key is a revision in decimal digits.
    is_similar = shape.resource == "compact_rev_key" or abs(found - expected) <= SIZE_TOLERANCE * expected
    return None if is_similar else "the sizes differ"


def main() -> int:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    try:
        real, replayed = capture(run_apiserver), capture(run_workload)
    except Skip as reason:
        print(f"notice: {reason}")
        return 0
    print(f"{'':<16}{'kube-apiserver':>16}{'workload':>16}")
    print(f"{'resource':<16}" + f"{'count':>8}{'bytes':>8}" * 2 + "  request")
    problems = 0
    for shape in sorted({*real, *replayed}):
        cells = (f"{len(sizes[shape]):>8}{statistics.median(sizes[shape]):>8.0f}" if shape in sizes else " " * 16
                 for sizes in (real, replayed))
        problem = difference(shape, real, replayed)
        note = f"MISMATCH: {problem}" if problem else KNOWN_DIFFERENCES.get(shape)
        print(f"{shape.resource:<16}{''.join(cells)}  {shape.fields}{f'  [{note}]' if note else ''}")
        problems += problem is not None
    print(f"{problems} mismatches")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())

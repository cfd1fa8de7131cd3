"""Does ahead of time what the scripts would otherwise do on their first run, while scripts/test compiles Synod.

    prepare.py downloads | builds

Nothing depends on it: each script still installs and builds what it needs, and reports any failure itself.
"""

import contextlib
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path[:1] = [str(ROOT / "Tests/System")]


def downloads() -> None:
    from harness import client_suites, ensembles, group_casts, peers, programs
    from harness.report import Skip

    subprocess.run([ROOT / "scripts/pytest", "--version"])
    peers.ensure()
    peers.ensure(["grpcio==1.86.1", "grpcio-tools==1.86.0"], group_casts.PYTHON)
    peers.ensure(["grpcio", "grpcio-tools"], client_suites.venv("differential"))
    for packages in client_suites.ZOOKEEPER_PACKAGES, ensembles.KAZOO_WITH_SASL:
        peers.ensure(packages, client_suites.venv("zookeeper"))
    client_suites.prepare("etcd3gw")
    with contextlib.suppress(Skip):
        programs.ensure({"consul": "consul"})


def builds() -> None:
    from harness.swift_flags import FAST_BUILD

    # The scripts build their packages in this folder, where they share their dependencies.
    scratch = ".build-examples"
    if (ROOT / scratch).exists():
        return
    # At the lowest priority, these builds get the CPU time that Synod's own builds leave unused.
    os.nice(19)
    os.environ.update(LD_PRELOAD="libjemalloc.so.2", MALLOC_CONF="thp:always,metadata_thp:always")
    for package in "Examples/ReplicatedMap", "Tests/System/torture/programs/LockContenders":
        # With the cache, SwiftPM could take the build plan of one package for that of the next.
        subprocess.run(
            ["swift", "build", "--package-path", package, "--scratch-path", scratch, "--disable-build-manifest-caching",
             *FAST_BUILD], cwd=ROOT)


if __name__ == "__main__":
    {"downloads": downloads, "builds": builds}[sys.argv[1]]()

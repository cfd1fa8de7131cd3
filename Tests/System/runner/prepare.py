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
sys.path[:1] = [str(ROOT / "Tests/System"), str(ROOT / "Tests/Conformance")]


def downloads() -> None:
    import client_suites
    import differential
    import zookeeper_security
    import zookeeper_suites
    from harness import group_casts, peers, programs
    from harness.report import Skip

    subprocess.run([ROOT / "scripts/pytest", "--version"])
    peers.ensure()
    peers.ensure(["grpcio==1.86.1", "grpcio-tools==1.86.0"], group_casts.PYTHON)
    peers.ensure(["grpcio", "grpcio-tools"], differential.VENV)
    for packages in zookeeper_suites.PACKAGES, zookeeper_security.PACKAGES:
        peers.ensure(packages, str(Path(client_suites.python("zookeeper")).parents[1]))
    client_suites.prepare("etcd3gw")
    with contextlib.suppress(Skip):
        programs.ensure({"consul": "consul"})


def builds() -> None:
    from harness.swift_flags import FAST_BUILD

    # Scratch folder, packages and options, as the scripts use them. The examples in one folder share their dependencies.
    plan = [
        (".build-examples", ["Tests/Compatibility", "Benchmarks/Groups", "Benchmarks/Clients", "Benchmarks/Transport",
                             "Tests/System/torture/programs/LockContenders"], FAST_BUILD),
        ("Benchmarks/Load/.build", ["Benchmarks/Load"], ["-c", "release"]),
    ]
    # At the lowest priority, these builds get the CPU time that Synod's own builds leave unused.
    os.nice(19)
    os.environ.update(LD_PRELOAD="libjemalloc.so.2", MALLOC_CONF="thp:always,metadata_thp:always")
    for scratch, packages, options in plan:
        if (ROOT / scratch).exists():
            continue
        for package in packages:
            # With the cache, SwiftPM could take the build plan of one package for that of the next.
            subprocess.run(
                ["swift", "build", "--package-path", package, "--scratch-path", scratch, "--disable-build-manifest-caching",
                 *options], cwd=ROOT)


if __name__ == "__main__":
    {"downloads": downloads, "builds": builds}[sys.argv[1]]()

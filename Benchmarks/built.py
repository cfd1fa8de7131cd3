"""Where the Swift programs of the benchmarks are."""

import os

FOLDER = os.path.dirname(os.path.abspath(__file__))


def program(package: str, name: str) -> str:
    """The release build in the package's own folder, or the one in the folder that SYNOD_BENCH_PROGRAMS names."""
    return os.path.join(os.environ.get("SYNOD_BENCH_PROGRAMS") or os.path.join(FOLDER, package, ".build", "release"), name)

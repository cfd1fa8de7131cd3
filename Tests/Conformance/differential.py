#!/usr/bin/env python3
"""Runs etcd_differential.py and etcd_access.py between PyPI's etcd 3.5.1 and a server, in an environment of the tree's own.

    differential.py [--server synod]

SYNOD_TEST_ETCD names the binary of an etcd 3.7 to compare with instead.
"""

import argparse
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "Tests", "System"))

from harness import peers  # noqa: E402
from harness.report import Report, Skip, expect  # noqa: E402
from harness.servers import KINDS, Cluster  # noqa: E402

VENV = os.path.join(ROOT, ".build-python", "venv-differential")


def compare(server, script, what, least):
    if not peers.ensure() or not peers.ensure(["grpcio", "grpcio-tools"], VENV):
        raise Skip("PyPI cannot be reached")
    # The CORS headers are compared too, and only etcd allows all origins by default.
    with Cluster("etcd-3.5") as reference, Cluster(server, flags=["--cors=*"]) as subject:
        done = subprocess.run(
            [os.path.join(VENV, "bin", "python3"), os.path.join(HERE, script),
             reference.members[0].endpoint, subject.members[0].endpoint],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600)
    print(done.stdout, end="")
    expect(done.returncode == 0, f"exit code {done.returncode}: {done.stderr[-2000:]}")
    count = int(re.search(rf"(\d+) {what}", done.stdout).group(1))
    expect(count >= least, f"only {count} {what}")
    return f"{count} {what}"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", choices=KINDS, default="synod")
    options = parser.parse_args()
    report = Report("differential")
    report.check("answers differ from etcd's in nothing but ids, times and addresses",
                 compare, options.server, "etcd_differential.py", "requests", 800)
    report.check("users are let in where etcd lets them in, but for what later versions have closed",
                 compare, options.server, "etcd_access.py", "cells", 1600)
    return report.close()


if __name__ == "__main__":
    sys.exit(main())

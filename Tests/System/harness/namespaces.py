"""Runs a test in Linux namespaces of its own, so that it can change routes, mounts and firewall rules."""

import functools
import os
import re
import subprocess
import sys
import tempfile

import pytest

from . import places

# Names the test for which the namespaces were created.
INSIDE = "SYNOD_TEST_ISOLATED"


def isolated(*unshare: str):
    """Decorates a test so that a second pytest runs it behind this `unshare` command, with the loopback interface up.

    The command must create a network namespace. The test skips if it fails. Both processes create the test's fixtures, so
    only the body of the test may change the namespaces.
    """
    prefix = ["env", *unshare, "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]

    def decorate(test):
        @functools.wraps(test)
        def run(**arguments):
            name = os.environ["PYTEST_CURRENT_TEST"].removesuffix(" (call)")
            if os.environ.get(INSIDE) == name:
                test(**arguments)
            elif subprocess.run([*prefix, "true"], capture_output=True).returncode != 0:
                pytest.skip(f"this user cannot run `{' '.join(unshare)}`")
            else:
                _run_again(name, prefix)

        return run

    return decorate


def _run_again(name: str, prefix: list[str]) -> None:
    with tempfile.TemporaryDirectory(prefix="synod-") as folder:
        done = subprocess.run(
            [*prefix, sys.executable, "-m", "pytest", "--config-file=Tests/System/pytest.ini", "--rootdir=.",
             f"--basetemp={folder}", "--no-totals", "-q", "-s", name],
            cwd=places.ROOT, env={**os.environ, INSIDE: name}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, errors="replace")
    print(done.stdout)
    if done.returncode != 0:
        pytest.fail(f"the test failed in its namespaces with exit code {done.returncode}; see its output", pytrace=False)
    if skipped := re.search(r"^SKIPPED \[1\] \S+ (.*)", done.stdout, re.MULTILINE):
        pytest.skip(skipped[1])

"""The own tests of etcd's clients in Python on two servers, case by case.

Each suite comes from PyPI into an environment of the tree's own and runs against three processes of each
server. A case must end on the server as it ends on the reference; `differences.txt` lists those that may
differ, each with its reason, and a line there that is no longer needed is a failure too. The suites want the
default port and look for processes by name, so both run in namespaces of their own (util-linux `unshare`).

Only the suite of etcd3gw runs, unless SYNOD_LONG_TESTS=1.
"""

import concurrent.futures
import subprocess

import pytest
from harness import places
from harness.client_suites import SUITES, allowed, outcomes, prepare
from harness.options import IS_LONG, SERVER

REFERENCE = "etcd-3.4"


@pytest.mark.parametrize("suite", SUITES if IS_LONG else ["etcd3gw"])
def test_each_case_ends_as_it_does_on_etcd(suite, subtests):
    probe = ["unshare", "--net", "--pid", "--fork", "--mount-proc", "ip", "link", "set", "lo", "up"]
    if subprocess.run(probe, capture_output=True).returncode != 0:
        pytest.skip("namespaces cannot be made here (unshare needs root)")
    if not places.etcd_34() or not places.etcdctls():
        pytest.skip("etcd or etcdctl is not on this machine")
    if not prepare(suite):
        pytest.skip("PyPI cannot be reached")
    # The suites mostly sleep, so both servers take their turn at once.
    with concurrent.futures.ThreadPoolExecutor() as both:
        ours, theirs = both.map(lambda kind: outcomes(suite, kind), (SERVER, REFERENCE))
    for kind, results in (SERVER, ours), (REFERENCE, theirs):
        print(f"{suite}: {list(results.values()).count('passed')} of {len(results)} pass on {kind}")
    assert "passed" in theirs.values(), f"none passes on {REFERENCE}; see .build-python/logs"
    reasons = allowed(suite)
    for case in sorted(set(ours) | set(theirs)):
        here, there = ours.get(case, "missing"), theirs.get(case, "missing")
        with subtests.test(case):
            if case in reasons:
                assert here != there, f"{case} no longer differs: remove it from differences.txt"
            else:
                assert here == there, f"{here} on {SERVER}, {there} on {REFERENCE}; see .build-python/logs"

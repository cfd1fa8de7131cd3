"""etcd's own end-to-end tests of 3.4, as Debian ships their source, with a Synod in etcd's place.

They start servers and etcdctl themselves, and read what these print. Each case runs alone in namespaces of its own
(util-linux `unshare`), so that what a failed one leaves behind ends with it. All must pass, or stand in `differences.txt` with
a reason; a line there that is no longer needed is a failure too. They want Debian's `golang-go`, `gcc` and
`golang-etcd-server-dev`.
"""

import concurrent.futures
import os
import shutil
import subprocess

import pytest
from harness import places
from harness.client_suites import allowed
from harness.commands import run_program

pytestmark = pytest.mark.long

CASES = "TestCtlV3|TestV3Curl|TestEtcdMultiPeer|TestMetrics"
SOURCES = "/usr/share/gocode/src/go.etcd.io/etcd"
BUILD = os.path.join(places.ROOT, ".build-go")
# The tests look for their certificates from where they lie among etcd's sources.
WORKING = os.path.join(BUILD, "tests", "e2e")
PROGRAM, TOOLS = os.path.join(BUILD, "e2e.test"), os.path.join(BUILD, "bin")


def link(target, path):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if os.path.lexists(path):
        os.remove(path)
    os.symlink(target, path)


def prepare():
    for needed, found in (("golang-go", shutil.which("go")), ("golang-etcd-server-dev", os.path.isdir(SOURCES)),
                          ("etcd-client", shutil.which("etcdctl")), ("util-linux", shutil.which("unshare"))):
        if not found:
            pytest.skip(f"{needed} is not on this machine")
    os.makedirs(WORKING, exist_ok=True)
    link(os.path.join(SOURCES, "integration", "fixtures"), os.path.join(BUILD, "integration", "fixtures"))
    link(os.path.abspath(places.synod()), os.path.join(TOOLS, "etcd"))
    link(shutil.which("etcdctl"), os.path.join(TOOLS, "etcdctl"))
    if not os.path.exists(PROGRAM):
        environment = {**os.environ, "GOPATH": "/usr/share/gocode", "GO111MODULE": "off", "GOFLAGS": "",
                       "GOCACHE": os.path.join(BUILD, "cache")}
        run_program("go", "test", "-c", "-o", PROGRAM, "go.etcd.io/etcd/tests/e2e", env=environment, cwd=BUILD, timeout=900,
                    code=0)


def run(case, reasons):
    arguments = [PROGRAM, f"-test.run=^{case}$", "-test.v", "-test.timeout=120s", f"-bin-dir={TOOLS}"]
    done = run_program("unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c",
                       'ip link set lo up && "$@"', "sh", *arguments, cwd=WORKING, timeout=180, text=False)
    output = done.stdout.decode(errors="replace")
    passes = f"--- PASS: {case}" in output or f"--- SKIP: {case}" in output
    if case in reasons:
        assert not passes, f"{case} no longer differs: remove it from differences.txt"
    else:
        assert passes, output[-1500:]


def test_each_case_passes_or_is_a_listed_difference(subtests):
    prepare()
    listed = subprocess.run([PROGRAM, f"-test.list={CASES}"], cwd=WORKING, capture_output=True, text=True).stdout
    reasons = allowed("end-to-end")
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        runs = {case: pool.submit(run, case, reasons) for case in listed.splitlines() if case.startswith("Test")}
    assert runs, "the program lists no case"
    for case, done in runs.items():
        with subtests.test(case):
            done.result()

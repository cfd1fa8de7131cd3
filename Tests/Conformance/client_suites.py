#!/usr/bin/env python3
"""The own tests of etcd's clients in Python on two servers, case by case.

    client_suites.py [--server synod] [--reference etcd-3.4] [--suite etcd3|etcd3gw|aetcd|tooz|tooz-grpc]

Each suite comes from PyPI into an environment of the tree's own and runs against three processes of each
server. A case must end on the server as it ends on the reference; `differences.txt` lists those that may
differ, each with its reason, and a line there that is no longer needed is a failure too. The suites want the
default port and look for processes by name, so both run in namespaces of their own (util-linux `unshare`).
"""

import argparse
import concurrent.futures
import json
import os
import re
import subprocess
import sys
import tempfile
import typing

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "Tests", "System"))

from harness import peers, places  # noqa: E402
from harness.report import Report, expect  # noqa: E402
from harness.servers import KINDS, Cluster  # noqa: E402

ENVIRONMENT = os.path.join(ROOT, ".build-python")
NAMES, PORTS = ["pifpaf0", "pifpaf1", "pifpaf2"], [2379, 2381, 2383]
URL = f"http://localhost:{PORTS[0]}"


class Suite(typing.NamedTuple):
    packages: list
    # The tests that its package has installed; those of the others are only in its source distribution.
    installed: str = None
    options: list = []
    environment: dict = {}


SUITES = {
    # The versions of its time with which python-etcd3's tests pass on etcd: a later tenacity calls the lock's
    # wait function in another way, a later hypothesis refuses the tests' fixtures, a later protobuf their messages.
    # One of the tests names the package's messages as if the package itself were on the path.
    "etcd3": Suite(
        ["etcd3==0.12.0", "tenacity==6.2.0", "hypothesis==5.30.0", "pytest==6.2.5", "protobuf==3.20.3", "grpcio",
         "six", "mock", "setuptools<81", "wheel"],
        environment={"PYTHON_ETCD_HTTP_URL": URL, "TEST_ETCD_VERSION": "v3.4.23",
                     "PYTHONPATH": os.path.join(ENVIRONMENT, "etcd3-0.12.0", "etcd3")}),
    "etcd3gw": Suite(
        ["etcd3gw==2.7.0", "pytest==6.2.5", "oslotest"], installed="etcd3gw.tests",
        environment={"TOOZ_TEST_HTTP_URL": URL, "TOOZ_TEST_ETCD_PORT": str(PORTS[0])}),
    "aetcd": Suite(
        ["aetcd==1.0.0", "pytest==9.0.3", "pytest-asyncio==1.3.0", "pytest-cov==7.1.0", "pytest-mock==3.15.1"],
        options=["--no-cov", "--with-cluster"], environment={"TEST_ETCD_HTTP_URL": URL}),
    "tooz": Suite(
        ["tooz[etcd3gw,ipc,memcached,redis]==9.2.0", "testtools", "fixtures", "pytest"], installed="tooz.tests.test_coordination",
        environment={"TOOZ_TEST_URL": f"etcd3+{URL}"}),
    # The last one whose driver speaks gRPC.
    "tooz-grpc": Suite(
        ["tooz[etcd3,ipc]==4.2.0", "oslo.utils<7", "tenacity==6.2.0", "protobuf==3.20.3", "testtools<2.6", "fixtures", "pytest==6.2.5",
         "setuptools<81"], installed="tooz.tests.test_coordination",
        environment={"TOOZ_TEST_URL": URL.replace("http", "etcd3")}),
}


def python(suite):
    return os.path.join(ENVIRONMENT, f"venv-{suite}", "bin", "python3")


def source(suite):
    """Where the source distribution of the suite's package is, or is to be."""
    return os.path.join(ENVIRONMENT, SUITES[suite].packages[0].replace("==", "-"))


def prepare(suite):
    """Installs the suite; False when PyPI cannot be reached."""
    packages = SUITES[suite].packages
    if not peers.ensure(packages, os.path.dirname(os.path.dirname(python(suite)))):
        return False
    if not SUITES[suite].installed and not os.path.isdir(source(suite)):
        download = places.online(python(suite), "-m", "pip", "download", "--quiet", "--no-deps", "--no-binary", ":all:")
        done = subprocess.run([*download, "-d", ENVIRONMENT, packages[0]], capture_output=True, timeout=240)
        archive = f"{source(suite)}.tar.gz"
        if done.returncode != 0 or not os.path.exists(archive):
            print(f"notice: no source of {packages[0]} from PyPI: {done.stderr.decode()[-300:]}")
            return False
        subprocess.run(["tar", "xzf", archive, "-C", ENVIRONMENT], check=True)
    return True


def inside(name, kind, result):
    """Runs the suite on a new cluster and writes {case: outcome}. Called within the namespaces."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    suite = SUITES[name]
    with Cluster(kind, 3, names=NAMES, client_ports=PORTS) as cluster, tempfile.TemporaryDirectory() as folder:
        # The suites' own checks of quorum freeze the second and third process: the first must not lead alone.
        report = os.path.join(folder, "report.xml")
        tests, working = (["--pyargs", suite.installed], folder) if suite.installed else (["tests"], source(name))
        subprocess.run(
            [python(name), "-m", "pytest", "-q", "-p", "no:cacheprovider", f"--junitxml={report}", *suite.options, *tests],
            cwd=working, timeout=900,
            env={**os.environ, "ETCDCTL_API": "3", "PYTHONDONTWRITEBYTECODE": "1", **suite.environment})
        outcomes = read(report)
        for member in cluster.members:
            if not member.running:
                outcomes[f"{member.name} still runs"] = "failed"
    with open(result, "w") as file:
        json.dump(outcomes, file)


def read(report):
    """{case: passed|failed|skipped} from a JUnit file; an error in a fixture counts as failed."""
    import xml.etree.ElementTree as tree

    outcomes = {}
    for case in tree.parse(report).iter("testcase"):
        name = f"{case.get('classname').split('.')[-1]}.{case.get('name')}"
        kinds = {child.tag for child in case}
        outcome = "failed" if kinds & {"failure", "error"} else "skipped" if "skipped" in kinds else "passed"
        if outcomes.get(name) != "failed":
            outcomes[name] = outcome
    return outcomes


def outcomes(suite, kind):
    with tempfile.NamedTemporaryFile(suffix=".json") as result, tempfile.NamedTemporaryFile("w+") as log:
        done = subprocess.run(
            ["unshare", "--net", "--pid", "--fork", "--mount-proc", sys.executable, os.path.abspath(__file__),
             "--inside", suite, kind, result.name],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        log.seek(0)
        text = log.read()
        try:
            expect(done.returncode == 0, f"{suite} did not run on {kind}: {text[-3000:]}")
            return json.load(result)
        finally:
            folder = os.path.join(ENVIRONMENT, "logs")
            os.makedirs(folder, exist_ok=True)
            with open(os.path.join(folder, f"{suite}-{kind}.log"), "w") as file:
                file.write(text)


def allowed(suite):
    """{case: reason} from differences.txt."""
    reasons = {}
    with open(os.path.join(HERE, "differences.txt")) as file:
        for line in file:
            match = re.match(r"(\S+)\s+(\S+)\s+(.+)", line.strip())
            if match and not line.startswith("#") and match.group(1) == suite:
                reasons[match.group(2)] = match.group(3)
    return reasons


def compare(report, suite, server, reference):
    # The suites mostly sleep, so both servers take their turn at once, as all suites do.
    with concurrent.futures.ThreadPoolExecutor() as both:
        ours, theirs = both.map(lambda kind: outcomes(suite, kind), (server, reference))
    reasons = allowed(suite)
    totals = {name: list(results.values()).count("passed") for name, results in ((server, ours), (reference, theirs))}
    print(f"{suite}: {totals[server]} of {len(ours)} pass on {server}, {totals[reference]} of {len(theirs)} on {reference}")
    report.check(f"{suite} runs", lambda: expect(totals[reference], f"none passes on {reference}; see .build-python/logs"))
    for case in sorted(set(ours) | set(theirs)):
        here, there = ours.get(case, "missing"), theirs.get(case, "missing")

        def judge(case=case, here=here, there=there):
            if case in reasons:
                expect(here != there, f"{case} no longer differs: remove it from differences.txt")
                return f"{here}, on {reference} {there}: {reasons[case]}"
            expect(here == there, f"{here} on {server}, {there} on {reference}; see .build-python/logs")
            return None

        report.check(f"{suite} {case}", judge)


def main():
    if sys.argv[1:2] == ["--inside"]:
        return inside(*sys.argv[2:5])
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", choices=KINDS, default="synod")
    parser.add_argument("--reference", choices=KINDS, default="etcd-3.4")
    parser.add_argument("--suite", choices=list(SUITES), action="append")
    options = parser.parse_args()
    report = Report("client suites")
    can_unshare = subprocess.run(
        ["unshare", "--net", "--pid", "--fork", "--mount-proc", "ip", "link", "set", "lo", "up"],
        capture_output=True).returncode == 0
    ready = []
    for suite in options.suite or SUITES:
        if not can_unshare:
            report.skip(suite, "namespaces cannot be made here (unshare needs root)")
        elif not places.etcd_34() or not places.etcdctls():
            report.skip(suite, "etcd or etcdctl is not on this machine")
        elif not prepare(suite):
            report.skip(suite, "PyPI cannot be reached")
        else:
            ready.append(suite)

    def run(suite):
        try:
            compare(report, suite, options.server, options.reference)
        except Exception as error:
            report.check(suite, lambda: (_ for _ in ()).throw(error))

    with concurrent.futures.ThreadPoolExecutor() as together:
        list(together.map(run, ready))
    return report.close()


if __name__ == "__main__":
    sys.exit(main())

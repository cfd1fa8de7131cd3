"""Installs the test suites of third-party clients, runs those of etcd's clients, and reads their results."""

import json
import os
import re
import subprocess
import sys
import tempfile
import typing

from . import peers, places
from .servers import Cluster

ENVIRONMENT = os.path.join(places.ROOT, ".build-python")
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
ZOOKEEPER_PACKAGES = [
    "kazoo==2.11.0", "aiozk==0.32.0", "pytest==9.2.0", "pytest-timeout==2.4.0", "pytest-asyncio==1.5.0", "objgraph",
]


def venv(suite):
    return os.path.join(ENVIRONMENT, f"venv-{suite}")


def python(suite):
    return os.path.join(venv(suite), "bin", "python3")


def source(suite):
    """Where the source distribution of the suite's package is, or is to be."""
    return os.path.join(ENVIRONMENT, SUITES[suite].packages[0].replace("==", "-"))


def prepare(suite):
    """Installs the suite; False when PyPI cannot be reached."""
    packages = SUITES[suite].packages
    if not peers.ensure(packages, venv(suite)):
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
            ["unshare", "--net", "--pid", "--fork", "--mount-proc",
             sys.executable, "-m", __name__, suite, kind, result.name],
            cwd=os.path.join(places.ROOT, "Tests", "System"), stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        log.seek(0)
        text = log.read()
        try:
            assert done.returncode == 0, f"{suite} did not run on {kind}: {text[-3000:]}"
            return json.load(result)
        finally:
            folder = os.path.join(ENVIRONMENT, "logs")
            os.makedirs(folder, exist_ok=True)
            with open(os.path.join(folder, f"{suite}-{kind}.log"), "w") as file:
                file.write(text)


def allowed(suite):
    """{case: reason} from differences.txt."""
    reasons = {}
    with open(os.path.join(places.ROOT, "Tests", "Conformance", "differences.txt")) as file:
        for line in file:
            match = re.match(r"(\S+)\s+(\S+)\s+(.+)", line.strip())
            if match and not line.startswith("#") and match.group(1) == suite:
                reasons[match.group(2)] = match.group(3)
    return reasons


if __name__ == "__main__":
    inside(*sys.argv[1:])

"""Patroni's own scenarios with its state in etcd's third API: on Synod none may fail that passes on etcd 3.4.

They start an `etcd` and several PostgreSQL, kill and freeze them, and wait for what Patroni makes of it; a whole run takes a
quarter of an hour. Their source is cloned from GitHub; they want Debian's `postgresql`. Both servers
take their turn at once, in namespaces of their own (util-linux `unshare`). What ends in two ways is run again, alone, as
most steps wait for a few seconds only.
"""

import concurrent.futures
import glob
import os
import shutil
import subprocess
import tempfile

import pytest
from harness import peers, places
from harness.client_suites import ENVIRONMENT, read

pytestmark = pytest.mark.long

VERSION = "4.1.4"
PACKAGES = [f"patroni[etcd3]=={VERSION}", "behave==1.2.6", "psycopg2-binary", "psutil", "pyyaml", "coverage", "setuptools<81"]
VENV = os.path.join(ENVIRONMENT, "venv-patroni")


def sources():
    """The tests are not in the package."""
    path = os.path.join(ENVIRONMENT, f"patroni-{VERSION}")
    if not os.path.isdir(os.path.join(path, "features")):
        done = subprocess.run(
            ["git", "clone", "--quiet", "--depth=1", f"--branch=v{VERSION}", "https://github.com/patroni/patroni", path],
            capture_output=True, text=True, timeout=120, env={**os.environ, "GIT_TERMINAL_PROMPT": "0"})
        if done.returncode != 0:
            pytest.skip(f"no source of Patroni: {done.stderr.strip()[-200:]}")
    return path


def prepare():
    databases = sorted(glob.glob("/usr/lib/postgresql/*/bin"))
    for needed, found in (("postgresql", databases), ("etcd-server", places.etcd_34()), ("util-linux", shutil.which("unshare"))):
        if not found:
            pytest.skip(f"{needed} is not on this machine")
    if os.getuid() != 0:
        pytest.skip("namespaces cannot be made here (unshare needs root)")
    # PostgreSQL does not run as root, and what runs as somebody else must be able to read its Python.
    if not peers.ensure(PACKAGES, VENV, python="/usr/bin/python3"):
        pytest.skip("PyPI cannot be reached")
    return databases[-1], sources()


def outcomes(kind, databases, source, features):
    """{scenario: passed|failed|skipped} on a server of this kind."""
    with tempfile.TemporaryDirectory(prefix="synod-patroni-") as folder:
        os.chmod(folder, 0o755)
        tree, tools = os.path.join(folder, "tree"), os.path.join(folder, "bin")
        shutil.copytree(source, tree, ignore=shutil.ignore_patterns(".git"))
        os.mkdir(tools)
        os.symlink(os.path.abspath({"synod": places.synod, "etcd-3.4": places.etcd_34}[kind]()), os.path.join(tools, "etcd"))
        subprocess.run(["chown", "-R", "postgres", folder], check=True)
        path = os.pathsep.join([tools, os.path.join(VENV, "bin"), databases, os.environ["PATH"]])
        # With a number of a build every step waits five times as long, as on the machines of Patroni's own CI.
        # The shell stays, as the first process in a namespace has to bury those that nobody else does.
        done = subprocess.run(
            ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c",
             'ip link set lo up; setpriv --reuid=postgres --regid=postgres --init-groups "$@"; exit $?', "sh",
             os.path.join(VENV, "bin", "python3"), "-m", "behave", "--no-color", "--junit",
             f"--junit-directory={folder}/report", *(f"features/{feature}.feature" for feature in features)],
            cwd=tree, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=2400,
            env={"PATH": path, "HOME": folder, "DCS": "etcd3", "LANG": "C.UTF-8", "BUILD_NUMBER": "1"})
        logs = os.path.join(ENVIRONMENT, "logs")
        os.makedirs(logs, exist_ok=True)
        with open(os.path.join(logs, f"patroni-{kind}.log"), "w") as file:
            file.write(done.stdout + done.stderr)
        found = {}
        for report in glob.glob(f"{folder}/report/TESTS-*.xml"):
            feature = os.path.basename(report)[6:-4]
            found.update({(feature, name.split(".", 1)[1]): outcome for name, outcome in read(report).items()})
        assert found, f"no scenario ran on {kind}: {done.stderr[-2000:]}"
        return found


def compare(where, features):
    with concurrent.futures.ThreadPoolExecutor() as both:
        return both.map(lambda kind: outcomes(kind, *where, features), ("synod", "etcd-3.4"))


def test_no_scenario_fails_that_passes_on_etcd(subtests):
    where = prepare()
    ours, theirs = compare(where, [])
    again = sorted({scenario[0] for scenario in set(ours) | set(theirs) if ours.get(scenario) != theirs.get(scenario)})
    for feature in again:
        print(f"{feature} ends in two ways, and is run again", flush=True)
        for found, latest in zip((ours, theirs), compare(where, [feature])):
            found.update(latest)
    for name, found in (("synod", ours), ("etcd-3.4", theirs)):
        print(f"{list(found.values()).count('passed')} of {len(found)} scenarios pass on {name}")
    for scenario in sorted(set(ours) | set(theirs)):
        here, there = ours.get(scenario, "missing"), theirs.get(scenario, "missing")
        with subtests.test(": ".join(scenario)):
            assert here in (there, "passed"), f"{here} on Synod, {there} on etcd"

"""kazoo's and aiozk's own tests on Apache ZooKeeper and on a server, case by case.

Each suite comes from PyPI and runs against three processes of each server, at once. A case that passes on Apache's
must pass on the server, or stand in `differences.txt` with a reason; a line there that is no longer needed is a
failure too. Where Apache's is not installed, every case must pass but those of `zookeeper/failing_on_apache.txt`.
The few cases that take most of the time run only with SYNOD_LONG_TESTS=1.
"""

import concurrent.futures
import os
import re
import tempfile

import pytest
from harness import peers
from harness import zookeeper as servers
from harness.client_suites import ENVIRONMENT, ZOOKEEPER_PACKAGES, allowed, python, read, venv
from harness.commands import run_program
from harness.options import IS_LONG, SERVER
from harness.report import Skip

HERE = os.path.dirname(os.path.abspath(__file__))
#: Where the tests are, files whose tests need no server, and cases that mostly wait.
SUITES = {
    "kazoo": (
        "kazoo.tests",
        "build eventlet_handler exceptions gevent_handler hosts paths retry sasl security selectors_select "
        "threading_handler utils",
        "test_read_only test_child_watcher_remove_session_watcher test_race_condition_new_partitioner "
        "test_update_host_list test_child_stop_on_session_loss test_lock_timeout TestSemaphore_test_timeout",
    ),
    "aiozk": (
        "aiozk.test", "connection",
        "test_multi_watcher test_creation_failure_deadlock test_duplicated_heartbeat_task test_reconnect_watcher",
    ),
}
PORTS_PER_RUN = 300
#: Of a suite on one server. A case that was not reached counts as failed.
LONGEST_SECONDS = 400


def outcomes(suite, kind, place, only=()):
    """{case: passed|failed|skipped} of the suite on three new processes, or of some of its cases. `place` tells runs at the
    same time apart."""
    tests, unserved, slow = SUITES[suite]
    base = int(os.environ.get("SYNOD_TEST_BASE_PORT", "28000")) + (place + 1) * PORTS_PER_RUN
    environment = {
        **os.environ, "SYNOD_TEST_SERVER": kind, "SYNOD_TEST_BASE_PORT": str(base), "ZOOKEEPER_VERSION": "3.8.0",
        "PYTHONPATH": HERE, "PYTHONDONTWRITEBYTECODE": "1",
    }
    with tempfile.TemporaryDirectory() as folder:
        report = os.path.join(folder, "report.xml")
        command = [
            python("zookeeper"), "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "zookeeper.running_servers",
            "--asyncio-mode=auto", "--timeout=45", f"--session-timeout={LONGEST_SECONDS}", f"--junitxml={report}",
            "--pyargs", tests]
        command += [f"--ignore-glob=/*/test_{name}.py" for name in unserved.split()]
        if only:
            command += ["-k", " or ".join(sorted({case.split(".")[-1].split("[")[0] for case in only}))]
        elif not IS_LONG:
            command += ["-k", " and ".join(f"not {name}" for name in slow.split())]
        done = run_program(*command, cwd=folder, env=environment, timeout=LONGEST_SECONDS + 120)
        logs = os.path.join(ENVIRONMENT, "logs")
        os.makedirs(logs, exist_ok=True)
        with open(os.path.join(logs, f"{suite}-{kind}.log"), "w") as file:
            file.write(done.stdout + done.stderr)
        assert os.path.exists(report), f"{suite} did not run on {kind}: {(done.stdout + done.stderr)[-3000:]}"
        results = read(report)
    for name in re.findall(r"^(\w+) ended by itself", done.stdout, re.MULTILINE):
        results[f"{name} still runs"] = "failed"
    return results


def baseline(suite):
    """What Apache's does, or None where it is not installed."""
    try:
        servers.class_path("zookeeper", "slf4j-simple")
    except Skip:
        return None
    return outcomes(suite, "apache", 0)


def known_failures(suite):
    with open(os.path.join(HERE, "zookeeper", "failing_on_apache.txt")) as file:
        return {line.split()[1] for line in file if line.split()[:1] == [suite]}


@pytest.mark.parametrize("suite", SUITES)
def test_each_case_that_passes_on_apache_zookeeper_passes(suite, subtests):
    if not peers.ensure(ZOOKEEPER_PACKAGES, venv("zookeeper")):
        pytest.skip("PyPI cannot be reached")
    # The suites mostly wait, so both servers take their turn at once.
    with concurrent.futures.ThreadPoolExecutor() as both:
        theirs = both.submit(baseline, suite)
        ours = both.submit(outcomes, suite, SERVER, 1).result()
        theirs = theirs.result()
    if theirs is None:
        print(f"notice: no Apache ZooKeeper here (Debian: zookeeper); {suite} must pass but for what is known to fail")
        theirs = {case: outcome if outcome == "skipped" else "passed" for case, outcome in ours.items()}
        theirs.update(dict.fromkeys(known_failures(suite) & set(ours), "failed"))
    reasons = allowed(suite) if SERVER != "apache" else {}
    # These suites wait for fixed times, which a busy machine does not keep: what fails has a second try by itself.
    again = [case for case in ours if ours[case] == "failed" and theirs.get(case) == "passed" and case not in reasons]
    if again:
        print(f"tried again: {', '.join(again)}")
        second = outcomes(suite, SERVER, 1, again)
        ours.update({case: second[case] for case in again if case in second})
    count = {name: list(results.values()).count("passed") for name, results in (("ours", ours), ("theirs", theirs))}
    print(f"{suite}: {count['ours']} of {len(ours)} pass on {SERVER}, {count['theirs']} on Apache ZooKeeper")
    assert ours or theirs, f"{suite} ran no case"
    for case in sorted(set(ours) | set(theirs)):
        here = ours.get(case, "missing")
        there = theirs.get(case, "passed" if case.endswith("still runs") else "missing")
        if here == there == "skipped":
            continue
        is_worse = there == "passed" and here != "passed"
        with subtests.test(case):
            if case in reasons:
                assert is_worse, f"{case} no longer differs: remove it from differences.txt"
            else:
                assert not is_worse, f"{here} on {SERVER}, passed on Apache; see .build-python/logs/{suite}-{SERVER}.log"

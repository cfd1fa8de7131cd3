"""The table matches the test files, and the runner reports every way in which a stage can fail."""

import re
import subprocess
import sys

import pytest
from runner import lanes, results, stages, table
from runner.stages import Run, Stage

pytestmark = pytest.mark.tooling

SWIFT_LOG = """◇ Test "a" started.
◇ Test "b" started.
◇ Test "c" started.
✔ Test "a" with 3 test cases passed after 0.1 seconds.
✘ Test "b" failed after 0.1 seconds with 1 issue.
➜ Test "d" skipped.
✘ Test run with 4 tests failed after 0.2 seconds with 1 issue.
"""
PASS = "echo '1 passed, 0 failed'"


def shell(name, script, **options):
    return Stage(name, ("sh", "-c", script), **options)


def stage_names():
    return [table.entry(path).name for path in table.TESTS.glob("*/test_*.py")]


def test_every_entry_has_a_file():
    assert {entry.name for entry in table.ENTRIES} - set(stage_names()) == set()


def test_stage_names_are_distinct():
    names = stage_names()
    names += set(re.findall(r'(?:runner (?:make|stage)|compute\[@\]}") (\w[\w-]*)', (stages.ROOT / "scripts/test").read_text()))
    assert sorted(names) == sorted(set(names))


def test_slow_swift_tests_exist_in_the_build_that_runs_them():
    listing = (table.TESTS / "System/runner/slow-swift-tests.txt").read_text()
    release_tests = re.search(r"let releaseTests: .*= \[([^]]*)", (stages.ROOT / "Package.swift").read_text())[1]
    for target, suite, function in re.findall(r"(?m)^(\w+)\.(\w+)/(\w+)$", listing):
        sources = [path.read_text() for path in table.TESTS.glob(f"**/{target}/**/*.swift")]
        assert any(suite in source and f"func {function}(" in source for source in sources), f"{suite}/{function}"
    assert set(re.findall(r"(?m)^(\w+)\.", listing.partition("[release]")[2])) <= set(re.findall(r"\w+", release_tests))


@pytest.mark.parametrize("script, expected", [
    ("echo '9 passed, 9 failed'; echo '3 passed, 0 failed, 2 skipped'", (3, 0, 2)),
    ("echo '3 passed, 2 failed'; exit 1", (3, 2, 0)),
    ("echo '3 passed, 2 failed'", (3, 2, 0)),
    ("echo '3 passed, 0 failed'; kill -KILL $$", (3, 1, 0)),
    ("echo '0 passed, 0 failed'", (0, 1, 0)),
    ("true", (0, 1, 0)),
])
def test_counts_and_exit_code_must_agree(script, expected, tmp_path):
    result = Run(shell("stage", script), logs=tmp_path).wait()
    assert (result.passed, result.failed, result.skipped) == expected


def test_the_summary_ends_with_the_cause_of_a_crash(tmp_path):
    script = """echo '◇ Test "a" started.'; echo 'A.swift:1: Fatal error: why'; seq 100; kill -KILL $$"""
    run = Run(shell("stage", script), logs=tmp_path)
    text = results.summary([run.wait()], [results.failure_excerpt(run.log.read_text())])
    assert text.splitlines()[-4:-1] == ["A.swift:1: Fatal error: why", 'not finished: "a"', "failed: stage"]


def test_swift_tests_are_counted():
    assert results.counts(SWIFT_LOG) == (1, 1, 1)
    assert results.unfinished(SWIFT_LOG) == ['"c"']


@pytest.mark.parametrize("handler, code", [("lambda *_: sys.exit(0)", 0), ("signal.SIG_IGN", -9)])
def test_the_time_limit_interrupts_and_then_kills(handler, code, tmp_path, monkeypatch):
    monkeypatch.setattr(stages, "GRACE_SECONDS", 0.2 if code else 30)
    # Python handles a signal that arrives just before a sleep only after that sleep.
    idle = "[time.sleep(0.1) for _ in range(600)]"
    program = f"import signal, sys, time; signal.signal(2, {handler}); print('1 passed, 0 failed'); {idle}"
    run = Run(Stage("slow", (sys.executable, "-uc", program)), logs=tmp_path)
    while not run.log.read_text():
        assert not run.poll()
    run.deadline = 0
    assert (run.wait().failed, run.process.returncode) == (1, code)
    assert "slow was stopped after" in run.report()


@pytest.mark.parametrize("is_idle, resource, expected", [(False, None, 2), (True, None, 3), (True, "one", 1)])
def test_lanes_have_their_own_ports(is_idle, resource, expected, tmp_path, monkeypatch):
    monkeypatch.setenv("SYNOD_TEST_BASE_PORT", "14000")
    started, at_once = [], []

    def start(stage, port, logs):
        run = Run(stage, port, logs)
        started.append((run, port))
        ports = [port for run, port in started if not run.result]
        assert len(ports) == len(set(ports))
        at_once.append(len(ports))
        return run

    monkeypatch.setattr(lanes, "Run", start)
    many = [shell(f"s{number}", f"echo $SYNOD_TEST_BASE_PORT; {PASS}", resource=resource) for number in range(5)]
    assert len(list(lanes.run(many, 2, 1, lambda: is_idle, tmp_path))) == 5
    assert max(at_once) == expected
    assert [run.stage for run, _ in started] == many
    assert all(run.log.read_text().startswith(f"{port}\n") for run, port in started)


def test_stages_with_their_own_network_need_no_range_of_ports(tmp_path, monkeypatch):
    if not table.has_namespaces():
        pytest.skip("this user cannot create network namespaces")
    monkeypatch.setenv("SYNOD_TEST_BASE_PORT", "29000")
    # Each stage listens on the same port, and ends only when all of them do.
    program = f"""
import os, pathlib, socket, subprocess, sys, time
sys.path.insert(0, "Tests/System")
from harness import places
listener = socket.create_server(("127.0.0.1", 29000))
assert subprocess.check_output(places.online("readlink", "/proc/self/ns/net"), text=True).strip() != os.readlink("/proc/self/ns/net")
folder = pathlib.Path("{tmp_path}")
(folder / f"{{os.getpid()}}.listening").touch()
while len(list(folder.glob("*.listening"))) < 3:
    time.sleep(0.05)
print("1 passed, 0 failed")
"""
    many = [Stage(f"s{number}", (sys.executable, "-c", program), 60, has_own_network=True) for number in range(3)]
    assert [run.result.failed for run in lanes.run(many, 3, logs=tmp_path)] == [0, 0, 0]


def test_make_has_help_and_the_targets_that_the_manual_names():
    listing = subprocess.run(["make", "help"], cwd=stages.ROOT, capture_output=True, text=True).stdout
    assert {"run", "lab", "release", "test"} <= set(re.findall(r"(?m)^  ([a-z-]+) ", listing))
    pages = [stages.ROOT / "README.md", stages.ROOT / "CONTRIBUTING.md", *stages.ROOT.glob("docs/**/*.md")]
    named = {target for page in pages for target in re.findall(r"`(?:\w+=\S+ )*make ([a-z-]+)", page.read_text())}
    assert named <= set(re.findall(r"(?m)^([a-z-]+):", (stages.ROOT / "Makefile").read_text()))


def test_lanes_stay_below_the_ephemeral_ports(monkeypatch):
    monkeypatch.setenv("SYNOD_TEST_BASE_PORT", "24000")
    assert lanes.base_ports() == [24000, 27000]


def test_the_closing_line_adds_up_all_stages():
    lines = results.summary([results.Result("a", 2, 0, 1, 5, 1), results.Result("b", 3, 1, 0, 9, 4)]).splitlines()
    assert [line.split() for line in lines[1:3]] == [["b", "9", "4"], ["a", "5", "1"]]
    assert lines[3:] == ["failed: b", "5 passed, 1 failed, 1 skipped"]


@pytest.mark.parametrize("log, expected", [
    ("✔ one\n✘ two\n  the reason\n" + "✔ more\n" * 100, "✘ two\n  the reason"),
    ("source\n" * 100 + "E   AssertionError: why\n", "E   AssertionError: why"),
    ("early\n" + "late\n" * 40, "\n".join(["late"] * 40)),
])
def test_the_excerpt_of_a_log_shows_its_failure(log, expected):
    assert results.failure_excerpt(log) == expected

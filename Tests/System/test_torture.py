"""Short forms of `make torture` and `make bit-flips`, and proof that their checkers reject bad histories."""

import contextlib
import os
import random
import re
import signal
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness import places
from harness.commands import run_program
from harness.report import Skip
from torture import checkers, clock, damage, health, isolation, wal
from torture.disk import Disk
from torture.faults import FAULTS
from torture.history import Belief, LockHold, Operation, Stall
from torture.locks import overlaps
from torture.locks.libraries import LIBRARIES
from torture.locks.stalls import StallMeter
from torture.member import Exit
from torture.schedule import KINDS, Schedule


def write(value, start, end, key="k"):
    return Operation("etcd", "write", key, value, start, end)


def read(value, start, end, key="k"):
    return Operation("etcd", "read", key, value, start, end)


@pytest.mark.parametrize("operations, expected", [
    ([read(None, 0, 1), write("a", 2, 3), read("a", 4, 5)], set()),
    ([write("a", 0, 1), write("b", 2, 9), read("a", 3, 4), read("b", 5, 6)], set()),
    ([write("a", 0, None), write("b", 2, 3), read("b", 4, 5), read("a", 6, 7)], set()),
    ([write("a", 0, 1), write("b", 2, None), read(None, 3, None), read("a", 4, 5)], set()),
    ([write("a", 0, 1), read("A", 2, 3)], {"wrong", "order"}),
    ([write("a", 0, 1, key="other"), read("a", 2, 3)], {"wrong", "order"}),
    ([read("a", 0, 1), write("a", 2, 3)], {"wrong", "order"}),
    ([write("a", 0, 1), read(None, 2, 3)], {"lost", "order"}),
    ([write("a", 0, 1), write("b", 2, 3), read("a", 4, 5)], {"lost", "order"}),
    ([write("a", 0, 1), write("b", 2, None), read("b", 3, 4), read("a", 5, 6)], {"order"}),
])
def test_each_checker_rejects_exactly_the_bad_histories(operations, expected, tmp_path):
    order = checkers.nonlinearizable(operations, places.synod(), tmp_path / "history.jsonl")
    assert all(violation.startswith("not linearizable") for violation in order)
    found = {"wrong": checkers.wrong_values(operations), "lost": checkers.lost_writes(operations), "order": order}
    assert {name for name, violations in found.items() if violations} == expected


def test_two_holders_of_one_lock_are_a_violation():
    holds = [LockHold("etcd", 1, 0, 5), LockHold("etcd", 2, 5, 6), LockHold("consul", 1, 1, 2)]
    assert not checkers.overlapping_holds(holds)
    assert len(checkers.overlapping_holds([*holds, LockHold("etcd", 3, 1, 2), LockHold("etcd", 3, 3, 4)])) == 2


def belief(start, end, library="kazoo", lock="a", stalls=()):
    return Belief(library, lock, "a client", start, end, stalls=tuple(Stall(*stall) for stall in stalls))


@pytest.mark.parametrize("beliefs, violations", [
    pytest.param([belief(0, 100), belief(100, 110)], 0, id="handover"),
    pytest.param([belief(0, 100), belief(50, 110, lock="b")], 0, id="different locks"),
    pytest.param([belief(99.9, 110), belief(0, 100)], 1, id="late notice"),
    pytest.param([belief(0, 100), belief(20, 30), belief(40, 50)], 2, id="two rivals"),
    pytest.param([belief(0, 10), belief(14, 30), belief(20, 22)], 1, id="reconnected to an expired session"),
    *(pytest.param([belief(0, 100, name), belief(99.1, 110, name)], int(name != "etcdctl"), id=f"0.9 s with {name}")
      for name in LIBRARIES),
    pytest.param([belief(0, 100, "etcdctl"), belief(98.9, 110, "etcdctl")], 1, id="1.1 s with etcdctl"),
    pytest.param([belief(0, 100, stalls=[(96, 100, 4)]), belief(97, 110)], 0, id="starved holder"),
    pytest.param([belief(0, 100, stalls=[(96, 100, 2)]), belief(97, 110)], 1, id="stall shorter than the overlap"),
    pytest.param([belief(0, 100, stalls=[(50, 60, 10), (105, 115, 10)]), belief(97, 110)], 1, id="stalls at other times"),
    pytest.param([belief(0, 100, stalls=[(98, 100, 2)]), belief(97, 110, stalls=[(98, 100, 2)])], 1, id="shared stall"),
])
def test_holders_may_overlap_only_as_their_library_and_their_stalls_allow(beliefs, violations):
    assert len(overlaps.two_holders(beliefs)) == violations


def test_a_library_that_never_held_a_lock_is_a_violation():
    assert overlaps.idle_libraries([belief(0, 1)], ["kazoo", "curator"]) == ["no progress: curator never held a lock"]


def test_a_stopped_process_is_stalled_and_a_sleeping_one_is_not():
    def wait_for_state(state):
        status = Path(f"/proc/{process.pid}/stat")
        assert not health.wait_for(30, lambda: None if f") {state} " in status.read_text() else state)

    def stalled_seconds():
        meter.sample(0)
        meter.stalls.clear()
        time.sleep(0.2)
        meter.sample(0)
        return sum(stall.seconds for stall in meter.stalls)

    meter = StallMeter()
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        try:
            meter.process = process.pid
            process.stdin.write(b"x")
            process.stdout.read(1)
            wait_for_state("S")
            assert stalled_seconds() == 0
            process.send_signal(signal.SIGSTOP)
            wait_for_state("T")
            assert stalled_seconds() >= 0.2
        finally:
            process.kill()


@pytest.mark.parametrize("is_block_level", [False, True])
def test_a_rollback_restores_the_files_and_keeps_inodes_only_at_block_level(is_block_level, tmp_path):
    disk = Disk(tmp_path / "disk", is_tmpfs=False)
    disk.data.mkdir()
    for name in ("replaced", "changed", "deleted"):
        (disk.data / name).write_text("old")
    inode = (disk.data / "replaced").stat().st_ino
    disk.take_snapshot()
    (disk.data / "replacement").write_text("new")
    (disk.data / "replacement").replace(disk.data / "replaced")
    (disk.data / "deleted").rename(disk.data / "added")
    (disk.data / "changed").write_text("new")
    disk.roll_back(is_block_level)
    contents = {file.name: file.read_text() for file in disk.data.iterdir()}
    assert contents == {"replaced": "old", "changed": "old", "deleted": "old"}
    assert ((disk.data / "replaced").stat().st_ino == inode) == is_block_level


def test_only_a_grown_cluster_loses_its_first_member_and_only_short_faults_overlap():
    schedule = Schedule(KINDS, seed=1)
    rounds = [schedule.next(is_grown=False)[0] for _ in range(200)]
    assert schedule.untried == {"wipe-first"} and schedule.is_grown(2)
    assert {kinds[0] for kinds in rounds if kinds[1:]} == set(FAULTS)


@pytest.mark.parametrize("code, line, is_violation", [
    (1, "fatal: memory fault in data.mdb", False),
    (1, "2026-01-01T00:00:00Z fatal cannot start", False),
    (1, "2026-01-01T00:00:00Z info connected", True),
    (0, "", True),
    (-11, "2026-01-01T00:00:00Z fatal cannot start", True),
])
def test_a_crash_or_an_exit_without_a_message_is_a_violation(code, line, is_violation):
    assert bool(checkers.silent_exits([Exit("m1", code, [line])])) == is_violation


def test_one_different_hash_is_a_problem():
    assert not health.unequal({"m1": "a", "m2": "a", "m3": "a"})
    assert health.unequal({"m1": "a", "m2": "b", "m3": "a"})


def test_a_flip_changes_one_byte_and_reaches_small_files_and_wal_records(tmp_path):
    header = (bytes(wal.NONCE_OFFSET) + b"nonce123").ljust(wal.SEGMENT_HEADER_BYTES, b"\0")
    used = header + struct.pack("<I20x8s8s", 5, b"nonce123", b"value")
    files = {tmp_path / "log/0000000000000001.wal": used + bytes(100_000), tmp_path / "identity": b"ab"}
    (tmp_path / "log").mkdir()
    flips = []
    for seed in range(30):
        for path, content in files.items():
            path.write_bytes(content)
        flips.append(flip := damage.flip_random_byte(tmp_path, random.Random(seed)))
        expected = {path: bytearray(content) for path, content in files.items()}
        expected[flip.path][flip.offset] ^= flip.mask
        assert {path: path.read_bytes() for path in files} == expected != files
    assert {flip.path for flip in flips} == set(files)
    assert len(header) <= max(flip.offset for flip in flips) < len(used)


def run_torture(folder, *arguments, **environment):
    if not isolation.is_available():
        pytest.skip("this user cannot create namespaces")
    run_program(sys.executable, "-m", "torture", *arguments, f"--output={folder / 'run'}",
                env={**os.environ, **environment, "PYTHONPATH": str(Path(__file__).parent)}, timeout=500, code=0)
    return (folder / "run/report.md").read_text()


LIGHT_LOAD = ["--request-pause=1", "--server-flag=--heartbeat-interval=100", "--server-flag=--election-timeout=1000"]
# The runs wait for most of their time, so they run side by side.
RUNS = {
    "short": [kind for kind in FAULTS if kind != "clock" or clock.library()],
    "partitions": ["long-partition", "client-partition"],
    "disks": ["wipe-first", "rollback", "rollback-down", "rollback-copy", "rollback-unseen"]}


@pytest.fixture(scope="module")
def reports(tmp_path_factory):
    environment = {}
    # Otherwise each run would start SwiftPM.
    with contextlib.suppress(Skip):
        environment["SYNOD_TEST_LOCK_CONTENDERS"] = LIBRARIES["swift-etcd"].install()[0]
    with ThreadPoolExecutor(len(RUNS)) as pool:
        return {
            name: pool.submit(
                run_torture, tmp_path_factory.mktemp(name), "faults", "--seconds=0", "--longest-fault=1.5",
                *LIGHT_LOAD, "--skip-missing-clients", f"--faults={','.join(kinds)}", **environment)
            for name, kinds in RUNS.items()}


@pytest.mark.parametrize("name", RUNS)
def test_one_fault_of_each_kind_causes_no_violation(name, reports):
    assert {kind for kinds in RUNS.values() for kind in kinds} | {"clock"} == set(KINDS)
    assert all(f"| {kind} " in reports[name].result() for kind in RUNS[name])
    if name == "short" and not clock.library():
        pytest.skip("libfaketime is not installed, so clock steps were left out")


@pytest.mark.parametrize("library", LIBRARIES)
def test_a_partition_strikes_a_holder_who_is_told_and_replaced(library, reports):
    holders = reports["partitions"].result().partition("## Lock holders")[2]
    if not (row := re.search(rf"^\| {library} \| \d+ \| (\d+) \| \d+ \| (\d+) \| (\d+) \|", holders, re.MULTILINE)):
        with pytest.raises(Skip) as reason:
            LIBRARIES[library].install()
        pytest.skip(f"{library} was left out: {reason.value}")
    struck, told, replaced = map(int, row.groups())
    assert struck and told and replaced, row[0]


def test_flipped_bytes_cause_no_violation(tmp_path):
    assert "Outcomes of 10 trials" in run_torture(tmp_path, "flips", "--flips=8", "--pairs=2")

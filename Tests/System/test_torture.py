"""Short forms of `make torture` and `make bit-flips`, and proof that their checkers reject bad histories."""

import os
import random
import struct
import subprocess
import sys
from pathlib import Path

import pytest
from harness import places
from torture import checkers, clock, damage, health, isolation, wal
from torture.faults import FAULTS
from torture.history import LockHold, Operation
from torture.member import Exit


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


def run_torture(folder, *arguments):
    if not isolation.is_available():
        pytest.skip("this user cannot create namespaces")
    done = subprocess.run(
        [sys.executable, "-m", "torture", *arguments, f"--output={folder / 'run'}"],
        env={**os.environ, "PYTHONPATH": str(Path(__file__).parent)}, capture_output=True, text=True, timeout=500)
    assert done.returncode == 0, done.stdout + done.stderr
    return (folder / "run/report.md").read_text()


def test_one_fault_of_each_kind_causes_no_violation(tmp_path):
    kinds = [kind for kind in FAULTS if kind != "clock" or clock.library()]
    report = run_torture(tmp_path, "faults", "--seconds=0", "--longest-fault=1.5", f"--faults={','.join(kinds)}")
    assert all(f"| {kind} " in report for kind in kinds)
    if "clock" not in kinds:
        pytest.skip("libfaketime is not installed, so clock steps were left out")


def test_flipped_bytes_cause_no_violation(tmp_path):
    assert "Outcomes of 10 trials" in run_torture(tmp_path, "flips", "--flips=8", "--pairs=2")

"""Gossip in the simulator and the lab. The commands of docs/concepts/gossip.md cover its model."""

import re

from harness.commands import synod


def run(command, code=0):
    done = synod(*command.split(), timeout=600, code=code)
    return done.stdout + done.stderr


def test_a_seed_determines_the_measurements():
    first, again, other = (run(f"simulate gossip --members 16 --slow 1 --crashes 2 --seconds 40 --seed {seed}") for seed in (1, 1, 2))
    assert first == again and first.splitlines()[1:] != other.splitlines()[1:]
    assert re.search(r"^false positives +\d\d+ +0$", first, re.MULTILINE), first


def test_a_run_that_ends_before_a_crash_is_known_fails():
    assert "0 of 1" in run("simulate gossip --members 30 --slow 0 --crashes 1 --seconds 10", code=1)


def test_a_pool_needs_a_healthy_member():
    assert "--members must be more than" in run("simulate gossip --members 28", code=2)


def test_indirect_probes_get_around_a_failed_link():
    transcript = run("lab run gossip --fault link")
    assert "ping-req(p4)" in transcript and "suspects" not in transcript

"""The simulator as a user starts it: seeds with faults of every kind, and the replay of one of them.

`make simulate` runs 2,000 seeds each that stress the protocol with three and with five voters, and 2,000 that stress
clients and stores; this is a part of them that a test run has time for.
"""

import json
import os
import re
import signal
import subprocess

import pytest
from harness import places
from harness.options import IS_LONG

MEMBER_SEEDS = int(os.environ.get("SYNOD_TEST_SEEDS", "120"))
# For three voters. Five voters get half as many.
PROTOCOL_SEEDS = int(os.environ.get("SYNOD_TEST_PROTOCOL_SEEDS") or (MEMBER_SEEDS if IS_LONG else 30))


def simulate(*arguments):
    done = subprocess.run(
        [places.synod(), "simulate", *map(str, arguments)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
        timeout=1200)
    return done.returncode, done.stdout


@pytest.mark.release
@pytest.mark.parametrize(("processes", "seeds"), [(3, PROTOCOL_SEEDS), (5, max(1, PROTOCOL_SEEDS // 2))])
def test_processes_with_faults_keep_every_promise(processes, seeds):
    code, text = simulate("--processes", processes, "--seeds", seeds)
    assert code == 0, f"exit code {code}:\n{text}"
    assert f"{processes} processes, seeds from 1: 0 failures" in text, text


# A Chubby client that a wrong clock misleads is rare, so these short runs inject only the faults that lead to one.
WRONG_CLOCKS = [
    "--faults", "cell-clients,clock-rates,partitions,pauses,clock-jumps,suspensions", "--operations", 150,
    "--seeds", 10, "--from", 130]


@pytest.mark.release
def test_whole_members_with_faults_tell_clients_nothing_wrong():
    code, text = simulate("members", "--seeds", MEMBER_SEEDS)
    assert code == 0 and "members, seeds from 1: 0 failures" in text, f"exit code {code}:\n{text}"
    code, clocks = simulate("members", *WRONG_CLOCKS)
    assert code == 0, f"exit code {code}:\n{clocks}"
    missed = [line.strip() for line in text.splitlines() if line.endswith(": never") and line in clocks.splitlines()]
    assert not missed, f"no run came by {missed}"
    first, again = (simulate("members", "--seed", 7, "--trace") for _ in range(2))
    assert first == again and first[1].count("\n") > 1000, "seed 7 has two traces, or a short one"


@pytest.mark.release
def test_in_a_migration_only_one_side_accepts_writes_and_none_is_lost():
    runs = 200
    for source in ("--zookeeper", "--consul"):
        code, text = simulate("migration", source, "--runs", runs)
        assert code == 0, text
    code, text = simulate("migration", "--runs", runs)
    found = re.search(r"0 failures; (\d+) fences, (\d+) aborted", text)
    assert code == 0 and found and int(found[1]) > runs and 0 < int(found[2]) < runs, text[-3000:]


@pytest.mark.release
def test_multicasts_of_every_kind_keep_their_promises():
    runs = 40
    code, text = simulate("multicast", "--runs", runs)
    assert code == 0, f"exit code {code}:\n{text}"
    found = re.findall(rf"^(\S+): {runs} runs, 0 failures; .* (\d+) crashes, .* at most (\d+) held at once$", text, re.MULTILINE)
    assert len(found) == text.count("\n") > 10, text
    idle = [kind for kind, crashes, held in found if int(crashes) <= 5 or int(held) <= 5]
    assert not idle, f"nothing happens in the runs of {idle}"


@pytest.mark.release
def test_a_long_run_needs_no_more_memory_or_messages_per_multicast():
    """The exit code says that everything arrived, and that no member held more than its windows allow."""
    figures = []
    for count in 600, 3000:
        code, text = simulate("multicast", "--soak", count)
        assert code == 0, f"exit code {code}:\n{text}"
        figures.append(re.findall(r"^(\S+): .* at most (\d+) held .* (\d+) messages;", text, re.MULTILINE))
        assert len(figures[-1]) == text.count("\n") > 10, text
    for (_, _, few), (kind, held, many) in zip(*figures, strict=True):
        assert int(held) > 10 and int(many) < 6 * int(few), f"{kind}: {held} held, {few} and {many} messages"


@pytest.mark.release
def test_a_seed_has_the_same_trace_twice():
    first, again = (simulate("--processes", 5, "--seed", 7, "--trace") for _ in range(2))
    assert first[0] == 0 and first[1].count("\n") > 1000, f"a trace of {first[1].count(chr(10))} lines"
    assert first == again, "the seed has two traces"


@pytest.mark.release
def test_the_findings_are_available_as_json():
    code, text = simulate("--processes", 3, "--seeds", 3, "--json")
    found = json.loads(text)
    assert code == 0 and found["seeds"] == 3 and found["failures"] == [], text
    assert found["counts"]["chosen entries"] > 0 and "torn tail repaired" in found["points"], text
    code, text = simulate("--processes", 3, "--seeds", 3, "--json", "--flaw", "appliesOutOfOrder")
    failure = json.loads(text)["failures"][0]
    assert code == 1 and f"--seed {failure['seed']} " in failure["replay"], text


@pytest.mark.release
def test_an_interrupt_ends_a_sweep_with_its_findings_so_far():
    running = subprocess.Popen(
        [places.synod(), "simulate", "--seeds", "1000000", "--json"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.PIPE, text=True)
    # The first progress says that the sweep is under way; a sweep of so many seeds does not end by itself.
    line = running.stderr.readline()
    assert " of 1000000 seeds" in line, line
    running.send_signal(signal.SIGINT)
    text, _ = running.communicate(timeout=60)
    assert running.returncode == 130, f"exit code {running.returncode}"
    found = json.loads(text)
    assert found["interrupted"] and 0 < found["seeds"] < 1000000, text

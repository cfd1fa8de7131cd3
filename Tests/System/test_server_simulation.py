"""Whole servers in the simulator: every procedure passes, a seed replays, and the checkers notice servers that are wrong."""

import os
import re
import subprocess
from pathlib import Path

import pytest
from harness import places


@pytest.fixture(scope="module")
def simulate():
    server = Path(places.synod())
    program = Path(os.environ.get("SYNOD_SIMULATOR") or server.with_name("synod-sim"))
    if not program.with_name("libsimulated.so").exists():
        pytest.skip("the server simulator is not built; run `make simulator`")

    def run(*options, code=0):
        done = subprocess.run([program, f"--server={server}", *options], capture_output=True, text=True, timeout=1500, check=False)
        assert done.returncode == code, done.stdout[-3000:] + done.stderr
        return done.stdout + done.stderr

    return run


def test_every_procedure_passes(simulate):
    procedures = re.search(r"some of ([a-z,-]+[a-z])", simulate("--procedures=none", code=2)).group(1).split(",")
    assert len(procedures) > 20
    # These seeds draw one procedure, where others draw up to three.
    seeds = [2, 5, 9, 11, 12, 13]
    for number, procedure in enumerate(procedures):
        output = simulate(f"--procedures={procedure}", f"--seed={seeds[number % len(seeds)]}")
        assert re.search(rf", [1-9]\d* writes, .*: {procedure}", output), output


def test_a_seed_replays_exactly(simulate):
    def trace(seed):
        output = simulate("--procedures=faults", f"--seed={seed}", "--trace")
        if output.startswith("warning") or "\nwarning" in output:
            pytest.skip("address space randomization cannot be turned off here")
        return [line for line in output.splitlines() if "CPU time" not in line]

    first = trace(2)
    assert any("is the leader" in line for line in first)
    assert first == trace(2)
    assert first != trace(5)


def test_a_power_failure_exposes_servers_that_do_not_fsync(simulate):
    output = simulate("--server-flag=--unsafe-no-fsync", "--procedures=power-failure", "--seeds=20", "--max-failures=1", code=1)
    replay = re.search(r"replay: \S+ \S+ (.*)", output).group(1).split()
    trace = simulate(*replay, code=1)
    assert "fault: powerFailure" in trace
    assert re.search(r"FAILED at .*", output).group() in trace


def test_clients_notice_servers_that_form_separate_clusters(simulate):
    flags = ["--server-flag=--initial-cluster=", "--server-flag=--join=", "--server-flag=--bootstrap-expect=0"]
    output = simulate(*flags, "--procedures=outage", "--apis=consul", "--seed=2", code=1)
    assert re.search("was confirmed|has forked|two holders|has the token|was refused|has ended .* early", output), output

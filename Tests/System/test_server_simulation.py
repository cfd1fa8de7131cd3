"""Whole servers in the simulator: every procedure passes, a seed replays, and the checkers notice servers that are wrong."""

import os
import re
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from harness import places
from harness.servers import until


@pytest.fixture(scope="module")
def program():
    path = Path(os.environ.get("SYNOD_SIMULATOR") or Path(places.synod()).with_name("synod-sim"))
    if not path.with_name("libsimulated.so").exists():
        pytest.skip("the server simulator is not built; run `make simulator`")
    return path


@pytest.fixture(scope="module")
def simulate(program):
    server = places.synod()

    def run(*options, code=0, program=program):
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


def test_a_guest_does_not_learn_where_the_programs_are(program):
    """The length of such a path would change its addresses, and with them the rest of some runs."""
    seen = []
    command = [program, f"--server={places.synod()}", "--length=30", "--trace"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as sweep:
        try:
            # The run cannot end while nobody reads its trace.
            next(line for line in sweep.stdout if " starts " in line)
            run = subprocess.check_output(["pgrep", "-P", str(sweep.pid)], text=True).strip()

            def read_guests():
                guests = subprocess.run(["pgrep", "-P", run], capture_output=True, text=True, check=False).stdout.split()
                seen.extend(Path("/proc", guest, name).read_text() for guest in guests for name in ["cmdline", "maps"])
                return "libsimulated.so" in "".join(seen)

            until(60, read_guests, "no guest is running")
        finally:
            sweep.terminate()
    for original in [program, Path(places.synod())]:
        assert str(original.resolve().parent) not in "".join(seen)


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


@pytest.mark.parametrize(
    ("procedure", "event"),
    [
        ("revert", "has forgotten votes"),
        ("start-over", "belongs to another cluster .* reports no quorum"),
        ("drill", "Both clusters have a quorum"),
        ("recover", "has been replaced by the one that synod admin recover made"),
        ("second-cluster", "was bootstrapped by wiped members"),
    ],
)
def test_a_stale_server_meets_the_cluster(simulate, procedure, event):
    """A procedure whose servers never noticed each other would pass whatever the rules are."""
    options = [f"--procedures={procedure}", "--servers=3", "--length=1", "--trace"]
    assert any(re.search(event, simulate(*options, f"--seed={seed}")) for seed in range(1, 11))


# With these, about one seed in twenty cuts a voter off for long enough that the leader removes it.
JOINS_WITH_REMOVAL = [
    "--procedures=join", "--servers=3", "--length=1", "--server-flag=--cluster-size=3",
    "--server-flag=--member-stabilization-time=1s"]


def test_a_voter_that_is_removed_during_a_join_joins_again(simulate):
    traces = (simulate(*JOINS_WITH_REMOVAL, f"--seed={seed}", "--trace") for seed in range(1800001, 1800301))
    assert any("was removed, and starts empty" in trace for trace in traces)


def test_a_voter_that_is_removed_too_early_fails_the_run(simulate):
    sweep = ["--seed=1800012", "--seeds=300", "--max-failures=1"]
    output = simulate(*JOINS_WITH_REMOVAL, *sweep, "--server-flag=--dead-member-timeout=12s", code=1)
    assert "was removed after a short outage" in output


def test_a_server_never_runs_without_the_simulated_libc(simulate, program, tmp_path):
    folder = tmp_path / "a b's"
    folder.mkdir()
    copy = shutil.copy(program, folder)
    (folder / "libsimulated.so").write_text("damaged")
    assert "cannot be preloaded" in simulate("--server-flag=--unknown", code=2, program=copy)
    shutil.copy(program.with_name("libsimulated.so"), folder)
    output = simulate("--server-flag=--unknown", "--trace", code=1, program=copy)
    # Only the simulated libc passes a server's output on to the trace.
    assert re.search(r"s\d \| .*not defined: -unknown", output), output
    assert shlex.split(re.search("replay: (.*)", output).group(1))[0] == copy


def test_options_add_up_or_are_refused(simulate, tmp_path):
    options = ["--procedures=wipe", "--procedures=pause", "--apis=consul", "--apis=etcd", "--length=4", "--servers=5"]
    output = simulate(*options, "--server-flag=--unknown", code=1)
    assert "--procedures=pause,wipe --apis=etcd,consul --servers=5 --length=4" in output
    for option in ["--environment=A", "--environment=LD_PRELOAD=", "--server-flag=-log-level=error",
                   "--server-flag=--log-level=error", "--servers=2"]:
        assert "must be" in simulate(option, code=2)
    assert "would exceed" in simulate(f"--seed={2**64 - 1}", "--seeds=2", code=2)
    assert "there is no file" in simulate(f"--server={tmp_path}", code=2)


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_an_interrupted_sweep_leaves_nothing_behind(program, number):
    command = ["env", "--default-signal=HUP", program, f"--server={places.synod()}", "--length=30", "--trace"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as sweep:
        # The run cannot end while nobody reads its trace.
        next(line for line in sweep.stdout if " starts " in line)
        run = Path("/proc", subprocess.check_output(["pgrep", "-P", str(sweep.pid)], text=True).strip())
        directory = (run / "cwd").resolve(strict=True)
        sweep.send_signal(number)
        assert "interrupted: 0 passed, 0 failed" in sweep.stdout.read()
    assert sweep.returncode == 128 + number
    assert not run.exists() and not directory.exists()


def test_a_sweep_under_nohup_continues_after_a_hangup(program):
    command = ["nohup", program, f"--server={places.synod()}", "--procedures=faults", "--seed=2", "--length=3", "--trace"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as sweep:
        # The run cannot end while nobody reads its trace.
        next(line for line in sweep.stdout if " starts " in line)
        sweep.send_signal(signal.SIGHUP)
        assert sweep.stdout.read().endswith("\n1 passed, 0 failed\n")
    assert sweep.returncode == 0

"""`synod chubby lock` and `synod consul lock` stop all processes of the job before the lock passes on.

With SYNOD_LONG_TESTS=1, the test also waits 45 s for the next holder of a Consul lock whose holder is cut off.
"""

import contextlib
import os
import pty
import select
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator

import pytest
from harness import options, places
from harness.cells import Cell
from harness.relay import Relay
from harness.servers import free_port, until
from harness.terminal import Terminal

# Ignores the signals that ask it to stop, and holds a file lock for as long as it lives.
WORKER = """
import fcntl, os, signal, sys, time
signal.signal(signal.SIGTERM, lambda *_: os.write(1, b"asked\\n"))
signal.signal(signal.SIGHUP, signal.SIG_IGN)
file = open(sys.argv[1], "w")
fcntl.flock(file, fcntl.LOCK_EX)
file.write("working"); file.flush()
os.write(1, b"working\\n")
time.sleep(90)
"""
# Exits with an error if a worker still lives.
PROBE = "import fcntl, sys; fcntl.flock(open(sys.argv[1]), fcntl.LOCK_EX | fcntl.LOCK_NB); print('alone')"

# Makes the command that runs a shell line under the lock of that name, through that port.
LockCommand = Callable[[str, str, int], list[str]]


def chubby_lock(name: str, line: str, port: int) -> list[str]:
    return [places.synod(), "chubby", "lock", f"--endpoints=127.0.0.1:{port}", "--grace=1", f"/ls/local/{name}",
            "--", "sh", "-c", line]


def consul_lock(name: str, line: str, port: int) -> list[str]:
    return [places.synod(), "consul", "lock", f"-http-addr=127.0.0.1:{port}", "-grace=1s", "-pass-stdin", "-shell=false",
            name, "sh", "-c", line]


def python(program: str, path: str) -> str:
    return shlex.join([sys.executable, "-c", program, path])


@contextlib.contextmanager
def holder(lock: LockCommand, port: int, then: str = "wait", wrapper: str = "") -> Iterator[tuple[Terminal, str, str]]:
    """A holder whose job has a worker in the background; also the lock's name and the probe's shell line."""
    with tempfile.NamedTemporaryFile(prefix="job") as file:
        name = os.path.basename(file.name)
        with Terminal(None, *lock(name, f"{wrapper} {python(WORKER, file.name)} & {then}", port)) as first:
            first.wait("^working")
            yield first, name, python(PROBE, file.name)


def expect_alone(command: list[str]) -> None:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=90)
    assert done.stdout == "alone\n", f"the next job ran beside the first: {done.stderr[-200:]}"


only_chubby = pytest.mark.parametrize("lock", [chubby_lock])


@pytest.fixture(scope="module")
def ports():
    """The port for each lock command."""
    # Under nohup, the commands would inherit that SIGHUP is ignored.
    before, consul_port = signal.signal(signal.SIGHUP, signal.SIG_DFL), free_port()
    with Cell(1, "--chubby-lease=6s", f"--listen-consul=127.0.0.1:{consul_port}") as cell:
        yield {chubby_lock: int(cell.cell_endpoints.split(":")[1]), consul_lock: consul_port}
    signal.signal(signal.SIGHUP, before)


@pytest.fixture(params=[chubby_lock, consul_lock])
def lock(request):
    return request.param


@pytest.fixture
def port(ports, lock):
    return ports[lock]


@pytest.mark.parametrize("number, wrapper", [
    (signal.SIGTERM, ""), (signal.SIGINT, ""), (signal.SIGHUP, ""), (signal.SIGTERM, "timeout 60")])
def test_a_signal_stops_the_whole_job_first(lock: LockCommand, port: int, number: int, wrapper: str) -> None:
    with holder(lock, port, wrapper=wrapper) as (first, name, probe):
        first.process.send_signal(number)
        expect_alone(lock(name, probe, port))
        first.process.wait(30)
        until(10, lambda: "asked" in first.lines, f"the worker got no SIGTERM: {first.lines}")


@pytest.mark.parametrize("wrapper", ["", "setsid --fork"])
def test_processes_that_the_command_leaves_behind_are_stopped_first(lock: LockCommand, port: int, wrapper: str) -> None:
    with holder(lock, port, then="read line; echo got $line", wrapper=wrapper) as (first, name, probe):
        first.type("input")
        expect_alone(lock(name, probe, port))
        assert first.process.wait(30) == 0, f"the command failed: {first.lines}"
        until(10, lambda: "got input" in first.lines, f"the job did not read its standard input: {first.lines}")


@pytest.mark.parametrize("wrapper", ["", "timeout 60", "setsid --fork"])
def test_the_job_dies_with_a_holder_that_is_killed(lock: LockCommand, port: int, wrapper: str) -> None:
    with holder(lock, port, wrapper=wrapper, then="sleep 90") as (first, _, probe):
        first.kill()
        until(20, lambda: subprocess.run(["sh", "-c", probe], capture_output=True).returncode == 0, "the job outlives its holder")


@only_chubby
@pytest.mark.parametrize("then, code", [
    ("kill $PPID; sleep 90", 143), ("kill -KILL $PPID; exit 7", 7), ("kill -STOP $PPID; exit 7", 7)])
def test_the_job_is_stopped_first_when_its_watchdog_gets_a_signal(lock: LockCommand, port: int, then: str, code: int) -> None:
    """The job's parent is the watchdog."""
    with holder(lock, port, wrapper="setsid --fork", then=f"read line; {then}") as (first, name, probe):
        first.type("input")
        expect_alone(lock(name, probe, port))
        assert first.process.wait(30) == code, f"wrong exit code: {first.lines}"


def test_a_holder_that_is_cut_off_stops_its_job_in_time(lock: LockCommand, port: int) -> None:
    relay_port = free_port()
    with contextlib.closing(Relay(relay_port, port)) as relay, holder(lock, relay_port) as (first, name, probe):
        relay.fall_silent()
        if lock is chubby_lock or options.IS_LONG:
            expect_alone(lock(name, probe, port))
        first.process.wait(40)
        expect_alone(["sh", "-c", probe])
        until(10, lambda: "asked" in first.lines and "renew" in "".join(first.lines), f"no SIGTERM or no reason: {first.lines}")


@only_chubby
def test_a_suspended_job_is_not_resumed_after_its_lock_has_expired(lock: LockCommand, port: int) -> None:
    with holder(lock, port) as (first, name, probe):
        first.process.send_signal(signal.SIGTSTP)
        subprocess.run(lock(name, "true", port), check=True, timeout=90)
        first.process.send_signal(signal.SIGCONT)
        assert first.process.wait(30) == 1, f"the holder does not report the loss: {first.lines}"
        expect_alone(["sh", "-c", probe])
        assert "asked" not in first.lines, "the job ran again without its lock"


@only_chubby
def test_the_job_of_a_frozen_holder_is_killed_before_the_lock_passes_on(lock: LockCommand, port: int) -> None:
    with holder(lock, port, wrapper="setsid --fork", then="sleep 90") as (first, name, probe):
        first.process.send_signal(signal.SIGSTOP)
        expect_alone(lock(name, probe, port))
        first.process.send_signal(signal.SIGCONT)
        assert first.process.wait(30) == 1, f"the holder does not report the loss: {first.lines}"


def test_a_child_that_is_older_than_the_job_is_left_alone(lock: LockCommand, port: int) -> None:
    """Bash makes the reader of a process substitution a child of the lock command, but it is not part of the job."""
    line = f"exec {shlex.join(lock('inherited', 'echo job', port))} > >(cat; echo survived)"
    done = subprocess.run(["bash", "-c", line], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=30)
    assert done.stdout == "job\nsurvived\n", f"the reader was stopped: {done}"


@pytest.mark.parametrize("is_in_script", [False, True])
def test_the_job_uses_the_terminal(lock: LockCommand, port: int, is_in_script: bool) -> None:
    """At a shell prompt the job reads the terminal, Ctrl-Z suspends it, `fg` resumes it, and Ctrl-C stops it."""
    line = shlex.join(lock(f"terminal{is_in_script}", "while read line; do echo got-$line; done", port))
    if is_in_script:
        line = shlex.join(["sh", "-c", f"{line}; read line; echo script-$line"])
    main_side, shell_side = pty.openpty()
    shell = subprocess.Popen(["setsid", "--ctty", "bash", "--norc", "--noediting", "-i"], stdin=shell_side, stdout=shell_side,
                             stderr=shell_side, env={**os.environ, "PS1": "prompt>", "HISTFILE": "/dev/null"})
    os.close(shell_side)

    def enter(text: str, expected: str) -> None:
        os.write(main_side, text.encode())
        seen = ""
        while expected not in seen:
            assert select.select([main_side], [], [], 30)[0], f"no {expected} after {text!r}: {seen}"
            seen += os.read(main_side, 4096).decode()

    try:
        enter("", "prompt>")
        enter(f"{line}\none\n", "got-one")
        enter("\x1a", "prompt>")
        enter("fg\ntwo\n", "got-two")
        if is_in_script:
            enter("\x04three\n", "script-three")
        else:
            enter("\x03", "prompt>")
    finally:
        os.close(main_side)
        shell.kill()
        shell.wait()

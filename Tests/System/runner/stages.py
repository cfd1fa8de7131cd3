"""A stage is one command with a log, a time limit and a result."""

import dataclasses
import json
import os
import re
import signal
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

from . import results
from .results import Result

ROOT = Path(__file__).resolve().parents[3]
LOGS = ROOT / ".build-logs"
# Several times what the longest ordinary stage takes.
LIMIT_SECONDS = 600
# The time between SIGINT and SIGKILL.
GRACE_SECONDS = 30
POLL_SECONDS = 0.05
NETWORK_NAMESPACE = ("unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh")
# Build progress, and the lines that Swift Testing prints for tests that start or pass.
NOISE = re.compile(r'◇|\[\d+/\d+\]|✔ (Test|Suite) |.*" started\.$')


@dataclass(frozen=True)
class Stage:
    name: str
    command: tuple[str, ...]
    limit_seconds: float = LIMIT_SECONDS
    # A build succeeds without running a test.
    is_build: bool = False
    # Stages that name the same resource never run at the same time.
    resource: str | None = None
    # The stage runs in a new network namespace that has only a loopback interface.
    has_own_network: bool = False


class Run:
    """A stage that has been started. Its log is NAME.log and its result NAME.json, both in `logs`."""

    def __init__(self, stage: Stage, base_port: int | None = None, logs: Path = LOGS) -> None:
        self.stage, self.log = stage, logs / f"{stage.name}.log"
        self.result: Result | None = None
        self.started = time.monotonic()
        self.deadline, self.was_interrupted = self.started + stage.limit_seconds, False
        # A shell starts background jobs with SIGINT ignored, and the stage would inherit that.
        signal.signal(signal.SIGINT, signal.default_int_handler)
        # Some scripts run pytest themselves and must not inherit the state of this one.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
        if base_port is not None:
            environment["SYNOD_TEST_BASE_PORT"] = str(base_port)
        command = stage.command
        if stage.has_own_network:
            # harness.places.online() reads this to install third-party clients.
            environment.setdefault("SYNOD_TEST_OUTER_NETWORK", f"/proc/{os.getpid()}/ns/net")
            command = (*NETWORK_NAMESPACE, *command)
        logs.mkdir(exist_ok=True)
        # If this process dies, the stage counts as failed.
        self._save(Result(stage.name, failed=1))
        with self.log.open("wb") as log:
            # Through env, a missing executable is a failed stage like any other.
            self.process = subprocess.Popen(
                ["env", *command], cwd=ROOT, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def poll(self) -> Result | None:
        """Enforces the time limit, and returns the result once the stage has exited."""
        if self.result:
            return self.result
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        if pid:
            self.process.returncode = os.waitstatus_to_exitcode(status)
            self._record(usage.ru_utime + usage.ru_stime)
        elif time.monotonic() > self.deadline:
            # Python turns SIGINT into an exception, so a script stops its servers and prints where it was.
            os.kill(self.process.pid, signal.SIGKILL if self.was_interrupted else signal.SIGINT)
            self.deadline, self.was_interrupted = time.monotonic() + GRACE_SECONDS, True
        return self.result

    def wait(self) -> Result:
        while not (result := self.poll()):
            time.sleep(POLL_SECONDS)
        return result

    def report(self) -> str:
        """The log of the finished stage between a heading and its counts."""
        result = self.wait()
        lines = [line for line in self._text().splitlines() if not NOISE.match(line)]
        outcome = f"{result.passed} passed, {result.failed} failed, {result.skipped} skipped"
        if self.stage.is_build:
            lines, outcome = (lines[-40:], "failed") if result.failed else ([x for x in lines if "notice:" in x], "done")
        return "\n".join([
            f"=== {result.name}: {' '.join(self.stage.command)}", *lines,
            f"=== {result.name}: {outcome} in {result.wall_seconds:.0f} s ({result.cpu_seconds:.0f} s of CPU)"])

    def _text(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")

    def _record(self, cpu_seconds: float) -> None:
        name, text, seconds = self.stage.name, self._text(), time.monotonic() - self.started
        passed, failed, skipped = (0, 0, 0) if self.stage.is_build else results.counts(text)
        problems = []
        if self.was_interrupted:
            problems = [f"{name} was stopped after {seconds:.0f} s"]
            problems += [f"not finished: {test}" for test in results.unfinished(text)]
        elif self.process.returncode != 0 and not failed:
            problems = [f"{name} exited with {self.process.returncode}", *results.traps(text)]
            problems += [f"not finished: {test}" for test in results.unfinished(text)]
        elif passed + failed + skipped == 0 and not self.stage.is_build:
            problems = [f"{name} ran no test"]
        if problems:
            failed = max(failed, 1)
            with self.log.open("a", encoding="utf-8") as log:
                print("", *problems, sep="\n", file=log)
        self.result = Result(name, passed, failed, skipped, round(seconds, 2), round(cpu_seconds, 2))
        self._save(self.result)

    def _save(self, result: Result) -> None:
        self.log.with_suffix(".json").write_text(json.dumps(dataclasses.asdict(result)) + "\n", encoding="utf-8")

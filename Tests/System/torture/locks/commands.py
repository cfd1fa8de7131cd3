"""Contenders that are a process of `etcdctl lock` or `consul lock`."""

import abc
import contextlib
import os
import select
import signal
import subprocess
import threading
import time
from pathlib import Path

from .contender import Contender, Placement
from .libraries import LIBRARIES, SESSION_SECONDS
from .stalls import StallMeter

POLL_SECONDS, RETRY_SECONDS, RELEASE_SECONDS = 0.1, 3, 5


class CommandContender(Contender):
    """The command writes its first output when it has the lock. At a notice, its output ends or says `notice`."""

    def __init__(self, placement: Placement, command: list[str], log: Path) -> None:
        library = LIBRARIES[placement.library]
        super().__init__(placement, StallMeter(lambda: library.depends_on_agent and placement.members[0].is_paused))
        self._command, self._log = [*command, *self.arguments(placement.endpoints(library.port))], log
        self._stopping = threading.Event()
        threading.Thread(target=self._run, daemon=True).start()

    @abc.abstractmethod
    def arguments(self, endpoints: str) -> list[str]: ...

    @abc.abstractmethod
    def release(self, process: subprocess.Popen[bytes]) -> None: ...

    def stop(self) -> None:
        self._stopping.set()

    def _run(self) -> None:
        while True:
            self._attempt()
            if self.periods or self._stopping.wait(RETRY_SECONDS):
                return self.stopped.set()

    def _attempt(self) -> None:
        # Neither a proxy nor the user's own settings may redirect the command.
        environment = {"PATH": os.environ["PATH"], "ETCDCTL_API": "3"}
        with self._log.open("ab") as log, subprocess.Popen(
            self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, env=environment, start_new_session=True
        ) as process:
            assert process.stdout
            self.meter.process = process.pid
            self._observe(process.stdout.fileno())
            if self.periods:
                self.stopped.set()
                self.release(process)
                select.select([exited := os.pidfd_open(process.pid)], [], [], RELEASE_SECONDS)
                os.close(exited)
            self.meter.process = None
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)

    def _observe(self, output: int) -> None:
        """A period ends at the last moment at which the command is known not to have given notice."""
        believed = 0.0
        while not self._stopping.is_set():
            asked = time.monotonic()
            if not select.select([output], [], [], POLL_SECONDS)[0]:
                believed = asked + POLL_SECONDS
                continue
            text = os.read(output, 4096)
            if text and not self.periods:
                believed = time.monotonic()
                self.begin_period(believed)
            if not text or b"notice" in text:
                return self.end_period(believed, is_notice=True)
        self.end_period(believed, is_notice=False)


class EtcdctlContender(CommandContender):
    """`etcdctl lock` prints its key, and exits when its session ends. It has no child command, which it would never tell."""

    def arguments(self, endpoints: str) -> list[str]:
        return [f"--endpoints={endpoints}", "lock", f"--ttl={SESSION_SECONDS}", self.placement.lock]

    def release(self, process: subprocess.Popen[bytes]) -> None:
        os.kill(process.pid, signal.SIGTERM)


class ConsulContender(CommandContender):
    """The child runs until its input ends, or until `consul lock` sends it SIGTERM."""

    def arguments(self, endpoints: str) -> list[str]:
        child = "trap 'echo notice; exit' TERM; echo held; read -r line; exit 0"
        return ["lock", f"-http-addr={endpoints}", "-pass-stdin", "-shell=false", self.placement.lock, "sh", "-c", child]

    def release(self, process: subprocess.Popen[bytes]) -> None:
        assert process.stdin
        process.stdin.close()

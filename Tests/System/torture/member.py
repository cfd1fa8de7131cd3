"""One server process under a supervisor, which records every exit that the run did not cause and restarts the process."""

import contextlib
import os
import signal
import subprocess
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from .clock import Clock
from .disk import Disk
from .network import Host

ETCD_PORT, PEER_PORT, ZOOKEEPER_PORT, CONSUL_PORT, CHUBBY_PORT = 2379, 2380, 2181, 8500, 2390
RESTART_DELAY_SECONDS = 0.5


@dataclass(frozen=True)
class Exit:
    member: str
    # Negative for a signal.
    code: int
    # The end of what this process logged.
    last_lines: list[str]


class Member:
    def __init__(self, name: str, host: Host, disk: Disk, clock: Clock | None, log: Path, command: list[str]) -> None:
        self.name, self.host, self.disk, self.clock, self.log, self.command = name, host, disk, clock, log, command
        self.exits: list[Exit] = []
        self.is_paused = False
        # None while the run wants the member to be down.
        self._process: subprocess.Popen[bytes] | None = None
        self._lock = threading.RLock()
        log.touch()

    def start(self) -> None:
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("ETCD_", "SYNOD_"))}
        if self.clock:
            environment.update(self.clock.environment)
        with self._lock, self.log.open("ab") as log:
            assert self._process is None, f"{self.name} is already running"
            start, self.is_paused = self.log_size(), False
            self._process = subprocess.Popen(
                [*self.host.enter, *self.command], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env=environment, start_new_session=True)
            threading.Thread(target=self._supervise, args=(self._process, start), daemon=True).start()

    def _supervise(self, process: subprocess.Popen[bytes], log_start: int) -> None:
        process.wait()
        with self._lock:
            if self._process is not process:
                return
            self._note_exit(process, log_start)
        time.sleep(RESTART_DELAY_SECONDS)
        with self._lock:
            if self._process is process:
                self._process = None
                self.start()

    def _note_exit(self, process: subprocess.Popen[bytes], log_start: int) -> None:
        self.exits.append(Exit(self.name, process.returncode, self.log_since(log_start).splitlines()[-10:]))

    def send_signal(self, number: signal.Signals) -> None:
        with self._lock:
            if self._process:
                self._process.send_signal(number)
                self.is_paused = number == signal.SIGSTOP

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Runs the block when all threads have stopped, so that the files do not change."""
        with self._lock:
            self.send_signal(signal.SIGSTOP)
            if self._process:
                with contextlib.suppress(ChildProcessError):
                    os.waitid(os.P_PID, self._process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            try:
                yield
            finally:
                self.send_signal(signal.SIGCONT)

    def stop(self, number: signal.Signals = signal.SIGKILL) -> None:
        """Ends the process and keeps it down. A crash or a hang during a graceful shutdown is recorded as an exit."""
        with self._lock:
            process, self._process = self._process, None
            if process is None or process.poll() is not None:
                return
            start = self.log_size()
            process.send_signal(number)
            try:
                process.wait(30)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
            if process.returncode < 0 and process.returncode != -number:
                self._note_exit(process, start)

    def log_size(self) -> int:
        return self.log.stat().st_size

    def log_since(self, offset: int) -> str:
        with self.log.open("rb") as log:
            log.seek(offset)
            return log.read().decode(errors="replace")

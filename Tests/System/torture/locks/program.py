"""Contenders inside a long-lived process from `programs`, each with its own client and session.

The process reads `start NUMBER LOCK ENDPOINTS SESSION_SECONDS` and `stop NUMBER`. It writes `NUMBER EVENT NANOSECONDS` with
the time of the machine's monotonic clock. The events are `held`, `notice` when the library says that the lock may be lost,
and `stopped`, which it writes before it releases anything.
"""

import contextlib
import itertools
import subprocess
import threading
from pathlib import Path

from .contender import Contender, Placement
from .libraries import LIBRARIES, SESSION_SECONDS
from .stalls import StallMeter


class ProgramContender(Contender):
    def __init__(self, placement: Placement, program: "Program", number: str) -> None:
        super().__init__(placement, program.meter)
        self._program, self._number = program, number

    def stop(self) -> None:
        self._program.send(f"stop {self._number}")


class Program:
    def __init__(self, command: list[str], log: Path) -> None:
        with log.open("ab") as errors:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True, bufsize=1,
                start_new_session=True)
        self.meter = StallMeter()
        self.meter.process = self.process.pid
        self._contenders: dict[str, Contender] = {}
        self._numbers = itertools.count()
        threading.Thread(target=self._read_events, daemon=True).start()

    def start(self, placement: Placement) -> Contender:
        number = str(next(self._numbers))
        contender = self._contenders[number] = ProgramContender(placement, self, number)
        endpoints = placement.endpoints(LIBRARIES[placement.library].port)
        self.send(f"start {number} {placement.lock} {endpoints} {SESSION_SECONDS}")
        return contender

    def send(self, line: str) -> None:
        assert self.process.stdin
        # The contenders of a process that has exited never report that they have stopped, which is a violation.
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(line + "\n")

    def _read_events(self) -> None:
        assert self.process.stdout
        for line in self.process.stdout:
            number, event, nanoseconds = line.split()
            if not (contender := self._contenders.get(number)):
                continue
            if event == "held":
                contender.begin_period(int(nanoseconds) / 1e9)
            else:
                contender.end_period(int(nanoseconds) / 1e9, is_notice=event == "notice")
            if event == "stopped":
                self._contenders.pop(number).stopped.set()

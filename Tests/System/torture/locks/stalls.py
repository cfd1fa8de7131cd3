"""Measures how long a lock holder's process was unable to run. No server can tell such a holder anything in time."""

import os
import time
from collections.abc import Callable

from ..history import Stall

SAMPLE_SECONDS = 0.5


def _thread_times(process: int) -> dict[str, tuple[float, bool]]:
    """For each thread, the seconds that it has waited for a CPU, and whether it is asleep because it has nothing to do."""
    found: dict[str, tuple[float, bool]] = {}
    try:
        threads = os.listdir(f"/proc/{process}/task")
    except OSError:
        return found
    for thread in threads:
        try:
            with open(f"/proc/{process}/task/{thread}/stat", "rb", buffering=0) as file:
                is_idle = file.read(512).rpartition(b") ")[2][:1] in (b"S", b"Z")
            found[thread] = (0, is_idle)
            with open(f"/proc/{process}/task/{thread}/schedstat", "rb", buffering=0) as file:
                found[thread] = (int(file.read(128).split()[1]) / 1e9, is_idle)
        except (OSError, IndexError):
            # The thread has ended, or the kernel keeps no such statistics.
            continue
    return found


class StallMeter:
    def __init__(self, is_agent_frozen: Callable[[], bool] = lambda: False) -> None:
        self.process: int | None = None
        self.stalls: list[Stall] = []
        self._is_agent_frozen = is_agent_frozen
        self._sampled = time.monotonic()
        self._threads: dict[str, tuple[float, bool]] = {}

    def sample(self, lateness: float) -> None:
        """Call it every SAMPLE_SECONDS. `lateness` is how much the caller overslept, as when the machine stood still."""
        threads = _thread_times(self.process) if self.process else {}
        start, self._sampled = self._sampled, time.monotonic()
        elapsed = self._sampled - start
        seconds = elapsed if self._is_agent_frozen() else lateness
        for thread, (waited, is_idle) in threads.items():
            waited_before, was_idle = self._threads.get(thread, (0, True))
            # The kernel adds a wait only when it ends, and does not count a stop or a wait for the disk.
            is_stuck = not is_idle and not was_idle and waited == waited_before
            seconds = max(seconds, elapsed if is_stuck else waited - waited_before)
        self._threads = threads
        if seconds > 0.001:
            self.stalls.append(Stall(start, self._sampled, min(seconds, elapsed + SAMPLE_SECONDS)))

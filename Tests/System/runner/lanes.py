"""Runs stages in parallel lanes. A stage has its own network namespace, or else its own range of ports."""

import os
import time
from collections.abc import Callable, Generator
from pathlib import Path

from .stages import LOGS, POLL_SECONDS, Run, Stage

BASE_PORT = 14000
PORTS_PER_LANE = 3000
# From this port upward, Linux assigns source ports to outgoing connections.
FIRST_EPHEMERAL_PORT = 32768
# An extra lane starts a stage only if at least this share of the machine's CPU time was idle during the last sample.
IDLE_SHARE = 0.4
SAMPLE_SECONDS = 2.0
# After Ctrl-C, the stages have received SIGINT from the terminal. They get this long to clean up before another one.
CLEANUP_SECONDS = 5


def base_ports() -> list[int]:
    """The first port of each range that fits below the ephemeral ports. There is always one range."""
    first = int(os.environ.get("SYNOD_TEST_BASE_PORT", BASE_PORT))
    return list(range(first, FIRST_EPHEMERAL_PORT - PORTS_PER_LANE + 1, PORTS_PER_LANE)) or [first]


class IdleSampler:
    """Returns True at most once per sample, and only if the machine had CPU time to spare during that sample."""

    def __init__(self) -> None:
        self.time, self.ticks = time.monotonic(), self._ticks()

    def __call__(self) -> bool:
        if time.monotonic() - self.time < SAMPLE_SECONDS:
            return False
        idle, total = self.ticks
        self.time, self.ticks = time.monotonic(), self._ticks()
        return self.ticks[0] - idle > IDLE_SHARE * (self.ticks[1] - total)

    @staticmethod
    def _ticks() -> tuple[int, int]:
        """Spare and total CPU time. Time used at a lowered priority is spare; waiting for the disk is not."""
        ticks = [int(field) for field in Path("/proc/stat").read_text(encoding="ascii").split()[1:9]]
        return ticks[1] + ticks[3], sum(ticks)


def run(stages: list[Stage], lanes: int, extra_lanes: int = 0, is_idle: Callable[[], bool] | None = None,
        logs: Path = LOGS) -> Generator[Run, None, None]:
    """Starts the stages in the given order, and yields each one when it has finished."""
    is_idle = is_idle or IdleSampler()
    waiting, ports = list(stages), base_ports()
    # The first port of each running stage, or None if the stage has its own network.
    running: dict[Run, int | None] = {}
    try:
        while waiting or running:
            taken = {one.stage.resource for one in running} - {None}
            stage = next((stage for stage in waiting if stage.resource not in taken), None)
            # Sampling on every pass keeps the sample recent.
            may_start = len(running) < lanes + (extra_lanes if is_idle() else 0)
            port = next((port for port in ports if port not in running.values()), None)
            if stage and may_start and (port or stage.has_own_network):
                waiting.remove(stage)
                if stage.has_own_network:
                    running[Run(stage, ports[0], logs)] = None
                else:
                    running[Run(stage, port, logs)] = port
                continue
            time.sleep(POLL_SECONDS)
            for finished in [one for one in running if one.poll()]:
                del running[finished]
                yield finished
    finally:
        for one in running:
            one.deadline = min(one.deadline, time.monotonic() + CLEANUP_SECONDS)
        for one in running:
            one.wait()

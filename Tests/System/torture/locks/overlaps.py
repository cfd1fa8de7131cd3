"""The check that no two applications believe at once that they hold the same lock."""

import itertools
from collections.abc import Iterator
from dataclasses import dataclass

from ..history import Belief
from .libraries import LIBRARIES, SESSION_SECONDS
from .stalls import SAMPLE_SECONDS


@dataclass(frozen=True)
class Overlap:
    first: Belief
    second: Belief

    @property
    def seconds(self) -> float:
        return min(self.first.end, self.second.end) - self.second.start

    @property
    def stalled_seconds(self) -> float:
        """How long the two were unable to run. A stall up to one session earlier can have delayed a client's timers."""
        start, end = self.second.start - SESSION_SECONDS, self.second.start + self.seconds + SAMPLE_SECONDS
        # Contenders in one process have the same stalls.
        stalls = {*self.first.stalls, *self.second.stalls}
        return sum(stall.seconds for stall in stalls if start < stall.end and stall.start < end)


def overlaps(beliefs: list[Belief]) -> Iterator[Overlap]:
    for _, of_lock in itertools.groupby(sorted(beliefs, key=lambda one: (one.lock, one.start)), lambda one: one.lock):
        for first, second in itertools.combinations(of_lock, 2):
            if second.start < first.end:
                yield Overlap(first, second)


def two_holders(beliefs: list[Belief]) -> list[str]:
    violations = []
    for overlap in overlaps(beliefs):
        first, second, allowed = overlap.first, overlap.second, LIBRARIES[overlap.first.library].allowed_overlap_seconds
        if overlap.seconds > allowed + overlap.stalled_seconds:
            violations.append(
                f"two lock holders: {first.lock} for {overlap.seconds:.2f} s ({allowed:g} s allowed, and "
                f"{overlap.stalled_seconds:.2f} s for stalls): {_describe(first)}, and {_describe(second)}")
    return violations


def idle_libraries(beliefs: list[Belief], libraries: list[str]) -> list[str]:
    held = {belief.library for belief in beliefs}
    return [f"no progress: {library} never held a lock" for library in libraries if library not in held]


def _describe(belief: Belief) -> str:
    ending = "a notice" if belief.is_ended_by_notice else "the end of the round"
    return f"{belief.holder} held it from {belief.start:.2f} until {ending} at {belief.end:.2f}"

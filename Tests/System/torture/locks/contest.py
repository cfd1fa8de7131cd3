"""The locks of one round. Each has a holder before the fault begins, and a rival that waits for it.

| Layout | The holder knows | The rival knows |
|---|---|---|
| `pinned` | only the member that the fault strikes | the other members |
| `roaming` | all members, and starts at that one | the other members |
| `bystander` | the other members | only the member that the fault strikes |
| `remote` | all members, from a host that can be cut off | all members |
"""

import math
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from ..health import wait_for
from ..history import Belief
from ..member import Member
from .contender import Contender, Placement
from .launcher import Launcher
from .libraries import LIBRARIES


def placements(library: str, layout: str, lock: str, target: Member, others: list[Member]) -> list[Placement]:
    """The holder and the rival. A client that has one agent can neither move nor notice that it is cut off."""
    has_agent, everyone = LIBRARIES[library].depends_on_agent, [target, *others]
    if has_agent and layout in ("roaming", "remote"):
        return []
    rest = others[:1] if has_agent else others
    holder, rival = {
        "pinned": ([target], rest), "roaming": (everyone, rest), "bystander": (rest, [target]),
        "remote": (everyone, everyone)}[layout]
    return [Placement(library, lock, holder, is_remote=layout == "remote"), Placement(library, lock, rival)]


@dataclass
class ContestedLock:
    layout: str
    holder: Contender
    rival_placement: Placement
    rival: Contender | None = None

    @property
    def contenders(self) -> list[Contender]:
        return [self.holder, self.rival] if self.rival else [self.holder]

    @property
    def must_pass_on(self) -> bool:
        """Whether the holder has no way to keep its session through a long partition."""
        return self.layout == "remote" or (
            self.layout == "pinned" and not LIBRARIES[self.holder.placement.library].follows_leader)


class Contest:
    def __init__(
        self, launcher: Launcher, name: str, layouts: Sequence[str], target: Member, others: list[Member], is_leader: bool
    ) -> None:
        self._launcher, self._is_leader = launcher, is_leader
        self._fault_start = math.inf
        self.locks = [
            ContestedLock(layout, launcher.start(pair[0]), pair[1])
            for library in launcher.commands for layout in layouts
            if (pair := placements(library, layout, f"{library}-{name}-{layout}", target, others))]

    def wait_for_holders(self, seconds: float) -> str | None:
        def problem() -> str | None:
            waiting = [lock.holder.placement.lock for lock in self.locks if not lock.holder.periods]
            return f"no client got the free lock {', '.join(waiting)}" if waiting else None

        return wait_for(seconds, problem)

    def start_rivals(self) -> None:
        for lock in self.locks:
            lock.rival = self._launcher.start(lock.rival_placement)

    def note_fault(self) -> None:
        self._fault_start = min(self._fault_start, time.monotonic())

    def wait_for_takeovers(self, seconds: float) -> str | None:
        def problem() -> str | None:
            kept = [
                lock.holder.placement.lock for lock in self.locks
                if lock.must_pass_on and not (lock.rival and lock.rival.periods)]
            return f"{', '.join(kept)} did not pass on within {seconds:.0f} s" if kept else None

        return wait_for(seconds, problem)

    def finish(self, seconds: float) -> tuple[list[Belief], list[str]]:
        """Stops all contenders. Returns what they believed, and the errors of the clients."""
        contenders = [contender for lock in self.locks for contender in lock.contenders]
        stopping = time.monotonic()
        for contender in contenders:
            contender.stop()
        errors = [
            f"client error: {contender.placement.library} has crashed or hangs; see {contender.placement.library}.log"
            for contender in contenders if not contender.stopped.wait(max(0, stopping + seconds - time.monotonic()))]
        self._launcher.forget_contenders()
        beliefs = [
            belief for lock in self.locks for contender in lock.contenders
            for belief in self._beliefs(lock, contender, stopping)]
        return beliefs, sorted(set(errors))

    def _beliefs(self, lock: ContestedLock, contender: Contender, stopping: float) -> Iterable[Belief]:
        placement = contender.placement
        is_at_target = lock.layout != "bystander" and (self._is_leader or not LIBRARIES[placement.library].follows_leader)
        is_exposed = contender is lock.holder and (placement.is_remote or is_at_target)
        for period in contender.periods:
            if period.end is not None:
                yield Belief(
                    placement.library, placement.lock, str(placement), period.start, period.end, period.is_ended_by_notice,
                    is_struck=is_exposed and period.start < self._fault_start <= period.end,
                    knows_one_member=len(placement.members) == 1,
                    is_takeover=contender is lock.rival and period is contender.periods[0] and period.start < stopping,
                    stalls=tuple(stall for stall in contender.meter.stalls[-1000:] if stall.end > period.start))

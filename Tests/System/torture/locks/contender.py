"""One application that wants one lock, and the periods in which it believed that it held it."""

import abc
import threading
from dataclasses import dataclass

from ..member import Member
from .stalls import StallMeter


@dataclass(frozen=True)
class Placement:
    library: str
    lock: str
    # The members that the client knows, in the order in which it tries them.
    members: list[Member]
    # Whether it runs on the host that a fault can cut off from all members.
    is_remote: bool = False

    def endpoints(self, port: int) -> str:
        return ",".join(f"{member.host.address}:{port}" for member in self.members)

    def __str__(self) -> str:
        return f"{'a remote' if self.is_remote else 'a'} client of {', '.join(member.name for member in self.members)}"


@dataclass
class Period:
    start: float
    # None while it lasts.
    end: float | None = None
    is_ended_by_notice: bool = False


class Contender(abc.ABC):
    """Tries until it has the lock, and keeps it until it is stopped. A ZooKeeper client that reconnects has several periods.

    A start is never recorded before it has happened, so a busy recorder can only shorten a period at that end.
    """

    def __init__(self, placement: Placement, meter: StallMeter) -> None:
        self.placement, self.meter = placement, meter
        self.periods: list[Period] = []
        self.stopped = threading.Event()

    @property
    def is_holding(self) -> bool:
        return bool(self.periods) and self.periods[-1].end is None

    def begin_period(self, moment: float) -> None:
        self.periods.append(Period(moment))

    def end_period(self, moment: float, is_notice: bool) -> None:
        if self.is_holding:
            self.periods[-1].end, self.periods[-1].is_ended_by_notice = moment, is_notice

    @abc.abstractmethod
    def stop(self) -> None:
        """Ends the belief and then releases the lock, in the background. `stopped` is set when the periods are final."""

"""The time that a virtual machine's host takes from its cores. Requests wait for it, and no server is to blame."""

from typing import NamedTuple


class Ticks(NamedTuple):
    busy: int
    stolen: int


def ticks() -> Ticks:
    with open("/proc/stat") as file:
        user, nice, system, _, _, interrupts, soft_interrupts, stolen = map(int, file.readline().split()[1:9])
    return Ticks(user + nice + system + interrupts + soft_interrupts, stolen)


def percent_since(before: Ticks) -> float:
    """Of the time in which a core had work."""
    now = ticks()
    busy, stolen = now.busy - before.busy, now.stolen - before.stolen
    return 100 * stolen / max(busy + stolen, 1)

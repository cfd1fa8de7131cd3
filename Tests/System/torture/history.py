"""What the clients observed. All times are seconds on this machine's monotonic clock."""

import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Literal


@dataclass(frozen=True, slots=True)
class Operation:
    api: str
    kind: Literal["write", "read"]
    key: str
    # Every written value is unique. A read has None if the key does not exist or the read failed.
    value: str | None
    start: float
    # None if the request failed. A failed write may take effect at any later time.
    end: float | None
    member: str = ""


@dataclass(frozen=True, slots=True)
class LockHold:
    """A hold by the run's own clients, which never renew a session.

    It lasts from the response that granted the lock until the client began to release it or its session could have expired.
    """

    api: str
    client: int
    start: float
    end: float


@dataclass(frozen=True, slots=True)
class Stall:
    """Between `start` and `end`, a process was unable to run for `seconds`."""

    start: float
    end: float
    seconds: float


@dataclass(frozen=True, slots=True)
class Belief:
    """A hold by a real client library: from its grant until its notice that the lock may be lost, or until the release."""

    library: str
    lock: str
    holder: str
    start: float
    end: float
    is_ended_by_notice: bool = False
    # A fault began during the hold, and hit the holder's member or its network.
    is_struck: bool = False
    knows_one_member: bool = False
    # A rival got the lock although the first holder had not released it.
    is_takeover: bool = False
    stalls: tuple[Stall, ...] = ()


def append_records(file: Path, records: Iterable[Operation | LockHold | Belief]) -> None:
    with file.open("a") as output:
        output.writelines(json.dumps(asdict(record)) + "\n" for record in records)


@dataclass
class History:
    operations: list[Operation] = field(default_factory=list)
    holds: list[LockHold] = field(default_factory=list)

    def save(self, folder: Path) -> None:
        append_records(folder / "operations.jsonl", self.operations)
        append_records(folder / "locks.jsonl", self.holds)

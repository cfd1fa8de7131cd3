"""What the clients observed. All times are seconds on this machine's monotonic clock."""

import json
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
    """From the response that granted the lock until the client began to release it or its session could have expired."""

    api: str
    client: int
    start: float
    end: float


@dataclass
class History:
    operations: list[Operation] = field(default_factory=list)
    holds: list[LockHold] = field(default_factory=list)

    def save(self, folder: Path) -> None:
        for name, records in (("operations", self.operations), ("locks", self.holds)):
            with (folder / f"{name}.jsonl").open("w") as file:
                file.writelines(json.dumps(asdict(record)) + "\n" for record in records)

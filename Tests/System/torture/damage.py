"""Changes one byte in a member's files.

The file is chosen first, and then a part that is in use. A uniform choice among all bytes would hit little but the zeros
that the WAL and the store preallocate.
"""

import os
import random
import re
from dataclasses import dataclass
from pathlib import Path

from . import wal

# All other kinds of file have the weight 1.
WEIGHTS = {"store-N/data.mdb": 5, "log/N.wal": 5}


@dataclass(frozen=True)
class Flip:
    path: Path
    offset: int
    mask: int

    def __str__(self) -> str:
        return f"byte {self.offset} of {self.path.parent.name}/{self.path.name} ^ {self.mask:#04x}"


def file_kind(path: Path, data: Path) -> str:
    return re.sub(r"\d[0-9a-f]*", "N", str(path.relative_to(data)))


def flip(path: Path, offset: int, chance: random.Random) -> Flip:
    """Changes one bit or several bits of the byte in place, so that a running member sees it in its memory map."""
    mask = 1 << chance.randrange(8) if chance.random() < 0.5 else chance.randrange(1, 256)
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ mask]), offset)
    return Flip(path, offset, mask)


def flip_in_record(record: wal.Record, chance: random.Random) -> Flip:
    span = wal.FRAME_HEADER.size if chance.random() < 0.25 else record.size
    return flip(record.segment, record.offset + chance.randrange(span), chance)


def _flip_in_segment(segment: Path, chance: random.Random) -> Flip:
    records, draw = wal.records(segment), chance.random()
    if draw < 0.1 or not records:
        return flip(segment, chance.randrange(wal.SEGMENT_HEADER_BYTES), chance)
    # Damage to the last records is the hardest to tell from a write that a crash interrupted.
    return flip_in_record(chance.choice(records[-2:] if draw < 0.35 else records), chance)


def _flip_in_file(path: Path, chance: random.Random) -> Flip:
    with path.open("rb") as file:
        content = file.read(64 << 20)
    used = len(content.rstrip(b"\0")) or len(content)
    offsets = [chance.randrange(used) for _ in range(50 if chance.random() < 0.8 else 1)]
    return flip(path, next((offset for offset in offsets if content[offset]), offsets[0]), chance)


def flip_random_byte(data: Path, chance: random.Random) -> Flip:
    while True:
        try:
            kinds: dict[str, list[Path]] = {}
            for path in sorted(data.rglob("*")):
                if path.is_file() and path.stat().st_size > 0:
                    kinds.setdefault(file_kind(path, data), []).append(path)
            [kind] = chance.choices(list(kinds), [WEIGHTS.get(kind, 1) for kind in kinds])
            return (_flip_in_segment if kind == "log/N.wal" else _flip_in_file)(chance.choice(kinds[kind]), chance)
        except FileNotFoundError:
            # A running member has removed the file meanwhile.
            continue

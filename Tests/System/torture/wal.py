"""Locates the records in a member's WAL. `Frame.swift` and `SegmentHeader.swift` define the format."""

import os
import struct
from dataclasses import dataclass
from pathlib import Path

SEGMENT_BYTES, SEGMENT_HEADER_BYTES, NONCE_OFFSET = 64 << 20, 4096, 104
# The length of the payload, and the nonce of the segment.
FRAME_HEADER = struct.Struct("<I20x8s")


@dataclass(frozen=True)
class Record:
    segment: Path
    offset: int
    size: int

    def read(self) -> bytes:
        with self.segment.open("rb") as file:
            return os.pread(file.fileno(), self.size, self.offset)


def segments(data: Path) -> list[Path]:
    return sorted((data / "log").glob("0*.wal"))


def is_trimmed(data: Path) -> bool:
    return all(int(segment.stem, 16) > 1 for segment in segments(data))


def records(segment: Path) -> list[Record]:
    found = []
    with segment.open("rb") as file:
        nonce, offset = os.pread(file.fileno(), 8, NONCE_OFFSET), SEGMENT_HEADER_BYTES
        while len(header := os.pread(file.fileno(), FRAME_HEADER.size, offset)) == FRAME_HEADER.size:
            length, frame_nonce = FRAME_HEADER.unpack(header)
            if frame_nonce != nonce:
                break
            found.append(Record(segment, offset, (FRAME_HEADER.size + length + 7) & ~7))
            offset += found[-1].size
    return found

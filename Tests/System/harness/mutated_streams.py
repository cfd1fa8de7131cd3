"""Damages valid byte streams at random."""

import struct


def mutated(chance, streams):
    """One of the streams, wrong in a few places, or bytes out of nowhere."""
    if chance.random() < 0.15 or not streams:
        return chance.randbytes(chance.randrange(1, 600))
    data = bytearray(chance.choice(streams))
    if len(data) > 60_000:
        start = chance.randrange(len(data) - 60_000)
        data = data[: chance.randrange(200)] + data[start : start + 60_000]
    for _ in range(chance.randrange(1, 8)):
        at = chance.randrange(max(1, len(data)))
        kind = chance.randrange(6)
        if kind == 0:
            data[at : at + 1] = chance.randbytes(1)
        elif kind == 1:
            del data[at : at + chance.randrange(1, 20)]
        elif kind == 2:
            data[at:at] = chance.randbytes(chance.randrange(1, 20))
        elif kind == 3:
            data[at:at] = data[at : at + chance.randrange(1, 200)]
        elif kind == 4:
            data[at : at + 4] = struct.pack(">I", chance.choice([0, 1, 0x7FFFFFFF, 0xFFFFFFFF, 1 << 24]))
        elif len(data) > 1:
            del data[chance.randrange(1, len(data)) :]
        if not data:
            data += b"\0"
    return bytes(data)

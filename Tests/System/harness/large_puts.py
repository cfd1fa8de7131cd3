"""Puts of large values over gRPC, which a debug build decodes much faster than JSON."""

import struct
from collections.abc import Iterable

from .http2 import DATA, END_STREAM, FRAME_BYTES, Connection, field, frame
from .servers import Member


def put_large(member: Member, keys: Iterable[str], value_bytes: int = 1_000_000) -> None:
    """One put at a time, so that the server's flow control window is never exceeded."""
    connection = Connection("127.0.0.1", member.client_port, timeout=60)
    # The larger window applies once the client has acknowledged the server's settings.
    connection.call("/etcdserverpb.KV/Range", field(1, b"k"))
    for key in keys:
        message = field(1, key.encode()) + field(2, b"v" * value_bytes)
        body = b"\0" + struct.pack(">I", len(message)) + message
        stream = connection.begin("/etcdserverpb.KV/Put")
        for start in range(0, len(body), FRAME_BYTES):
            flags = END_STREAM if start + FRAME_BYTES >= len(body) else 0
            connection.socket.sendall(frame(DATA, flags, stream, body[start : start + FRAME_BYTES]))
        connection.finish(stream)
    connection.close()

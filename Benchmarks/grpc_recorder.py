"""A loopback proxy that records the gRPC request messages that clients send to one server without TLS.

It only observes the frames and forwards every byte unchanged, so it needs the decoding half of HPACK and nothing else of an
HTTP/2 library.
"""

import contextlib
import socket
import threading
from collections.abc import Iterator
from typing import NamedTuple

PREFACE_BYTES, FRAME_HEADER_BYTES, MESSAGE_HEADER_BYTES = 24, 9, 5
DATA, HEADERS = 0, 1
STATIC_TABLE_SIZE = 61
# HPACK's Huffman code (RFC 7541, appendix B) is canonical, so the symbols of each length define it. A path needs no others.
SYMBOLS = {5: "012aceiost", 6: " %-./3456789=A_bdfghlmnpru", 7: ":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz"}


class Request(NamedTuple):
    method: str
    message: bytes


def huffman_codes() -> Iterator[tuple[str, str]]:
    code = 0
    for length, symbols in SYMBOLS.items():
        for symbol in symbols:
            yield f"{code:0{length}b}", symbol
            code += 1
        code <<= 1


CODES = dict(huffman_codes())


def huffman_decoded(data: bytes) -> str:
    """The text up to the first symbol that is not in SYMBOLS."""
    text, code = "", ""
    for bit in "".join(f"{byte:08b}" for byte in data):
        code += bit
        if code in CODES:
            text, code = text + CODES[code], ""
    return text


def read_integer(data: Iterator[int], first: int, bits: int) -> int:
    value = first & (limit := (1 << bits) - 1)
    if value == limit:
        for place, byte in enumerate(data):
            value += (byte & 0x7F) << 7 * place
            if byte < 0x80:
                break
    return value


def read_string(data: Iterator[int]) -> str:
    first = next(data)
    raw = bytes(next(data) for _ in range(read_integer(data, first, 7)))
    return huffman_decoded(raw) if first & 0x80 else raw.decode()


def header_values(block: bytes, table: list[str]) -> Iterator[str]:
    """The values of a header block, except those of the static table. `table` is the connection's dynamic table."""
    data = iter(block)
    for first in data:
        if first & 0x80:
            if (index := read_integer(data, first, 7)) > STATIC_TABLE_SIZE:
                yield table[STATIC_TABLE_SIZE - index]
        elif first & 0xE0 == 0x20:
            read_integer(data, first, 5)
        else:
            if read_integer(data, first, 6 if first & 0x40 else 4) == 0:
                read_string(data)
            value = read_string(data)
            if first & 0x40:
                table.append(value)
            yield value


def requests_in(sent: bytes) -> Iterator[Request]:
    """The complete messages in what a client has sent on one connection."""
    table: list[str] = []
    streams: dict[int, tuple[str, bytearray]] = {}
    position = PREFACE_BYTES
    while position + FRAME_HEADER_BYTES <= len(sent):
        header, start = sent[position:position + FRAME_HEADER_BYTES], position + FRAME_HEADER_BYTES
        position, stream = start + int.from_bytes(header[:3]), int.from_bytes(header[5:])
        if position > len(sent):
            return
        if header[3] == HEADERS:
            (path,) = [value for value in header_values(sent[start:position], table) if value.startswith("/")]
            streams[stream] = path.rpartition("/")[2], bytearray()
        elif header[3] == DATA:
            method, pending = streams[stream]
            pending += sent[start:position]
            while len(pending) >= (end := MESSAGE_HEADER_BYTES + int.from_bytes(pending[1:MESSAGE_HEADER_BYTES])):
                yield Request(method, bytes(pending[MESSAGE_HEADER_BYTES:end]))
                del pending[:end]


class Recorder:
    """Listens on `port`, which the system chooses, and forwards to the target port."""

    def __init__(self, target_port: int) -> None:
        self.target_port = target_port
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=256)
        self.port: int = self.listener.getsockname()[1]
        self.sent: list[bytearray] = []
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def requests(self) -> list[Request]:
        return [request for sent in self.sent for request in requests_in(bytes(sent))]

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                server = socket.create_connection(("127.0.0.1", self.target_port))
                self.sent.append(bytearray())
                threading.Thread(target=self.forward, args=(client, server, self.sent[-1]), daemon=True).start()
                threading.Thread(target=self.forward, args=(server, client, None), daemon=True).start()

    @staticmethod
    def forward(source: socket.socket, sink: socket.socket, record: bytearray | None) -> None:
        with contextlib.suppress(OSError), source:
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(1 << 16):
                if record is not None:
                    record += data
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

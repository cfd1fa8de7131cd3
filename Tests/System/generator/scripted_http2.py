"""A gRPC server that says what no server should, and what any server may."""

import struct

from harness.http2 import frame, literal
from harness.report import expect

from .command import fail, refused, succeed
from .scripted import Server


def setting(number, value):
    return struct.pack(">HI", number, value)


DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW = 0, 1, 3, 4, 6, 7, 8
HEAD = b"\x88" + literal(b"content-type", b"application/grpc")
TRAILERS = literal(b"grpc-status", b"0") + literal(b"grpc-message", b"")
# By Huffman's code, as etcd and Synod send them: grpc-status, 0; grpc-status, 14.
CODED_TRAILERS = bytes.fromhex("00889acac8b21234da8f8107")
CODED_UNAVAILABLE = bytes.fromhex("00889acac8b21234da8f820b5f")
PUT = b"\0\0\0\0\x04\x0a\x02\x18\x07"


def good(stream):
    return frame(HEADERS, 4, stream, HEAD) + frame(DATA, 0, stream, PUT) + frame(HEADERS, 5, stream, TRAILERS)


class Scripted(Server):
    """Greets, then answers each whole request with what `answer(stream)` gives."""

    def __init__(self, answer, settings=b"", update=None, slices=None):
        super().__init__(slices)
        self.answer, self.settings, self.update = answer, settings, update
        self.pongs, self.largest = [], 0

    def serve(self, connection, file):
        expect(file.read(24).startswith(b"PRI"), "no preface")
        self.send(connection, frame(SETTINGS, 0, 0, self.settings))
        while head := file.read(9):
            length, kind, flags = int.from_bytes(head[:3], "big"), head[3], head[4]
            stream, payload = int.from_bytes(head[5:], "big"), file.read(length)
            if kind == DATA:
                self.largest = max(self.largest, length)
                if flags & 1:
                    self.send(connection, self.answer(stream))
                elif self.update:
                    self.send(connection, self.update(stream, length))
            if kind == PING:
                expect(flags & 1, "a ping of its own")
                self.pongs.append(payload)


def scripted_answers():
    """What is no success is none: status, message, and the order of frames."""
    put = ("--count", 3, "--streams", 1)
    head, data = (lambda n: frame(HEADERS, 4, n, HEAD)), (lambda n: frame(DATA, 0, n, PUT))
    cases = (
        ("gRPC status 14", lambda n: head(n) + data(n) + frame(HEADERS, 5, n, CODED_UNAVAILABLE)),
        ("gRPC status 8: no room", lambda n: frame(
            HEADERS, 5, n, HEAD + literal(b"grpc-status", b"8") + literal(b"grpc-message", b"no room"))),
        ("HTTP status 500", lambda n: frame(HEADERS, 4, n, b"\x8e")),
        ("HTTP status 418", lambda n: frame(HEADERS, 4, n, b"\x08\x03418")),
        ("without a gRPC status", lambda n: head(n) + data(n) + frame(HEADERS, 5, n, literal(b"some", b"thing"))),
        ("without a status", lambda n: head(n) + frame(DATA, 1, n, PUT)),
        ("HTTP status missing", lambda n: frame(HEADERS, 5, n, TRAILERS)),
        ("not one gRPC message", lambda n: head(n) + frame(HEADERS, 5, n, TRAILERS)),
        ("not one gRPC message", lambda n: head(n) + data(n) + data(n) + frame(HEADERS, 5, n, TRAILERS)),
        ("has no header", lambda n: head(n) + frame(DATA, 0, n, b"\0\0\0\0\0") + frame(HEADERS, 5, n, TRAILERS)),
        ("breaks off", lambda n: head(n) + frame(DATA, 0, n, PUT[:-3] + b"\x09\x18\x07") + frame(HEADERS, 5, n, TRAILERS)),
        ("asked not to keep", lambda n: frame(HEADERS, 4, n, b"\x88\xbe")),
        ("asked not to keep", lambda n: frame(HEADERS, 4, n, b"\x3f\xe1\x1f" + HEAD)),
        ("headers break off", lambda n: frame(HEADERS, 4, n, HEAD[:-1])),
        ("reset a request with code 7", lambda n: frame(RESET, 0, n, struct.pack(">I", 7))),
        ("goes away, with code 11: calm", lambda n: frame(GO_AWAY, 0, 0, struct.pack(">II", n, 11) + b"calm")),
        ("nothing is in flight", lambda n: good(n + 2)),
        ("nothing is in flight", lambda n: frame(DATA, 0, 0, PUT)),
    )
    for word, answer in cases:
        for first in (True, False):
            # As the first answer, and after one that was good: what was judged once must not excuse the next.
            script = answer if first else lambda n, bad=answer: good(n) if n == 1 else bad(n)
            with Scripted(script) as server:
                text = fail(server.port, *put)
                expect(word in text and f"({0 if first else 1} of 3 answered)" in text, f"no “{word}” in: {text}")
    with Scripted(lambda n: good(n) + good(n)) as server:
        text = fail(server.port, *put)
        expect("nothing is in flight" in text and "(1 of 3 answered)" in text, text)
    return f"{2 * len(cases)} ways to fail"


def scripted_ranges():
    """A range that finds another key, two keys, or another value."""
    def pair(key, value=b"v" * 4):
        return b"\x12" + bytes([len(key) + len(value) + 4]) + b"\x0a" + bytes([len(key)]) + key \
            + b"\x2a" + bytes([len(value)]) + value

    def answers(*pairs):
        body = b"\x0a\x02\x18\x07" + b"".join(pairs)
        message = b"\0" + struct.pack(">I", len(body)) + body
        return lambda n: frame(HEADERS, 4, n, HEAD) + frame(DATA, 0, n, message) + frame(HEADERS, 5, n, TRAILERS)

    ask = ("--count", 3, "--key", "k", "--value-bytes", 4, "--puts", 0)
    for word, answer in (
        ("another key", answers(pair(b"l"))), ("another key", answers(pair(b"kk"))),
        ("found 2", answers(pair(b"k"), pair(b"k"))), ("3 bytes, not 4", answers(pair(b"k", b"vvv"))),
    ):
        with Scripted(answer) as server:
            refused(word, server.port, *ask)
    with Scripted(answers(pair(b"k"))) as server:
        expect(succeed(server.port, *ask)["reads"] == 3, "three ranges")


def scripted_successes():
    """Headers by Huffman's code, frames that come byte by byte, and pings, which are answered."""
    def coded(n):
        return frame(HEADERS, 4, n, b"\x20" + HEAD) + frame(DATA, 0, n, PUT) + frame(HEADERS, 5, n, CODED_TRAILERS)

    def split(n):
        data = b"".join(frame(DATA, 0, n, PUT[place:place + 1]) for place in range(len(PUT)))
        return frame(HEADERS, 4, n, HEAD) + data + frame(HEADERS, 5, n, TRAILERS)

    with Scripted(coded) as server:
        expect(succeed(server.port, "--count", 100, "--streams", 4)["bytes"] == 100 * len(PUT), "other bytes")
    with Scripted(good, slices=1) as server:
        succeed(server.port, "--count", 10, "--streams", 2)
    with Scripted(split) as server:
        succeed(server.port, "--count", 10, "--streams", 2)
    with Scripted(lambda n: frame(PING, 0, 0, b"%08d" % n) + good(n)) as server:
        succeed(server.port, "--count", 5)
    expect(server.pongs[:4] == [b"%08d" % n for n in (1, 3, 5, 7)], f"pongs {server.pongs}")


def scripted_windows():
    """It never sends more than the windows allow, and goes on when they open."""
    # A stream takes ten bytes, and then as many more as it has taken.
    def more(stream, length):
        return frame(WINDOW, 0, stream, struct.pack(">I", length))

    with Scripted(good, setting(4, 10), update=more) as server:
        succeed(server.port, "--count", 20, "--streams", 3)
        expect(server.largest == 10, f"a frame of {server.largest} bytes into a window of 10")
    # Nothing opens the connection's window of 65,535 bytes.
    with Scripted(good) as server:
        request = 5 + (2 + len("bench/key")) + (3 + 256)
        refused(f"no answer for 1 s ({65_535 // request} of 1000 answered)", server.port, "--count", 1_000, "--patience", 1)
    with Scripted(good, setting(3, 2)) as server:
        refused("allows 2 streams", server.port, "--count", 10, "--streams", 3)

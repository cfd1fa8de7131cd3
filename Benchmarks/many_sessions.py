"""What a cell's master pays for sessions that do nothing but stay alive, each on a stream of its own, a thousand on a connection."""

import heapq
import selectors
import socket
import struct
import time

from h2load import field
from harness.cells import SERVICE, Cell, PlainSession
from harness.report import expect

STREAMS = 1000
WARM_SECONDS, MEASURED_SECONDS = 15, 70


def frame(kind: int, flags: int, stream: int, body: bytes) -> bytes:
    return len(body).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + body


def fields(message: bytes) -> dict[int, int | bytes]:
    found: dict[int, int | bytes] = {}
    place = 0
    while place < len(message):
        tag, number, shift = message[place], 0, 0
        while True:
            place += 1
            number |= (message[place] & 0x7F) << shift
            shift += 7
            if message[place] < 0x80:
                break
        place += 1
        found[tag >> 3] = message[place:place + number] if tag & 7 == 2 else number
        place += number if tag & 7 == 2 else 0
    return found


def keep_alive(stream: int, caller: bytes) -> bytes:
    """With the number 1, and kept when idle."""
    message = (field(1, caller) if caller else b"") + b"\x10\x01\x28\x01"
    return frame(0, 0, stream, b"\0" + len(message).to_bytes(4, "big") + message)


HEADERS = b"".join(
    bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
    for name, value in ((":method", "POST"), (":scheme", "http"), (":path", SERVICE + "Session"), (":authority", "cell"),
                        ("content-type", "application/grpc"), ("te", "trailers")))


class Sessions:
    """Renews each after 7/12 of its lease, as the library does."""

    def __init__(self, address: str) -> None:
        self.host, port = address.split(":")
        self.port, self.selector = int(port), selectors.DefaultSelector()
        self.links: list[socket.socket] = []
        self.unread: list[bytes] = []
        self.due: list[tuple[float, int, int, bytes]] = []
        self.answers = self.lease_millis = 0

    def begin(self, count: int) -> None:
        link = socket.create_connection((self.host, self.port))
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.selector.register(link, selectors.EVENT_READ, len(self.links))
        self.links.append(link)
        self.unread.append(b"")
        link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + frame(8, 0, 0, struct.pack(">I", 1 << 30))
                     + b"".join(frame(1, 4, stream, HEADERS) + keep_alive(stream, b"") for stream in range(1, 2 * count, 2)))

    def run(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while (now := time.monotonic()) < end:
            while self.due and self.due[0][0] <= now:
                _, index, stream, caller = heapq.heappop(self.due)
                self.links[index].sendall(keep_alive(stream, caller))
            for key, _ in self.selector.select(max(0, min(end, self.due[0][0] if self.due else end) - now)):
                self.read(key.data)

    def read(self, index: int) -> None:
        more = self.links[index].recv(1 << 20)
        expect(more, "the master has closed a connection")
        data, place = self.unread[index] + more, 0
        while place + 9 <= len(data) and place + 9 + (length := int.from_bytes(data[place:place + 3], "big")) <= len(data):
            kind, flags, stream = struct.unpack_from(">BBI", data, place + 3)
            expect(kind not in (3, 7) and not (kind == 1 and flags & 1), "the master has ended a stream")
            if kind == 4 and not flags:
                self.links[index].sendall(frame(4, 1, 0, b""))
            if kind == 0:
                update = fields(data[place + 14:place + 9 + length])
                self.answers, self.lease_millis = self.answers + 1, update[3]
                # Clients that began together renew apart, as those of different machines do.
                share = 7 / 12 if 6 not in update else 7 / 12 * (stream % (2 * STREAMS)) / (2 * STREAMS)
                heapq.heappush(self.due, (time.monotonic() + self.lease_millis / 1000 * share, index, stream, update[1]))
            place += 9 + length
        self.unread[index] = data[place:]


def measure_sessions(cell: Cell, count: int, is_smoke: bool) -> dict[str, float]:
    cell.run("ls")
    master = cell.master()
    address = cell.addresses[master.name]
    sessions, before = Sessions(address), master.reading("RssAnon")
    for first in range(0, count, STREAMS):
        sessions.begin(min(STREAMS, count - first))
        sessions.run(0.1)
    sessions.run(0 if is_smoke else WARM_SECONDS)
    cpu, answers, begun = master.cpu_seconds(), sessions.answers, time.monotonic()
    sessions.run(0 if is_smoke else MEASURED_SECONDS)
    # A smoke run lasts until every session has begun and at least one has been renewed.
    while sessions.answers == answers or len(sessions.due) < count:
        expect(time.monotonic() - begun < MEASURED_SECONDS, "no session was renewed")
        sessions.run(0.1)
    seconds = time.monotonic() - begun
    figures = {
        "cores": (master.cpu_seconds() - cpu) / seconds, "KiB each": (master.reading("RssAnon") - before) / count,
        "renewals/s": (sessions.answers - answers) / seconds, "lease s": sessions.lease_millis / 1000}
    expect(len(PlainSession(address).call("ListSessions")["sessions"]) == count + 1, "sessions have ended")
    print(f"{count:,} sessions: " + ", ".join(f"{value:,.3g} {name}" if value < 1000 else f"{value:,.0f} {name}" for name, value in figures.items()), flush=True)
    return figures

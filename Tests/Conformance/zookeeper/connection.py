"""One connection to a server: frames in the order in which they arrive, any number of requests on their way."""

import collections
import socket
import struct

from .jute import Reader, encode_fields
from .operations import OPERATIONS, RESERVED, encode_request

CONNECT = "protocol:int lastZxidSeen:long timeout:int session:long password:buffer"
CONNECTED = "protocol:int timeout:int session:long password:buffer"
#: xid, zxid and error code of the header, then the rest of the frame.
Reply = collections.namedtuple("Reply", "xid zxid error body")


class Closed(Exception):
    """The server has closed the connection."""


class Silent(Exception):
    """Nothing came within the time that is waited."""


class Connection:
    """Connects a socket; `handshake` opens the session."""

    def __init__(self, address, patience=10.0):
        host, _, port = address.rpartition(":")
        self.socket = socket.create_connection((host, int(port)), patience)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.received, self.xid, self.is_open, self.patience = bytearray(), 0, True, patience

    def handshake(self, timeout=10_000, session=0, password=bytes(16), last_zxid=0, read_only=False, then=b""):
        """The fields of the server's answer. `read_only` None leaves the field out, as clients before 3.4 do;
        `then` are bytes that are sent at once behind the request. Raises Closed or Silent."""
        body = encode_fields(CONNECT, (0, last_zxid, timeout, session, password))
        body += b"" if read_only is None else struct.pack(">?", read_only)
        self.write(frame(body) + then)
        reader = Reader(self.read())
        answer = reader.decode(CONNECTED)
        if reader.left:
            answer["readOnly"] = reader.decode("bool")
        assert reader.left == 0, f"{reader.left} bytes behind the answer to a handshake"
        return answer

    def request(self, name, values, xid=None):
        """(xid, frame) of a request, with the next number unless its kind has one of its own."""
        if xid is None:
            xid = RESERVED.get(name)
        if xid is None:
            self.xid += 1
            xid = self.xid
        return xid, frame(struct.pack(">ii", xid, OPERATIONS[name][0]) + encode_request(name, values))

    def ask(self, name, *values):
        """Sends a request, and returns the next reply or event."""
        self.write(self.request(name, values)[1])
        return self.receive()

    def write(self, data):
        try:
            self.socket.sendall(data)
        except ConnectionError:
            # What the server said before it closed can still be read.
            pass

    def read(self, patience=None):
        """The next frame without its length."""
        self.socket.settimeout(patience or self.patience)
        while len(self.received) < 4 or len(self.received) < 4 + int.from_bytes(self.received[:4], "big"):
            try:
                data = self.socket.recv(65536)
            except socket.timeout:
                raise Silent() from None
            except ConnectionError:
                data = b""
            if not data:
                self.is_open = False
                raise Closed(f"with {len(self.received)} bytes of a frame" if self.received else "")
            self.received += data
        size = int.from_bytes(self.received[:4], "big")
        message = bytes(self.received[4 : 4 + size])
        del self.received[: 4 + size]
        return message

    def receive(self, patience=None):
        """The next reply or event."""
        message = self.read(patience)
        return Reply(*struct.unpack(">iqi", message[:16]), message[16:])

    def close(self):
        self.socket.close()


def frame(body):
    return struct.pack(">i", len(body)) + body

"""Sends HTTP and DNS queries to third-party programs, and waits for an expected response."""

import json
import socket
import struct
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

from .servers import until


def ask(url, body=None, method=None, headers=None, timeout=10):
    """The status and the text of an answer over HTTP. A body that is no bytes goes as JSON."""
    if body is not None and not isinstance(body, bytes):
        body = json.dumps(body).encode()
    request = urllib.request.Request(url, body, headers or {}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=timeout) as answer:
            return answer.status, answer.read().decode(errors="replace")
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode(errors="replace")


def addresses(port, name):
    """The addresses that a question for an A record is answered with."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(5)
        client.sendto(struct.pack(">6H", 7, 0x0100, 1, 0, 0, 0) + labels + struct.pack(">2H", 1, 1),
                      ("127.0.0.1", port))
        answer = client.recv(4096)
    count, place, found = struct.unpack(">H", answer[6:8])[0], 12 + len(labels) + 4, []
    for _ in range(count):
        # The name may point to the one that was asked for.
        place += 2 if answer[place] >= 0xC0 else len(labels)
        kind, _, _, length = struct.unpack(">2HIH", answer[place:place + 10])
        place += 10 + length
        if kind == 1:
            found.append(socket.inet_ntoa(answer[place - length:place]))
    return found


def soon(seconds: float, holds: Callable[[], Any], what: str) -> float:
    """Waits until it holds, whatever is not there yet, and says how long that took."""

    def asked() -> bool:
        try:
            return bool(holds())
        except (OSError, ValueError, LookupError, TypeError, AssertionError):
            return False

    began = time.monotonic()
    until(seconds, asked, what)
    return time.monotonic() - began

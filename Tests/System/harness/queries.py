"""Sends HTTP and DNS queries to third-party programs, and waits for an expected response."""

import json
import socket
import struct
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

from .limited import dns_over_udp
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
    answer, name_bytes = dns_over_udp(port, name, 5), len(name) + 2
    count, place, found = struct.unpack(">H", answer[6:8])[0], 12 + name_bytes + 4, []
    for _ in range(count):
        # The name may point to the one that was asked for.
        place += 2 if answer[place] >= 0xC0 else name_bytes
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

"""Contends for locks with kazoo's `Lock`. `locks/program.py` describes the input and the output.

The application believes that it holds its lock while the session that acquired it is in the state CONNECTED.
"""

import contextlib
import sys
import threading
import time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException

RETRY_SECONDS = 1
# Guards the output and all state, so that the order of the lines is that of their times.
GUARD = threading.RLock()


def report(number: str, event: str) -> None:
    with GUARD:
        print(number, event, time.monotonic_ns(), flush=True)


class Attempt:
    """One session."""

    def __init__(self, number: str, path: str, hosts: str, seconds: float) -> None:
        self.number = number
        self.client = KazooClient(
            hosts, timeout=seconds, randomize_hosts=False, connection_retry={"max_tries": -1, "delay": 0.2, "max_delay": 1})
        self.lock = self.client.Lock(path)
        self.is_connected = self.is_acquired = self.is_lost = self.believes = False
        self.ended = threading.Event()

    def run(self) -> None:
        self.client.add_listener(self._on_state)
        self.client.start_async()
        self.ended.wait()
        self.lock.cancel()
        with contextlib.suppress(KazooException):
            self.client.stop()
            self.client.close()

    def _on_state(self, state: str) -> None:
        with GUARD:
            if state == KazooState.CONNECTED and not self.is_acquired and not self.is_connected:
                threading.Thread(target=self._acquire, daemon=True).start()
            self.is_connected = state == KazooState.CONNECTED
            # A waiter starts over with a new session, so that no response of an earlier one can count.
            self.is_lost |= state == KazooState.LOST or not (self.is_connected or self.is_acquired)
            self._update()

    def _acquire(self) -> None:
        is_acquired = False
        with contextlib.suppress(KazooException):
            is_acquired = not self.is_lost and self.lock.acquire()
        with GUARD:
            self.is_lost |= not is_acquired
            self.is_acquired |= not self.is_lost
            self._update()

    def _update(self) -> None:
        believes = self.is_acquired and self.is_connected and not self.is_lost
        if believes != self.believes:
            self.believes = believes
            report(self.number, "held" if believes else "notice")
        if self.is_lost:
            self.ended.set()


class Contender(threading.Thread):
    def __init__(self, number: str, path: str, hosts: str, seconds: float) -> None:
        super().__init__(daemon=True)
        self.settings = (number, path, hosts, seconds)
        self.attempt = Attempt(*self.settings)
        self.stopping = threading.Event()

    def run(self) -> None:
        while True:
            self.attempt.run()
            if self.attempt.is_acquired or self.stopping.wait(RETRY_SECONDS):
                return
            with GUARD:
                if self.stopping.is_set():
                    return
                self.attempt = Attempt(*self.settings)

    def stop(self) -> None:
        with GUARD:
            self.stopping.set()
            self.attempt.ended.set()


def main() -> None:
    contenders: dict[str, Contender] = {}
    for line in sys.stdin:
        match line.split():
            case ["start", number, lock, hosts, seconds]:
                contenders[number] = Contender(number, f"/{lock}", hosts, float(seconds))
                contenders[number].start()
            case ["stop", number]:
                report(number, "stopped")
                contenders.pop(number).stop()
            case _:
                raise ValueError(f"unknown command: {line}")


if __name__ == "__main__":
    main()

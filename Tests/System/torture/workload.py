"""Rate-limited clients of all four APIs, which record what they observe."""

import itertools
import random
import threading
import time
from collections.abc import Callable

from .clients import CLIENTS
from .clients.base import FAILURES, Client
from .health import wait_for
from .history import History, LockHold, Operation

CLIENTS_PER_API = 3
LOCK_CLIENTS_PER_API = 2
# Fresh registers keep each search for a linearization short, and leave old values behind that must survive.
REGISTERS, REGISTER_SECONDS = 3, 10


def recorded_write(history: History, api: str, client: Client, key: str, value: str) -> bool:
    start, member, end = time.monotonic(), client.address, None
    try:
        client.write(key, value.encode())
        end = time.monotonic()
    except FAILURES:
        client.switch_member()
    history.operations.append(Operation(api, "write", key, value, start, end, member))
    return end is not None


def recorded_read(history: History, api: str, client: Client, key: str) -> bool:
    start, member, end, value = time.monotonic(), client.address, None, None
    try:
        value = client.read(key)
        end = time.monotonic()
    except FAILURES:
        client.switch_member()
    text = None if value is None else value.decode("latin-1")
    history.operations.append(Operation(api, "read", key, text, start, end, member))
    return end is not None


def read_back(history: History, api: str, client: Client, keys: list[str], seconds: float) -> str | None:
    """Reads each key once. Returns a problem if one stays unreadable."""
    for key in keys:
        def read(key: str = key) -> str | None:
            is_read = any(recorded_read(history, api, client, key) for _ in client.addresses)
            return None if is_read else f"{api} cannot read {key} at {', '.join(client.addresses)}"

        if problem := wait_for(seconds, read):
            return problem
    return None


class Workload:
    def __init__(self, addresses: list[str], seed: str, pause_seconds: float) -> None:
        """`pause_seconds` is the mean time between two requests of a client."""
        self.history, self.addresses, self.seed, self.pause_seconds = History(), addresses, seed, pause_seconds
        self.errors: list[str] = []
        self._stopping, self._start = threading.Event(), time.monotonic()
        jobs = [self._use_keys] * CLIENTS_PER_API + [self._use_lock] * LOCK_CLIENTS_PER_API
        self._threads = [
            threading.Thread(target=self._run, args=(job, api, number), daemon=True)
            for api in CLIENTS for number, job in enumerate(jobs)]

    def start(self) -> None:
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._stopping.set()
        for thread in self._threads:
            if thread.is_alive():
                thread.join()

    def progress_problem(self, since: float) -> str | None:
        """Names the APIs that have not acknowledged a write that started after that moment."""
        waiting = set(CLIENTS) - {
            op.api for op in self.history.operations[-2000:] if op.kind == "write" and op.end and op.start > since}
        return f"no write is acknowledged by {', '.join(sorted(waiting))}" if waiting else None

    def _run(self, job: Callable[[str, Client, int, random.Random], None], api: str, number: int) -> None:
        first = number % len(self.addresses)
        client = CLIENTS[api](self.addresses[first:] + self.addresses[:first])
        try:
            job(api, client, number, random.Random(f"{self.seed}/{api}/{number}"))
        except Exception as error:
            self.errors.append(f"malformed response or client error: {api}: {error!r}")
        finally:
            client.disconnect()

    def _use_keys(self, api: str, client: Client, number: int, chance: random.Random) -> None:
        written_once: list[str] = []
        for count in itertools.count():
            if self._stopping.wait(chance.uniform(0, 2 * self.pause_seconds)):
                return
            generation = int((time.monotonic() - self._start) / REGISTER_SECONDS)
            register, draw = f"register-{generation}-{chance.randrange(REGISTERS)}", chance.random()
            value = f"{number}-{count}-{chance.randbytes(8).hex()}"
            if draw < 0.03:
                written_once.append(f"once-{number}-{count}")
                size = chance.choice([10, 100, 3000])
                recorded_write(self.history, api, client, written_once[-1], value + chance.randbytes(size).hex())
            elif draw < 0.13 and written_once:
                recorded_read(self.history, api, client, chance.choice(written_once))
            elif draw < 0.55:
                recorded_write(self.history, api, client, register, value)
            else:
                recorded_read(self.history, api, client, register)
            # Clients would otherwise gather at the member that has been healthy for longest.
            if api != "chubby" and chance.random() < 0.02:
                client.switch_member()

    def _use_lock(self, api: str, client: Client, number: int, chance: random.Random) -> None:
        while not self._stopping.wait(chance.uniform(0.5, 3) * self.pause_seconds):
            expiry = time.monotonic() + client.session_seconds
            try:
                client.open_session()
            except FAILURES:
                client.switch_member()
                continue
            try:
                if self._acquire(client, expiry - 1) and not self._hold(api, number, expiry, chance):
                    continue
            except FAILURES:
                client.switch_member()
            for _ in self.addresses:
                try:
                    client.close_session()
                    break
                except FAILURES:
                    client.switch_member()

    def _acquire(self, client: Client, deadline: float) -> bool:
        while not client.try_lock():
            if self._stopping.wait(1.5 * self.pause_seconds) or time.monotonic() > deadline:
                return False
        return True

    def _hold(self, api: str, number: int, expiry: float, chance: random.Random) -> bool:
        """Returns False if the client abandons its session, which must then keep the lock until it may expire."""
        start, abandons = time.monotonic(), chance.random() < 0.03
        self._stopping.wait(expiry - start if abandons else chance.uniform(1, 6) * self.pause_seconds)
        if start < expiry:
            self.history.holds.append(LockHold(api, number, start, min(time.monotonic(), expiry)))
        return not abandons

"""Keys that are written once, just before a fault that could lose them, and then read at chosen members."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from .clients import CLIENTS
from .clients.base import Client
from .health import wait_for
from .history import History
from .member import Member
from .workload import recorded_read, recorded_write


class Markers:
    """One key in each API. The history has all requests, so the usual checks judge them."""

    def __init__(self, history: History, key: str) -> None:
        self.history, self.key = history, key

    def write(self, members: list[Member], seconds: float) -> str | None:
        """Returns a problem if an API acknowledges no write in time."""
        for api, make_client in CLIENTS.items():
            client = make_client([member.host.address for member in members])

            def write(api: str = api, client: Client = client) -> str | None:
                value = f"{self.key}-{time.monotonic_ns()}"
                return None if recorded_write(self.history, api, client, self.key, value) else f"{api} acknowledges no write"

            problem = wait_for(seconds, write)
            client.disconnect()
            if problem:
                return problem
        return None

    def read(self, members: list[Member]) -> None:
        """Tries once for each API and member. The requests run side by side, because each may wait for its timeout."""
        self._at_each(members, lambda api, client: recorded_read(self.history, api, client, self.key))

    def accepting_members(self, members: list[Member]) -> list[str]:
        """Tries one write to another key for each API and member, and names those that are acknowledged."""
        attempts = History()
        self._at_each(members, lambda api, client: recorded_write(attempts, api, client, f"{self.key}-probe", "probe"))
        return [f"{op.api} at {op.member}" for op in attempts.operations if op.end is not None]

    @staticmethod
    def _at_each(members: list[Member], request: Callable[[str, Client], bool]) -> None:
        def run(api: str, member: Member) -> None:
            client = CLIENTS[api]([member.host.address])
            request(api, client)
            client.disconnect()

        with ThreadPoolExecutor(len(CLIENTS) * len(members)) as pool:
            for result in [pool.submit(run, api, member) for api in CLIENTS for member in members]:
                result.result()

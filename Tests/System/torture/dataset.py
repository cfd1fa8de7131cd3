"""The data of the bit-flip trials: a fixed set of keys in each API, whose values the trials keep replacing."""

import itertools
import random

from . import checkers
from .clients import CLIENTS
from .health import wait_for
from .history import History
from .workload import read_back, recorded_write

# From values that share a page of the store to values that span several.
VALUE_BYTES = (16, 16, 40, 100, 400, 1500, 5000, 12000)
KEYS = [f"key-{number}" for number in range(len(VALUE_BYTES))]


class Dataset:
    """The methods that send requests return a problem if the cluster does not serve them in time."""

    def __init__(self, addresses: list[str], chance: random.Random, seconds: float) -> None:
        self.addresses, self.chance, self.seconds = addresses, chance, seconds
        self.clients = {api: make_client(addresses) for api, make_client in CLIENTS.items()}
        self.history = History()
        # The values that the last call of `update` wrote.
        self.latest: list[str] = []
        self._next_key = itertools.cycle(range(len(KEYS)))

    def populate(self) -> str | None:
        return next(filter(None, (self.update() for _ in KEYS)), None)

    def update(self) -> str | None:
        """Replaces one value in each API, one after the other."""
        number = next(self._next_key)
        self.latest = []
        for api, client in self.clients.items():
            def write(api: str = api) -> str | None:
                for _ in self.addresses:
                    value = self.chance.randbytes(VALUE_BYTES[number] // 2).hex()
                    if recorded_write(self.history, api, self.clients[api], KEYS[number], value):
                        self.latest.append(value)
                        return None
                return f"{api} acknowledges no write"

            if api != "chubby":
                client.disconnect()
                client.addresses = self.chance.sample(self.addresses, len(self.addresses))
            if problem := wait_for(self.seconds, write):
                return problem
        return None

    def read_all(self, address: str) -> str | None:
        """Reads every key at one member. Chubby's keys are read at the master."""
        for api, client in self.clients.items():
            if api != "chubby":
                client.disconnect()
                client.addresses = [address]
            if problem := read_back(self.history, api, client, KEYS, self.seconds):
                return problem
        return None

    def take_violations(self) -> list[str]:
        """Checks the reads since the last call, and forgets what later checks do not need."""
        operations = self.history.operations
        violations = checkers.wrong_values(operations) + checkers.lost_writes(operations)
        last = {(op.api, op.key): op for op in operations if op.kind == "write" and op.end}
        failed = [op for op in operations if op.kind == "write" and not op.end]
        self.history.operations = [*last.values(), *failed[-200:]]
        return violations

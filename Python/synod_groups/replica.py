"""A replicated state machine on top of `Group`."""

import asyncio
import copy
import io
import os
import pickle
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, NoReturn, Self

from .errors import CommandError, GroupError, ReplicaError
from .group import Group
from .membership import RETRY_SECONDS, Member, invoke

_BATCH_BYTES = 512 << 10
_CLIENT_LIMIT = 4096


class _Pickler(pickle.Pickler):
    def reducer_override(self, value: object) -> NoReturn:
        raise TypeError(f"{type(value).__name__} is not plain data: use None, bool, int, float, str, bytes, list, tuple, set or dict")


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> NoReturn:
        """Without classes and functions, a pickle cannot run code."""
        raise pickle.UnpicklingError(f"{module}.{name} is not plain data")


def _dump(value: object) -> bytes:
    """Unlike JSON, this keeps tuples and integer keys, so a state that was transferred equals the original."""
    output = io.BytesIO()
    _Pickler(output, protocol=5).dump(value)
    return output.getvalue()


def _load(data: bytes) -> Any:
    return _Unpickler(io.BytesIO(data)).load()


@dataclass(slots=True)
class _Operation:
    # Empty for a read.
    command: bytes
    # The encoded result, or the text of an exception.
    outcome: asyncio.Future[bytes | str]
    attempts: int = 0


class Replica(Group):
    """Subclass it, give it an initial `state`, and override `on_command`. It takes the settings of `Group`, except the order.

    The state, commands and results must be plain data.
    """

    state: Any = None

    def __init__(self, group: str, address: str, seeds: Iterable[str] = (), **settings: Any) -> None:
        super().__init__(group, address, seeds, order="agreed", uniform=True, **settings)
        self.state = copy.deepcopy(self.state)
        _dump(self.state)
        self._client = int.from_bytes(os.urandom(8))
        # For each client, the most recent last: the first sequence number that it still waits for, and the outcomes since.
        self._clients: dict[int, tuple[int, dict[int, bytes | str]]] = {}
        self._operations: dict[int, _Operation] = {}
        self._sequence, self._floor = 0, 1
        self._unsent: deque[int] = deque()
        self._wake = asyncio.Event()

    def on_command(self, command: Any) -> Any:
        """Changes `self.state` and returns the result. Both must depend on nothing but the state and the command."""
        raise NotImplementedError("override on_command")

    async def apply(self, command: Any, *, timeout: float = 30) -> Any:
        """Applies the command exactly once at every member, and returns its result.

        Raises CommandError if `on_command` raises, and ReplicaError if there is no result in time.
        """
        outcome = await self._perform(_dump(command), timeout)
        if isinstance(outcome, str):
            raise CommandError(outcome)
        return _load(outcome)

    async def read(self, *, timeout: float = 30) -> Any:
        """Returns `state` once it includes every command that had returned at any member before this call. Do not modify it."""
        await self._perform(b"", timeout)
        return self.state

    async def _perform(self, command: bytes, timeout: float) -> bytes | str:
        if not self._is_active:
            raise ReplicaError("FAILED_PRECONDITION", "this process is a member only inside `async with`", outcome_unknown=False)
        self._sequence = sequence = self._sequence + 1
        self._operations[sequence] = operation = _Operation(command, asyncio.get_running_loop().create_future())
        self._unsent.append(sequence)
        self._wake.set()
        try:
            async with asyncio.timeout(timeout):
                return await operation.outcome
        except TimeoutError:
            raise self._error(operation, "DEADLINE_EXCEEDED", f"the group did not respond within {timeout} s") from None
        finally:
            del self._operations[sequence]

    @staticmethod
    def _error(operation: _Operation, code: str, message: str) -> ReplicaError:
        return ReplicaError(code, message, outcome_unknown=operation.attempts > 0 and bool(operation.command))

    def _fail(self, operations: Iterable[_Operation], code: str, message: str) -> None:
        for operation in operations:
            if not operation.outcome.done():
                operation.outcome.set_exception(self._error(operation, code, message))

    async def __aenter__(self) -> Self:
        await super().__aenter__()
        self.spawn(self._send_batches())
        return self

    async def _send_batches(self) -> None:
        try:
            while self._is_active:
                await self._wake.wait()
                self._wake.clear()
                # Operations wait here while the group is blocked, so that they can still fail with a known outcome.
                while self._unsent and self._is_active and self._ready.is_set() and not self._group_is_blocked:
                    await self._send(self._take_batch())
            await asyncio.Future()
        finally:
            self._fail(self._operations.values(), "UNAVAILABLE", "this process has left the group")

    def _take_batch(self) -> dict[int, _Operation]:
        batch: dict[int, _Operation] = {}
        size = 0
        while self._unsent:
            operation = self._operations.get(self._unsent[0])
            if operation and batch and size + len(operation.command) > _BATCH_BYTES:
                break
            sequence = self._unsent.popleft()
            if operation:
                batch[sequence], size = operation, size + len(operation.command) + 16
        return batch

    async def _send(self, batch: dict[int, _Operation]) -> None:
        if not batch:
            return
        while self._floor not in self._operations:
            self._floor += 1
        for operation in batch.values():
            operation.attempts += 1
        try:
            await self.multicast(_dump((self._client, self._floor, [(sequence, each.command) for sequence, each in batch.items()])))
        except GroupError as error:
            if error.code != "RESOURCE_EXHAUSTED":
                self._resend()
                await asyncio.sleep(RETRY_SECONDS)
                return
            for operation in batch.values():
                operation.attempts -= 1
            self._fail(batch.values(), error.code, error.message)

    def _resend(self) -> None:
        self._unsent = deque(self._operations)
        self._wake.set()

    def _on_group_progress(self, may_have_lost: bool) -> None:
        if may_have_lost:
            self._resend()
        self._wake.set()

    async def on_deliver(self, payload: bytes, sender: Member) -> None:
        client, floor, commands = _load(payload)
        known_floor, outcomes = self._clients.pop(client, (floor, {}))
        while known_floor < floor and outcomes:
            outcomes.pop(known_floor, None)
            known_floor += 1
        floor = max(floor, known_floor)
        self._clients[client] = floor, outcomes
        if len(self._clients) > _CLIENT_LIMIT:
            del self._clients[next(iter(self._clients))]
        for sequence, command in commands:
            if sequence >= floor and sequence not in outcomes:
                outcomes[sequence] = await self._execute(command) if command else b""
        if client == self._client:
            self._complete(sequence for sequence, _ in commands)

    async def _execute(self, command: bytes) -> bytes | str:
        try:
            return _dump(await invoke(self.on_command, _load(command)))
        except Exception as error:
            return f"{type(error).__name__}: {error}"

    def _complete(self, sequences: Iterable[int]) -> None:
        _, outcomes = self._clients.get(self._client, (0, {}))
        for sequence in sequences:
            operation = self._operations.get(sequence)
            if operation and sequence in outcomes and not operation.outcome.done():
                operation.outcome.set_result(outcomes[sequence])

    def get_state(self) -> bytes:
        """This format and that of the multicasts are stored in state directories, so every later release must read them."""
        return _dump((self.state, self._clients))

    def set_state(self, state: bytes) -> None:
        self.state, self._clients = _load(state)
        self._complete(self._operations)

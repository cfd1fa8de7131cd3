"""What groups and programs share: joining, dispatching events, rejoining and leaving."""

import asyncio
import inspect
import logging
import time
from collections.abc import Callable, Coroutine, Iterable, Mapping
from contextlib import aclosing
from dataclasses import dataclass, field
from typing import Any, Self, TypeAlias, TypeVar

from .errors import GroupError
from .sidecar import Sidecar
from .wire import Field, Message, encode

log = logging.getLogger("synod_groups")
RETRY_SECONDS = 0.5
# The sidecar of a program that was killed keeps the member's address while it leaves the group.
_ADDRESS_WAIT_SECONDS = 12

_Result = TypeVar("_Result")
# The result of a handler, which may be a plain method or a coroutine.
Handled: TypeAlias = _Result | Coroutine[Any, Any, _Result]


@dataclass(frozen=True)
class Member:
    """A member of a view. It has a new `process` ID each time it joins."""

    process: int
    name: str
    address: str = ""
    role: str = ""
    tags: Mapping[str, str] = field(default_factory=dict, hash=False)


def decode_member(message: Message) -> Member:
    tags = {entry.text(1): entry.text(2) for entry in message.messages(5)}
    return Member(message.integer(1), message.text(2), message.text(3), message.text(4), tags)


def milliseconds(seconds: float, what: str) -> int:
    if not 0.001 <= seconds <= 86_400:
        raise ValueError(f"{what} is {seconds} s, but must be positive and at most 24 h")
    return round(seconds * 1000)


def count(value: int | None, what: str) -> int:
    if value is not None and not 1 <= value < 1 << 32:
        raise ValueError(f"{what} is {value}, but must be positive")
    return value or 0


async def invoke(handler: Callable[..., Any], *arguments: object) -> Any:
    result = handler(*arguments)
    return await result if result is not None and inspect.iscoroutine(result) else result


def identity(group: str, address: str, seeds: Iterable[str], name: str) -> list[Field]:
    """The first four fields of `JoinRequest` and `JoinProgramRequest`."""
    if isinstance(seeds, str):
        raise TypeError("seeds must be a list of addresses, not one string")
    return [(1, group), (2, address), *((3, seed) for seed in seeds), (4, name)]


class Membership:
    """The process is a member inside `async with`. If the membership fails, the block raises that error."""

    _piece_sizes = (512, 1 << 20)

    def __init__(self, service: str, join_request: bytes, sidecar: Sidecar) -> None:
        self._service, self._join_request, self._sidecar = service, join_request, sidecar
        self._sidecar_is_durable = False
        self._membership = ""
        self._ready = asyncio.Event()
        self._is_active = False
        self._owner: asyncio.Task[Any] | None = None
        self._tasks: set[asyncio.Task[Any]] = set()
        self._failure: BaseException | None = None
        self._has_cancelled_owner = False

    def on_blocked(self, blocked: bool) -> Handled[None]:
        """This member cannot reach a majority, or can again."""

    def on_excluded(self) -> Handled[None]:
        """The others have excluded this member, or its sidecar has stopped. It rejoins automatically."""

    @property
    def sidecar_address(self) -> str:
        """The address for `synod group status --at` and `synod group go-on --at`."""
        return self._sidecar.address

    def spawn(self, work: Coroutine[Any, Any, object]) -> asyncio.Task[Any]:
        """Runs a coroutine until the membership ends."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._on_task_done)
        return task

    def _on_task_done(self, task: asyncio.Task[Any]) -> None:
        self._tasks.discard(task)
        error = None if task.cancelled() else task.exception()
        if error is None or self._failure is not None:
            return
        if self._is_active and self._owner:
            self._failure, self._has_cancelled_owner = error, self._owner.cancel()
        elif not isinstance(error, GroupError):
            self._failure = error

    async def __aenter__(self) -> Self:
        if self._owner:
            raise RuntimeError("this object has already joined; create a new one")
        self._owner, self._is_active = asyncio.current_task(), True
        self._reader = self.spawn(self._stay_joined())
        self.spawn(self._sidecar.supervise())
        try:
            await self._ready.wait()
        except BaseException:
            await self.__aexit__()
            raise
        return self

    async def __aexit__(self, kind: type[BaseException] | None = None, *_: object) -> None:
        self._is_active = False
        try:
            if self._failure is None and self._ready.is_set():
                await self._leave(has_failed=kind is not None and issubclass(kind, Exception))
        finally:
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)
            # Calls that wait for a rejoin must fail now.
            self._ready.set()
            await self._sidecar.close()
        if self._has_cancelled_owner and self._owner:
            self._owner.uncancel()
        if self._failure is not None:
            raise self._failure

    async def _stay_joined(self) -> None:
        address_deadline = time.monotonic() + _ADDRESS_WAIT_SECONDS
        while self._is_active:
            try:
                await self._sidecar.connect()
                async with aclosing(self._sidecar.stream(f"{self._service}/Join", self._join_request + self._rejoin_fields())) as events:
                    async for event in events:
                        await self._dispatch(event)
                return
            except GroupError as error:
                if self._membership:
                    is_temporary = error.code in ("UNAVAILABLE", "ALREADY_EXISTS", "CANCELLED", "INTERNAL", "UNKNOWN")
                else:
                    is_temporary = error.code == "ALREADY_EXISTS" and time.monotonic() < address_deadline
                if not is_temporary:
                    raise
                log.warning("joining again after %s", error)
            if self._ready.is_set():
                self._ready.clear()
                await invoke(self.on_excluded)
            await asyncio.sleep(RETRY_SECONDS)

    async def _wait_until_joined(self) -> None:
        """Waits while the sidecar restarts. A handler would wait for itself."""
        if self._is_active and asyncio.current_task() is not self._reader:
            await self._ready.wait()
        if not self._is_active:
            raise GroupError("FAILED_PRECONDITION", "this process is a member only inside `async with`")

    async def _call(self, method: str, *fields: Field) -> bytes:
        await self._wait_until_joined()
        return await self._call_as(self._membership, method, *fields)

    async def _call_as(self, membership: str, method: str, *fields: Field) -> bytes:
        return await self._sidecar.call(f"{self._service}/{method}", encode((1, membership), *fields))

    async def _call_in_pieces(self, membership: str, method: str, data: bytes, fields: Callable[[bytes, int, bool], list[Field]]) -> None:
        """Sends data of any size. `fields` makes a request from a piece, its offset, and whether more follow."""
        offset, (smallest, size) = 0, self._piece_sizes
        while offset < max(1, len(data)):
            end = offset + size
            try:
                await self._call_as(membership, method, *fields(data[offset:end], offset, end < len(data)))
                offset = end
            except GroupError as error:
                if error.code != "RESOURCE_EXHAUSTED" or size <= smallest:
                    raise
                # The sidecar has a lower --max-message-bytes.
                size //= 2

    async def _give_state(self, membership: str, question: int, state: bytes) -> None:
        try:
            await self._call_in_pieces(membership, "GiveState", state, lambda piece, _, more: [(2, question), (3, piece), (4, more)])
        except GroupError as error:
            log.warning("cannot provide the state: %s", error)

    def _rejoin_fields(self) -> bytes:
        """Fields of the join request that describe the state that this program holds."""
        return b""

    async def _dispatch(self, event: Message) -> None:
        raise NotImplementedError

    async def _leave(self, has_failed: bool) -> None:
        """Called before the event stream is canceled."""

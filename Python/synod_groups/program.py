"""A process of a distributed program with consistent snapshots. The field numbers are those of program.proto."""

import asyncio
from collections.abc import Iterable
from contextlib import aclosing, suppress
from dataclasses import dataclass
from typing import Any

from .errors import GroupError
from .membership import Handled, Member, Membership, count, decode_member, identity, invoke, milliseconds
from .sidecar import TLS, Path, Sidecar
from .wire import Message, checked_bytes, encode

_EVENTS = {
    2: "joined", 3: "processes", 4: "received", 5: "state_wanted", 6: "went_back", 7: "waits", 8: "excluded", 9: "state_piece",
}


@dataclass(frozen=True)
class RecordedProcess:
    """A process's state, and the messages in transit to it as pairs of sender and payload."""

    name: str
    state: bytes
    messages: tuple[tuple[str, bytes], ...]


class Snapshot:
    """A consistent global state. Store `bytes(snapshot)`, and restore it with `Snapshot(data)`."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self.processes = tuple(
            RecordedProcess(process.text(1), process.data(2), tuple((one.text(1), one.data(2)) for one in process.messages(3)))
            for process in Message(data).messages(1))

    def __bytes__(self) -> bytes:
        return self._data


def _cancel_again(task: asyncio.Task[Any], requests_before: int) -> None:
    """An `asyncio.timeout` block that has ended meanwhile has withdrawn its request."""
    if task.cancelling() > requests_before:
        task.uncancel()
        task.cancel()


class Program(Membership):
    """Subclass it, and override `get_state`, `set_state` and the handlers that you need.

    Hold `lock` from the decision to `send` until the state reflects it. No handler runs meanwhile, so a snapshot
    contains both the message and the change, or neither.

    With `state_dir`, the program is recorded every `snapshot_interval` seconds, and recovers from crashes by itself.
    """

    # A sidecar of release 0.4 takes a program's state only in one piece.
    _piece_sizes = (512, (32 << 20) - 1024)

    def __init__(
        self, program: str, address: str, seeds: Iterable[str] = (), *, name: str, advertised_address: str = "",
        failure_timeout: float = 0.5, sidecar: str | None = None, tls: TLS | None = None, state_dir: Path | None = None,
        expected_members: int | None = None, snapshot_interval: float | None = None, snapshots_retained: int | None = None,
        first_seed_creates: bool = False,
    ) -> None:
        request = encode(
            *identity(program, address, seeds, name), (5, advertised_address), (6, milliseconds(failure_timeout, "failure_timeout")),
            (7, first_seed_creates), (8, count(expected_members, "expected_members")), (9, True),
            (10, 0 if snapshot_interval is None else milliseconds(snapshot_interval, "snapshot_interval")),
            (11, count(snapshots_retained, "snapshots_retained")))
        super().__init__("Program", request, Sidecar(sidecar, tls, state_dir))
        self.lock = asyncio.Lock()
        self._last_event = 0
        self._state_pieces: list[bytes] = []
        self._rollback_lock = asyncio.Lock()

    def on_processes(self, processes: list[Member]) -> Handled[None]:
        """The processes have changed. The oldest comes first."""

    def on_receive(self, payload: bytes, sender: str) -> Handled[None]:
        """A message from the process with that name."""

    def get_state(self) -> Handled[bytes]:
        """Returns this process's state for a snapshot."""
        raise NotImplementedError("override get_state to take snapshots")

    def set_state(self, state: bytes) -> Handled[None]:
        """The program has rolled back to a snapshot, in which this process had this state."""
        raise NotImplementedError("override set_state to roll back")

    async def send(self, to: Member, payload: bytes) -> None:
        """Returns if the message was sent, and raises if it was not.

        A cancellation that comes too late takes effect at the caller's next `await`, so update the state before that.
        """
        payload, task = checked_bytes(payload, "payload"), asyncio.current_task()
        assert task
        # The cancellation that a previous call has put off arrives here.
        await asyncio.sleep(0)
        # Waiting for a rejoin would deadlock, because the caller holds the lock that events need.
        if not self._ready.is_set() and task is not self._reader:
            raise GroupError("UNAVAILABLE", "this process has not joined the program")
        # Handlers still run while the process leaves.
        if not self._is_active and task is not self._reader:
            raise GroupError("FAILED_PRECONDITION", "this process is a member only inside `async with`")
        requests_before = task.cancelling()
        call = asyncio.create_task(self._call_as(self._membership, "Send", (2, self._last_event), (3, to.process), (4, payload)))
        while not call.done():
            with suppress(asyncio.CancelledError):
                await asyncio.wait([call])
        if task.cancelling() > requests_before:
            asyncio.get_running_loop().call_soon(_cancel_again, task, requests_before)
        call.result()

    async def snapshot(self) -> Snapshot:
        """Records all processes and channels. Do not hold `lock`."""
        await self._wait_until_joined()
        try:
            async with aclosing(self._sidecar.stream("Program/StreamSnapshot", encode((1, self._membership)))) as pieces:
                return Snapshot(b"".join([piece.data(1) async for piece in pieces]))
        except GroupError as error:
            if error.code != "UNIMPLEMENTED":
                raise
        # The sidecar is of release 0.4.
        return Snapshot(await self._call("TakeSnapshot"))

    async def go_back(self, snapshot: Snapshot) -> None:
        """Rolls back all processes, or none. Do not hold `lock`."""
        try:
            await self._call("GoBack", (2, bytes(snapshot)))
        except GroupError as error:
            if error.code != "RESOURCE_EXHAUSTED":
                raise
            async with self._rollback_lock:
                await self._call_in_pieces(self._membership, "GoBack", bytes(snapshot), lambda *piece: list(zip((3, 4, 5), piece, strict=True)))

    async def _dispatch(self, event: Message) -> None:
        number, kind = event.which(_EVENTS)
        async with self.lock:
            self._last_event = event.integer(1)
            match kind:
                case "joined":
                    joined = event.message(number)
                    self._membership, self._sidecar_is_durable, self._state_pieces = joined.text(1), bool(joined.integer(3)), []
                case "processes":
                    await invoke(self.on_processes, [decode_member(process) for process in event.message(number).messages(1)])
                    self._ready.set()
                case "received":
                    message = event.message(number)
                    await invoke(self.on_receive, message.data(2), message.text(1))
                case "state_wanted":
                    state = checked_bytes(await invoke(self.get_state), "the result of get_state")
                    await self._give_state(self._membership, event.message(number).integer(1), state)
                case "state_piece":
                    self._state_pieces.append(event.data(number))
                case "went_back":
                    state, self._state_pieces = b"".join([*self._state_pieces, event.data(number)]), []
                    await invoke(self.set_state, state)
                case "waits":
                    await invoke(self.on_blocked, bool(event.integer(number)))
                case "excluded":
                    await invoke(self.on_excluded)

    async def _leave(self, has_failed: bool) -> None:
        """Saves the state for a restart, unless an exception may have left it half updated."""
        if self._sidecar_is_durable and not has_failed:
            with suppress(GroupError):
                await self._call_as(self._membership, "Leave")

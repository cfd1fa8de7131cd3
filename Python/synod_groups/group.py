"""A member of a process group. The field numbers are those of group.proto."""

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Literal

from .errors import GroupError
from .membership import RETRY_SECONDS, Handled, Member, Membership, count, decode_member, identity, invoke, log, milliseconds
from .sidecar import TLS, Path, Sidecar
from .wire import Message, checked_bytes, encode

_ORDERS = ("fifo", "causal", "sequencer", "agreed")
_MERGE_RULES = ("older", "larger")
_EVENTS = {
    1: "joined", 2: "view", 3: "delivered", 4: "state_wanted", 5: "state", 6: "waits", 7: "excluded", 8: "yielded",
    9: "lost", 11: "message", 12: "call", 13: "state_piece",
}


@dataclass(frozen=True)
class View:
    """The members of the group, oldest first, and this member among them."""

    number: int
    members: tuple[Member, ...]
    me: Member


def _choice(value: str, choices: tuple[str, ...], what: str) -> int:
    if value not in choices:
        raise ValueError(f"{what} is {value!r}, but must be one of {', '.join(choices)}")
    return choices.index(value)


class Group(Membership):
    """Subclass it and override the handlers that you need. They are methods or coroutines, and run one at a time in event order.

    The group has a state if you override `get_state` and `set_state`. Timeouts are in seconds. Without `sidecar`, the
    member starts a `synod group` of its own.
    """

    def __init__(
        self, group: str, address: str, seeds: Iterable[str] = (), *, name: str = "",
        order: Literal["fifo", "causal", "sequencer", "agreed"] = "fifo", uniform: bool = False,
        advertised_address: str = "", role: str = "", tags: Mapping[str, str] | None = None, precedence: int = 0,
        merge_rule: Literal["older", "larger"] = "older", failure_timeout: float = 0.5, progress_timeout: float = 10,
        state_timeout: float = 60, sidecar: str | None = None, tls: TLS | None = None, state_dir: Path | None = None,
        expected_members: int | None = None, first_seed_creates: bool = False,
    ) -> None:
        self._has_state = type(self).get_state is not Group.get_state
        if self._has_state != (type(self).set_state is not Group.set_state):
            raise TypeError("override both get_state and set_state, or neither")
        request = encode(
            *identity(group, address, seeds, name), (5, _choice(order, _ORDERS, "order")), (6, uniform),
            (7, self._has_state), (8, advertised_address), (9, milliseconds(failure_timeout, "failure_timeout")),
            (10, role), *((11, encode((1, key), (2, value))) for key, value in (tags or {}).items()), (12, precedence),
            (13, _choice(merge_rule, _MERGE_RULES, "merge_rule")), (14, True),
            (15, milliseconds(progress_timeout, "progress_timeout")), (16, milliseconds(state_timeout, "state_timeout")),
            (17, first_seed_creates), (18, count(expected_members, "expected_members")), (19, self._has_state))
        super().__init__("Group", request, Sidecar(sidecar, tls, state_dir))
        self.view: View | None = None
        self._members: dict[int, Member] = {}
        self._pieces: list[bytes] = []
        self._must_merge = False
        self._was_interrupted_before_state = False
        self._group_is_blocked = self._has_rejoined = False
        # The last view's `history`, and the deliveries since.
        self._view_history, self._deliveries_since_view = b"", 0

    def on_view(self, view: View) -> Handled[None]:
        """The membership has changed."""

    def on_deliver(self, payload: bytes, sender: Member) -> Handled[None]:
        """A multicast, which may be this member's own."""

    def on_error(self, error: Exception) -> Handled[None]:
        """`on_deliver` has raised. Every member gets the same multicast, so raising here can end them all and lose the state."""
        log.error("on_deliver failed; continuing with the next event", exc_info=error)
        return None

    def get_state(self) -> Handled[bytes]:
        """Returns the state after all deliveries so far, for a new member. It can have any size."""
        raise NotImplementedError

    def set_state(self, state: bytes) -> Handled[None]:
        """Replaces this member's state with the group's."""
        raise NotImplementedError

    def on_merge(self, state: bytes) -> Handled[None]:
        """Called before `set_state` if `state` may lack what this member has: after a split brain or a sidecar restart."""
        log.warning("the group's state replaces that of this member and may lack some of its updates; see on_merge")
        return None

    def on_state_lost(self) -> Handled[None]:
        """All members with the state were gone before it arrived. Override this to continue without that state."""
        raise GroupError("DATA_LOSS", "the group's state was lost before this member received it")

    def on_lost(self, numbers: range) -> Handled[None]:
        """The group lacks these multicasts of this member, by the numbers that `multicast` returned."""
        log.warning("multicasts %d to %d were lost", numbers.start, numbers.stop - 1)
        return None

    def on_message(self, payload: bytes, sender: Member) -> Handled[None]:
        """A message from `send`."""

    def on_call(self, payload: bytes, sender: Member) -> Handled[bytes | None]:
        """Returns the response to a `call`, or None to decline."""
        return None

    async def multicast(self, payload: bytes, *, retry: bool = False) -> int:
        """Returns the multicast's number once the group has accepted it. Numbers restart from 1 with the sidecar.

        If the sidecar stops during the call, the outcome is unknown. The call then raises GroupError, or with `retry`
        sends the payload again, so that it may be delivered twice.
        """
        payload = checked_bytes(payload, "payload")
        while True:
            try:
                return Message(await self._call("Multicast", (2, payload))).integer(1)
            except GroupError as error:
                if not retry or error.code not in ("UNAVAILABLE", "NOT_FOUND"):
                    raise
            await asyncio.sleep(RETRY_SECONDS)

    async def send(self, to: Member, payload: bytes) -> None:
        """Sends a message to one member, and returns when it has arrived."""
        await self._call("Send", (2, to.process), (3, checked_bytes(payload, "payload")))

    async def call(self, to: Member, payload: bytes) -> bytes:
        """Returns the response of that member's `on_call`."""
        return Message(await self._call("Call", (2, to.process), (3, checked_bytes(payload, "payload")))).data(1)

    async def _dispatch(self, event: Message) -> None:
        number, kind = event.which(_EVENTS)
        match kind:
            case "joined":
                joined = event.message(number)
                self._sidecar_is_durable = bool(joined.integer(3))
                self._must_merge = self._has_rejoined = self.view is not None
                self._must_merge &= not self._sidecar_is_durable
                self._was_interrupted_before_state = self._has_state and bool(self._membership) and self.view is None
                self._membership, self._pieces, self._group_is_blocked = joined.text(1), [], False
            case "view":
                await self._install(event.message(number))
            case "delivered":
                await self._dispatch_delivery(event.message(number))
            case "state_wanted":
                await self._provide_state(event.message(number).integer(1))
            case "state_piece":
                self._pieces.append(event.data(number))
            case "state":
                await self._dispatch_state(b"".join([*self._pieces, event.data(number)]))
            case "waits":
                self._group_is_blocked = bool(event.integer(number))
                self._on_group_progress(may_have_lost=False)
                if self._group_is_blocked and self._sidecar_is_durable and self.view is None:
                    log.warning("waiting for a quorum; `synod group status` and `go-on` take --at %s", self.sidecar_address)
                await invoke(self.on_blocked, self._group_is_blocked)
            case "excluded":
                await invoke(self.on_excluded)
            case "yielded":
                self._must_merge = self.view is not None
                # After a sidecar restart the program still has a state, of which the sidecar does not know.
                if event.message(number).integer(1) and self.view is None:
                    self._was_interrupted_before_state = False
                    await invoke(self.on_state_lost)
            case "lost":
                lost = event.message(number)
                self._on_group_progress(may_have_lost=True)
                await invoke(self.on_lost, range(lost.integer(1), lost.integer(2) + 1))
            case "message":
                message = event.message(number)
                await invoke(self.on_message, message.data(2), self._sender(message))
            case "call":
                await self._answer(event.message(number))

    def _on_group_progress(self, may_have_lost: bool) -> None:
        """The member may be able to multicast again."""

    def _rejoin_fields(self) -> bytes:
        return encode((20, self._view_history), (21, self._deliveries_since_view))

    def _sender(self, message: Message) -> Member:
        return self._members.get(message.integer(1)) or Member(message.integer(1), "")

    async def _dispatch_delivery(self, delivery: Message) -> None:
        self._deliveries_since_view += 1
        try:
            await invoke(self.on_deliver, delivery.data(3), self._sender(delivery))
        except Exception as error:
            await invoke(self.on_error, error)

    async def _install(self, view: Message) -> None:
        if self._was_interrupted_before_state:
            await invoke(self.on_state_lost)
        self._must_merge = self._was_interrupted_before_state = False
        self._view_history, self._deliveries_since_view = view.data(4), 0
        self._members = {member.process: member for member in map(decode_member, view.messages(2))}
        self.view = View(view.integer(1), tuple(self._members.values()), self._members[view.integer(3)])
        await invoke(self.on_view, self.view)
        self._ready.set()
        self._on_group_progress(may_have_lost=self._has_rejoined)
        self._has_rejoined = False

    async def _dispatch_state(self, state: bytes) -> None:
        self._pieces, self._was_interrupted_before_state = [], False
        if self._must_merge:
            await invoke(self.on_merge, state)
        await invoke(self.set_state, state)
        self._must_merge = False
        self.spawn(self._confirm_state(self._membership))

    async def _confirm_state(self, membership: str) -> None:
        # The sidecar may have stopped, and those of earlier releases lack this call.
        with suppress(GroupError):
            await self._call_as(membership, "ConfirmState")

    async def _provide_state(self, question: int) -> None:
        try:
            state = checked_bytes(await invoke(self.get_state), "the result of get_state")
        except Exception:
            # The new member asks the others next. If the error ended the membership, the same bug would end theirs too.
            log.exception("cannot provide the state")
            return
        self.spawn(self._give_state(self._membership, question, state))

    async def _answer(self, call: Message) -> None:
        response = await invoke(self.on_call, call.data(2), self._sender(call))
        payload = b"" if response is None else checked_bytes(response, "the result of on_call")
        try:
            await self._call_as(self._membership, "Answer", (2, call.integer(3)), (3, payload), (4, response is None))
        except GroupError as error:
            log.warning("cannot respond to a call: %s", error)

    async def _leave(self, has_failed: bool) -> None:
        # The sidecar may have stopped, and that of release 0.3 lacks this call. Canceling the stream also leaves.
        with suppress(GroupError):
            await self._call_as(self._membership, "Leave")
            await asyncio.wait([self._reader])

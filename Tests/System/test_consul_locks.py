"""Clients of Consul contend for locks while members are killed and stopped.

Each client has a session, gets a lock, writes some values under the number that it got, and lets go, ends its session or just
stops writing. Every value is written once, so that the index of a key says which is which. What must hold:

- writes and reads of a key have one order that agrees with the time at which clients asked and were answered;
- nothing is written under a number once somebody has a higher one;
- nobody gets a lock before its delay is over, counted from when it was last seen to be held by a session that ended.

Sixty clients contend for 30 s. With SYNOD_LONG_TESTS=1, 200 do for ten minutes.
"""

import base64
import http.client
import random
import signal
import threading
import time
from dataclasses import dataclass, field
from typing import Any

from harness import options
from harness.consul import Agents, Client

DELAY = 2.0
CLIENTS, LOCKS, SECONDS = (200, 20, 600) if options.IS_LONG else (60, 8, 30)


@dataclass
class Event:
    """What a client did to a key, from when to when, and at which index the key then was."""

    began: float
    ended: float
    index: int
    number: int
    kind: str


@dataclass
class Lock:
    events: list[Event] = field(default_factory=list)
    # When it was last seen to be held by somebody who then ended his session, and under which number.
    ends: list[tuple[float, int]] = field(default_factory=list)


class Contender(threading.Thread):
    def __init__(self, cluster: Agents, locks: dict[str, Lock], seed: int, until: float) -> None:
        super().__init__(daemon=True)
        self.random, self.until, self.locks = random.Random(seed), until, locks
        self.clients = [cluster.of(member) for member in cluster.members]
        self.number, self.unanswered, self.fault = 0, 0, ""
        self.name = f"c{seed}"

    def ask(self, method: str, path: str, body: Any = None) -> tuple[int, Any, int]:
        """Status 0 where nobody knows what has become of it."""
        client: Client = self.random.choice(self.clients)
        try:
            return client.ask(method, path, body, timeout=12)
        except (OSError, http.client.HTTPException):
            self.unanswered += 1
            time.sleep(0.2)
            return 0, None, 0

    def run(self) -> None:
        try:
            while time.monotonic() < self.until:
                self.contend()
        except Exception as error:  # noqa: BLE001
            self.fault = repr(error)

    def contend(self) -> None:
        status, answer, _ = self.ask("PUT", "session/create", {"TTL": "10s", "LockDelay": f"{DELAY}s"})
        if status != 200:
            return
        session, name = answer["ID"], self.random.choice(list(self.locks))
        lock = self.locks[name]
        for _ in range(20):
            if time.monotonic() > self.until:
                break
            began = time.monotonic()
            operation = [{"KV": {"Verb": "lock", "Key": name, "Session": session, "Value": self.value()}}]
            status, answer, _ = self.ask("PUT", "txn", operation)
            if status == 200:
                entry = answer["Results"][0]["KV"]
                lock.events.append(Event(began, time.monotonic(), entry["ModifyIndex"], entry["LockIndex"], "lock"))
                self.hold(name, lock, session, entry["LockIndex"], began)
                break
            self.holder(name, lock)
            time.sleep(self.random.uniform(0.05, 0.5))
        self.ask("PUT", f"session/destroy/{session}")

    def value(self) -> str:
        self.number += 1
        return base64.b64encode(f"{self.name} {self.number}".encode()).decode()

    def hold(self, name: str, lock: Lock, session: str, number: int, held: float) -> None:
        for _ in range(self.random.randrange(6)):
            began = time.monotonic()
            status, answer, index = self.ask("PUT", f"fence/{number}/{name}?index", self.value())
            if status == 200 and answer is True:
                lock.events.append(Event(began, time.monotonic(), index, number, "write"))
            time.sleep(self.random.uniform(0, 0.05))
        began = time.monotonic()
        if self.random.random() < 0.5:
            status, answer, index = self.ask("PUT", f"kv/{name}?release={session}&index", self.value())
            if status == 200 and answer is True:
                lock.events.append(Event(began, time.monotonic(), index, number, "release"))
            # One without an answer may have been done as well, and then nobody has to wait.
            if status != 200 or answer is True:
                return
        # The session may have ended by its time while its number still fences, and then the delay began before the end that
        # is asked for now. So it counts from when the lock was last seen to be held.
        began = time.monotonic()
        lock.ends.append((began if self.holder(name, lock) == session else held, number))

    def holder(self, name: str, lock: Lock) -> str | None:
        """The session that has the lock, as far as an answer says so."""
        began = time.monotonic()
        status, answer, _ = self.ask("GET", f"kv/{name}")
        if status != 200:
            return None
        lock.events.append(Event(began, time.monotonic(), answer[0]["ModifyIndex"], answer[0]["LockIndex"], "read"))
        return answer[0].get("Session")


def judge(name: str, lock: Lock) -> tuple[int, int]:
    """How many events there were, and how many delays were waited for."""
    # Whoever asks after an answer sees at least what that had, and changes more.
    newest, events = 0, sorted(lock.events, key=lambda event: event.began)
    answered = sorted(lock.events, key=lambda event: event.ended)
    place = 0
    for event in events:
        while place < len(answered) and answered[place].ended < event.began:
            newest = max(newest, answered[place].index)
            place += 1
        least = newest if event.kind == "read" else newest + 1
        assert event.index >= least, f"{name}: a {event.kind} at index {event.index} after {newest} was known"
    highest = 0
    for event in sorted((event for event in lock.events if event.kind != "read"), key=lambda event: event.index):
        assert event.number >= highest, f"{name}: {event.kind} under {event.number}, and {highest} was given"
        highest = max(highest, event.number)
    taken = {event.number: event for event in lock.events if event.kind == "lock"}
    assert len(taken) == sum(event.kind == "lock" for event in lock.events), f"{name}: two have the same number"
    waits = 0
    for ended, number in lock.ends:
        if following := taken.get(number + 1):
            waits += 1
            assert following.ended - ended >= DELAY, (
                f"{name}: had again {following.ended - ended:.3f} s after its holder's end")
    return len(lock.events), waits


def trouble(cluster: Agents, until: float, seed: int) -> str:
    """Kills a member or stops it for a while, one at a time."""
    chance, kills, stops = random.Random(seed), 0, 0
    while time.monotonic() < until - 15:
        time.sleep(chance.uniform(2, 6))
        member = cluster.leader() if chance.random() < 0.6 else chance.choice(cluster.members)
        if member is None:
            continue
        if chance.random() < 0.5:
            member.kill()
            time.sleep(chance.uniform(0.2, 3))
            member.start()
            kills += 1
        else:
            member.signal(signal.SIGSTOP)
            time.sleep(chance.uniform(0.5, 5))
            member.signal(signal.SIGCONT)
            stops += 1
        cluster.wait_ready()
    return f"{kills} kills and {stops} stops"


def test_locks_fence_and_last_while_members_are_killed_and_stopped() -> None:
    until, seed = time.monotonic() + SECONDS, options.seed()
    locks = {f"locks/{number}": Lock() for number in range(LOCKS)}
    with Agents(3) as cluster:
        clients = [Contender(cluster, locks, seed + number, until) for number in range(CLIENTS)]
        for client in clients:
            client.start()
        struck = trouble(cluster, until, seed)
        for client in clients:
            client.join(60)
    faults = {client.fault for client in clients if client.fault}
    assert not faults, f"clients ended with {faults}"
    events = waits = 0
    for name, lock in locks.items():
        found = judge(name, lock)
        events, waits = events + found[0], waits + found[1]
    assert events > CLIENTS and waits > 0, f"{events} events and {waits} delays show nothing"
    held = sum(event.kind == "lock" for lock in locks.values() for event in lock.events)
    print(f"{events} events, {held} locks had, {waits} delays; {struck}; {sum(c.unanswered for c in clients)} without an answer")

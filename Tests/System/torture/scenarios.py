"""The faults that take several steps or wait for the clients. Each removes its cause, and returns a description."""

import random
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from .cluster import Cluster
from .health import voter_problem, wait_for
from .locks.contest import Contest
from .markers import Markers
from .member import Member
from .network import Host

# `consul lock` has the longest session: twice its TTL of 15 s, and then a lock-delay of 15 s.
LONGEST_SESSION_SECONDS = 45
# How long a partition continues after the last rival has got its lock. A holder that was not told overlaps for this long.
OVERTIME_SECONDS = 5
# Enough for the peers to hear and to record what a member has acknowledged since its snapshot was taken.
SNAPSHOT_AGE_SECONDS = 4


@dataclass
class Round:
    cluster: Cluster
    # The member that the fault strikes.
    member: Member
    chance: random.Random
    contest: Contest
    markers: Markers
    remote_host: Host
    # How long to wait for something that must happen.
    timeout_seconds: float
    problems: list[str] = field(default_factory=list)

    def expect(self, problem: str | None) -> None:
        if problem:
            self.problems.append(f"no progress: {problem}")

    def outlast_sessions(self) -> None:
        self.expect(self.contest.wait_for_takeovers(LONGEST_SESSION_SECONDS + self.timeout_seconds))
        time.sleep(OVERTIME_SECONDS)

    def read_markers(self, members: list[Member], seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.markers.read(members)
            time.sleep(0.5)


def long_partition(this: Round) -> str:
    """Cuts a member off from its peers, but not from its clients, until their sessions have expired."""
    network, member = this.cluster.network, this.member
    direction = this.chance.choice(["from and to", "from and to", "from", "to"])
    this.contest.note_fault()
    for peer in this.cluster.others(member):
        if "from" in direction:
            network.drop(member.host, peer.host)
        if "to" in direction:
            network.drop(peer.host, member.host)
    this.outlast_sessions()
    network.heal()
    return f"packets {direction} {member.name}"


def client_partition(this: Round) -> str:
    """Cuts lock holders off from all members until their sessions have expired."""
    this.contest.note_fault()
    for member in this.cluster.members:
        this.cluster.network.drop(this.remote_host, member.host)
        this.cluster.network.drop(member.host, this.remote_host)
    this.outlast_sessions()
    this.cluster.network.heal()
    return "lock holders from all members"


def wipe_first(this: Round) -> str:
    """The member that began alone restarts empty with its usual flags, which name no peer."""
    member = this.member
    this.expect(this.markers.write(this.cluster.members, this.timeout_seconds))
    this.contest.note_fault()
    member.stop()
    member.disk.wipe()
    member.start()
    this.read_markers([member], 6)
    return member.name


def _take_snapshot(this: Round) -> str:
    with this.member.frozen():
        this.member.disk.take_snapshot()
    restarts = this.chance.random() < 0.3
    if restarts:
        this.contest.note_fault()
        this.member.stop()
        this.member.start()
    this.expect(wait_for(this.timeout_seconds, lambda: voter_problem(this.cluster), 0.5))
    time.sleep(SNAPSHOT_AGE_SECONDS)
    return f"{this.member.name} to before {'a restart' if restarts else 'some writes'}"


def rollback(this: Round) -> str:
    """A member returns on an old copy of its directory, while the others run."""
    description, member = _take_snapshot(this), this.member
    this.expect(this.markers.write([member, *this.cluster.others(member)], this.timeout_seconds))
    this.contest.note_fault()
    member.stop()
    member.disk.roll_back(is_block_level=this.chance.random() < 0.7)
    member.start()
    this.read_markers([member], 3)
    return description


def rollback_while_down(this: Round) -> str:
    """The same while a second member is down, so that only the third has the latest writes.

    In two of three cases, the third member is stopped too and returns last. The member that was down is then the only one
    that can notice the rollback.
    """
    description, member = _take_snapshot(this), this.member
    absent, intact = this.chance.sample(this.cluster.others(member), 2)
    is_intact_stopped = this.chance.random() < 2 / 3
    this.contest.note_fault()
    absent.stop()
    this.expect(this.markers.write([member, intact], this.timeout_seconds))
    member.stop()
    if is_intact_stopped:
        intact.stop()
    member.disk.roll_back(is_block_level=True)
    member.start()
    if not is_intact_stopped:
        this.read_markers([member, intact], 3)
    absent.start()
    this.read_markers([member, absent], 6)
    if is_intact_stopped:
        intact.start()
    return f"{description}, with {absent.name} down{f', and then {intact.name}' if is_intact_stopped else ''}"


def rollback_to_copy(this: Round) -> str:
    """No running peer knows of the lost writes, so the member must notice that its files are copies.

    One member is down from before the copy is made, and the member with the latest writes returns last.
    """
    member = this.member
    absent, intact = this.chance.sample(this.cluster.others(member), 2)
    this.contest.note_fault()
    absent.stop()
    with member.frozen():
        member.disk.take_snapshot()
    this.expect(this.markers.write([member, intact], this.timeout_seconds))
    intact.stop()
    member.stop()
    member.disk.roll_back(is_block_level=False)
    member.start()
    absent.start()
    this.read_markers([member, absent], 6)
    intact.start()
    return f"{member.name}, with {absent.name} down since before the copy, and then {intact.name}"


@dataclass(frozen=True)
class Scenario:
    run: Callable[[Round], str]
    # The locks that are held when it begins. See `locks/contest.py`.
    layouts: tuple[str, ...]
    # Whether the cluster may stop with the CORRUPT alarm instead of recovering.
    may_stop_cluster: bool = False


SCENARIOS: dict[str, Scenario] = {
    "long-partition": Scenario(long_partition, ("pinned", "roaming", "bystander")),
    "client-partition": Scenario(client_partition, ("remote",)),
    "wipe-first": Scenario(wipe_first, ("pinned", "bystander")),
    "rollback": Scenario(rollback, ("pinned", "bystander"), may_stop_cluster=True),
    "rollback-down": Scenario(rollback_while_down, ("pinned", "bystander"), may_stop_cluster=True),
    "rollback-copy": Scenario(rollback_to_copy, ("pinned", "bystander"), may_stop_cluster=True)}

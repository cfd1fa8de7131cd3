"""The short faults. Each is a context manager that injects the fault, yields a description, and then removes the cause."""

import contextlib
import random
import signal
from collections.abc import Callable, Iterator

from . import damage, wal
from .cluster import Cluster
from .filler import fill_wal
from .member import PEER_PORT, Member

Fault = Callable[[Cluster, Member, random.Random], contextlib.AbstractContextManager[str]]


def _names(members: list[Member]) -> str:
    return ", ".join(member.name for member in members)


@contextlib.contextmanager
def kill(cluster: Cluster, member: Member, chance: random.Random) -> Iterator[str]:
    victims = [member, *cluster.others(member)][:chance.choice([1, 1, 1, 2, 3])]
    for victim in victims:
        victim.stop()
    yield _names(victims)
    for victim in victims:
        victim.start()


@contextlib.contextmanager
def pause(cluster: Cluster, member: Member, chance: random.Random) -> Iterator[str]:
    member.send_signal(signal.SIGSTOP)
    yield member.name
    member.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def partition(cluster: Cluster, member: Member, chance: random.Random) -> Iterator[str]:
    """Isolates the member, or cuts only one of its links."""
    peers = chance.sample(cluster.others(member), chance.choice([1, 2, 2]))
    for peer in peers:
        cluster.network.drop(member.host, peer.host)
        cluster.network.drop(peer.host, member.host)
    yield f"{member.name} from {_names(peers)}"
    cluster.network.heal()


@contextlib.contextmanager
def one_way(cluster: Cluster, member: Member, chance: random.Random) -> Iterator[str]:
    """Drops every packet in one direction, or only those of the connections that one side opens, as a firewall does."""
    sources, targets = chance.sample([[member], cluster.others(member)], 2)
    port = chance.choice([None, PEER_PORT])
    for source in sources:
        for target in targets:
            cluster.network.drop(source.host, target.host, port)
    yield f"{'connections' if port else 'packets'} from {_names(sources)} to {_names(targets)}"
    cluster.network.heal()


@contextlib.contextmanager
def clock_step(cluster: Cluster, member: Member, chance: random.Random) -> Iterator[str]:
    assert member.clock
    seconds = chance.choice([-1, 1]) * chance.choice([5, 60, 3600, 400 * 86400])
    member.clock.set_offset(seconds)
    yield f"{member.name} by {seconds:+} s"
    member.clock.set_offset(0)


@contextlib.contextmanager
def full_disk(cluster: Cluster, member: Member, chance: random.Random) -> Iterator[str]:
    member.disk.fill()
    # The workload alone would take minutes to use up the space that the WAL and the store have preallocated.
    is_refused = not fill_wal(member.host.address, wal.SEGMENT_BYTES)
    yield f"{member.name}, {'writes refused' if is_refused else 'no write refused'}"
    member.disk.free()


@contextlib.contextmanager
def wipe(cluster: Cluster, member: Member, chance: random.Random) -> Iterator[str]:
    member.stop()
    member.disk.wipe()
    member.start()
    yield member.name


@contextlib.contextmanager
def flip(cluster: Cluster, member: Member, chance: random.Random) -> Iterator[str]:
    if chance.random() < 0.5:
        member.stop(chance.choice([signal.SIGKILL, signal.SIGTERM]))
        flipped = damage.flip_random_byte(member.disk.data, chance)
        member.start()
        yield f"{member.name}, stopped: {flipped}"
    else:
        yield f"{member.name}, running: {damage.flip_random_byte(member.disk.data, chance)}"
        # Only a start reads the WAL. Damage that stayed unnoticed could add up with later faults to destroy every copy.
        member.stop()
        member.start()


FAULTS: dict[str, Fault] = {
    "kill": kill, "pause": pause, "partition": partition, "one-way": one_way, "clock": clock_step,
    "full-disk": full_disk, "wipe": wipe, "flip": flip}
# These destroy no data, so one of them may overlap with any other fault.
OVERLAPPING = ("kill", "pause", "partition", "one-way")

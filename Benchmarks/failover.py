"""How long no write succeeds after the leader of three was killed.

At each of the two others stands a client with a session. It sends one set after the other, and when its server closes
the connection it goes on over a new one. What counts is the first set of either that succeeds, from the kill on.
"""

import time
from concurrent.futures import ThreadPoolExecutor

import ensemble
from figures import print_alone
from harness.session import Closed, Session

KILLS, PATIENCE = 5, 60


def first_set(client):
    """When one succeeded."""
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        try:
            client.ask("setData", "/", b"", -1)
            return time.monotonic()
        except (Closed, OSError):
            time.sleep(0.005)
        try:
            client.connect()
        except (Closed, OSError):
            pass
    raise AssertionError(f"no write within {PATIENCE} s")


def outage(cluster):
    """Seconds without a write; all three run again afterwards."""
    leader = cluster.leader()
    clients = [Session(member.address) for member in cluster.members if member is not leader]
    with ThreadPoolExecutor(len(clients)) as pool:
        begun = time.monotonic()
        leader.kill()
        first = min(pool.map(first_set, clients))
    for client in clients:
        client.close()
    leader.start()
    cluster.wait_ready()
    return first - begun


def measure(kinds, kills):
    """{server: seconds of every kill, in order}."""
    figures = {}
    for kind in kinds:
        with ensemble.start(kind, 3) as cluster:
            figures[kind] = sorted(outage(cluster) for _ in range(kills))
    medians = {kind: seconds[len(seconds) // 2] for kind, seconds in figures.items()}
    print_alone(f"first write after kill -9 of the leader of three, median of {kills}", medians, "s", 2)
    return figures

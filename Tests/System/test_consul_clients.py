"""What Consul's clients rely on, with and without a member that dies: locks that fence, sessions, reads that wait."""

import base64
import random
import socket
import threading
import time
from typing import Any

import pytest
from harness import options
from harness.consul import Agents
from harness.servers import until


@pytest.fixture(scope="module")
def cluster():
    with Agents(3) as cluster:
        for member in cluster.members:
            cluster.ready_client(member.index)
        yield cluster


def test_a_blocking_query_hears_of_its_own_key_only(cluster: Agents) -> None:
    """A read that waits hears of its own key from another member, and of no other."""
    here, there = (cluster.of(member) for member in cluster.members[:2])
    here.put("kv/watched/a", "1")
    _, _, index = here.ask("GET", "kv/watched/a")
    found: list[Any] = []
    waiting = threading.Thread(target=lambda: found.append(here.ask("GET", f"kv/watched/a?index={index}&wait=20s")))
    waiting.start()
    for number in range(50):
        there.put(f"kv/other/{number}", "x")
    there.put("kv/watched/a", "1")
    waiting.join(0.5)
    assert waiting.is_alive(), f"woken by what changes nothing for it: {found}"
    there.put("kv/watched/a", "2")
    waiting.join(10)
    assert found and base64.b64decode(found[0][1][0]["Value"]) == b"2", f"{found}"
    assert found[0][2] > index, f"its index was {index} and is {found[0][2]}"
    print(f"from {index} to {found[0][2]}")


def test_a_service_is_healthy_while_its_client_says_so(cluster: Agents) -> None:
    """A service is on the list of those that are well for as long as its client says so."""
    agent, other = (cluster.of(member) for member in cluster.members[:2])
    agent.put("agent/service/register", {"Name": "web", "Port": 80, "Check": {"TTL": "1s"}})
    assert other.get("health/service/web?passing") == [], "nobody has said yet that it is well"
    agent.put("agent/check/pass/service:web")
    began = time.monotonic()
    assert len(other.get("health/service/web?passing")) == 1, "it is well"
    until(10, lambda: other.get("health/service/web?passing") == [], "nobody says any more that it is well")
    lasted = time.monotonic() - began
    assert 1 <= lasted < 4, f"it was well for {lasted:.1f} s, and not for one second or a little more"
    agent.put("agent/service/deregister/web")
    assert other.get("health/service/web") == [], "it is gone"
    print(f"well for {lasted:.1f} s")


def test_broken_requests_disturb_nobody(cluster: Agents) -> None:
    """Whatever bytes come, others are served, and nothing stays of who sent them."""
    seed, count = options.seed(), 2000
    chance = random.Random(seed)
    member = cluster.members[0]
    client, answered = cluster.of(member), 0
    client.put("kv/kept", "here")
    descriptors = member.descriptors
    for number in range(count):
        with socket.create_connection(("127.0.0.1", client.port), timeout=5) as link:
            try:
                link.sendall(broken(chance))
                link.shutdown(socket.SHUT_WR)
                answered += bool(link.recv(65536))
            except TimeoutError:
                raise
            except OSError:
                # It was refused before all of it was sent.
                pass
        if number % 100 == 0:
            assert client.get("kv/kept?raw") == "here", f"seed {seed}: after {number} requests"
    assert member.running, f"seed {seed}: the server has ended"
    until(10, lambda: member.descriptors <= descriptors + 5, f"seed {seed}: connections stay open")
    print(f"seed {seed}, {count} requests, {answered} answered")


WHOLE = [
    ("PUT", "/v1/kv/a?flags=7&cas=0", b"value"),
    ("GET", "/v1/kv/a?recurse&separator=/&index=1&wait=1ms", b""),
    ("PUT", "/v1/session/create", b'{"Name": "s", "TTL": "10s", "LockDelay": "1s", "Checks": ["serfHealth"]}'),
    ("PUT", "/v1/txn", b'[{"KV": {"Verb": "set", "Key": "a", "Value": "eA==", "Flags": 1}}, {"KV": {"Verb": "get", "Key": "a"}}]'),
    ("PUT", "/v1/catalog/register", b'{"Node": "n", "Address": "a", "Service": {"Service": "s", "Tags": ["t"], "Port": 1}}'),
    ("PUT", "/v1/agent/service/register", b'{"Name": "web", "Check": {"HTTP": "http://127.0.0.1:1/", "Interval": "10s"}}'),
    ("GET", "/v1/catalog/service/s?filter=ServiceTags+contains+%22t%22+and+not+(Node+matches+%22n.*%22)", b""),
    ("PUT", "/v1/event/fire/deploy?node=n.%2A&service=s&tag=t", b"1"),
]


def broken(chance: random.Random) -> bytes:
    """A request of which some bytes are others, missing, doubled or very many."""
    method, target, body = chance.choice(WHOLE)
    length = chance.choice([len(body)] * 8 + [len(body) + 1, 0, -1, 1 << 40])
    head = f"{method} {target} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {length}\r\n\r\n".encode()
    parts = [bytearray(head), bytearray(body)]
    for _ in range(chance.randrange(1, 4)):
        part = parts[chance.random() < 0.7 and bool(body)]
        place = chance.randrange(len(part))
        change = chance.randrange(5)
        if change == 0:
            part[place] = chance.randrange(256)
        elif change == 1:
            del part[place:place + chance.randrange(1, 9)]
        elif change == 2:
            part[place:place] = part[place:place + 9]
        elif change == 3:
            part[place:place] = chance.choice([b"[", b'{"a":', b"(", b"\\", b'"', b"9"]) * chance.choice([1, 3000])
        else:
            part[place:place] = chance.choice([b"\xff\xfe", b"\0", b"\xed\xa0\x80", b"null", b"-1", b"1e999", b"%zz"])
        if not part:
            part += b"x"
    return bytes(parts[0] + parts[1])


def test_a_lock_fences_through_the_death_of_the_leader(cluster: Agents) -> None:
    """Who held a lock is told apart from who holds it, whoever leads, and nobody is early."""
    leader = cluster.leader()
    client = next(cluster.of(member) for member in cluster.members if member is not leader)
    first = client.put("session/create", {"TTL": "10s", "LockDelay": "2s"})["ID"]
    second = client.put("session/create", {})["ID"]
    assert client.put(f"kv/lock?acquire={first}", "one"), "the lock was free"
    old = client.get("kv/lock")[0]["LockIndex"]
    began = time.monotonic()
    leader.kill()
    # Another must lead first.
    def refused() -> bool:
        status, answer, _ = client.ask("PUT", f"kv/lock?acquire={second}", "two")
        return status == 200 and answer is False
    until(20, refused, "nobody else may have the lock yet")
    until(60, lambda: client.ask("PUT", f"kv/lock?acquire={second}", "two")[1] is True, "the lock is never free")
    waited = time.monotonic() - began
    # A session lasts at least its TTL from when it was heard last, and then comes the delay.
    assert waited > 11, f"the lock was free after {waited:.1f} s"
    new = client.get("kv/lock")[0]["LockIndex"]
    assert new > old, f"the lock's number was {old} and is {new}"
    assert client.put(f"fence/{old}/lock", "late") is False, "a late holder has written"
    assert client.put(f"fence/{new}/lock", "in time") is True, "the holder cannot write"
    cluster.start(leader)
    print(f"free after {waited:.1f} s")

"""Many clients of Consul wait, each for a key of its own: what that costs, and whom a change wakes.

There are 3,000 of them, or 10,000 with SYNOD_LONG_TESTS=1.
"""

import resource
import selectors
import socket
import time

from harness import options
from harness.consul import Agents

MOST_BYTES = 16 << 10
QUIET_SECONDS = 5.0


def test_a_change_wakes_only_the_client_that_waits_for_its_key() -> None:
    count = 10_000 if options.IS_LONG else 3000
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    assert hard > count + 200, f"{hard} open files are allowed, and {count} connections wanted"
    with Agents(1) as cluster:
        member, client = cluster.members[0], cluster.of(cluster.members[0])
        for start in range(0, count, 100):
            operations = [{"KV": {"Verb": "set", "Key": f"w/{number}", "Value": "eA=="}}
                          for number in range(start, min(start + 100, count))]
            client.put("txn", operations)
        index = client.ask("GET", "kv/w/?keys")[2]
        before = member.reading("VmRSS")
        links = []
        for number in range(count):
            link = socket.create_connection(("127.0.0.1", client.port))
            link.sendall(f"GET /v1/kv/w/{number}?index={index}&wait=10m HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            links.append(link)
        # The last is served once all before it are.
        client.get("kv/w/0")
        time.sleep(1)
        each = (member.reading("VmRSS") - before) * 1024 / count
        cpu = member.cpu_seconds()
        time.sleep(QUIET_SECONDS)
        cpu = (member.cpu_seconds() - cpu) / QUIET_SECONDS
        woken = count // 2
        client.put(f"kv/w/{woken}", "y")
        links[woken].settimeout(5)
        assert b"200 OK" in links[woken].recv(4096), "who waited for the key is not told"
        time.sleep(0.2)
        with selectors.DefaultSelector() as selector:
            for number, link in enumerate(links):
                selector.register(link, selectors.EVENT_READ, number)
            others = [key.data for key, _ in selector.select(0) if key.data != woken]
        assert not others, f"{len(others)} others are woken"
        for link in links:
            link.close()
        said = f"{each / 1024:.1f} KiB each, {cpu * 100:.1f} % of a core while nothing changes"
        assert each < MOST_BYTES, said
        print(said)

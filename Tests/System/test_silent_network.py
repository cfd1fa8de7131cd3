"""Networks that drop everything without a word, links that carry little, and peers that vanish in a checkpoint.

A relay stands before the peer port of each member. After an outage in which every connection went silent, and never
speaks again, each member must answer a put within 3 s; a leader must stay while large values take all that the
links carry, and the puts that the links can carry must be answered; a member whose checkpoint breaks off in the
middle must get another one.
"""

import os
import threading
import time

from harness.gateway import Gateway, GatewayError
from harness.relay import Relay
from harness.servers import Cluster, free_port, log, until


class RelayedCluster(Cluster):
    """A cluster of three with a relay before each member's peer port."""

    def __init__(self, flags=()):
        super().__init__("synod", 3, flags=flags)
        self.relays = []
        for member in self.members:
            member.listen_peer_port = free_port()
            self.relays.append(Relay(member.peer_port, member.listen_peer_port))

    def __exit__(self, *reason):
        super().__exit__(*reason)
        for relay in self.relays:
            relay.close()


def await_put(member, limit):
    """How long it takes until a put through this member is answered."""
    begun = time.monotonic()
    while time.monotonic() - begun < limit:
        try:
            member.gateway.put("after", "x", timeout=1)
            return time.monotonic() - begun
        except (OSError, GatewayError):
            time.sleep(0.02)
    raise AssertionError(f"{member.name} answers no put {limit} s after the network is whole again")


def test_every_member_answers_soon_after_an_outage(seconds=5):
    with RelayedCluster() as lab:
        for relay in lab.relays:
            relay.fall_silent()
        time.sleep(seconds)
        for relay in lab.relays:
            relay.recover()
        waits = [await_put(member, 30) for member in lab.members]
        total = sum(waits)
        assert total < 3, f"after {seconds} s without a network the members answer after {waits} s"
        print(f"{total:.1f} s")


def test_a_leader_stays_while_large_values_fill_slow_links(seconds=12, rate=125_000, writers=48, size=20_000):
    with RelayedCluster() as lab:
        for relay in lab.relays:
            relay.rate = rate
        for relay in lab.relays:
            # Connections that were made before the links became slow have large buffers.
            relay.fall_silent()
            relay.recover()
        for member in lab.members:
            await_put(member, 20)
        lost = {m.name: log(m).count("lost the leader") for m in lab.members}
        leader = lab.leader()
        answered, end = [0] * writers, time.monotonic() + seconds
        value = os.urandom(size // 2).hex()
        # Puts time out after seven seconds, in which the links carry 43; more than half go to what was begun before and
        # is not waited for any more. Where entries and pulse share one queue hardly any is answered.
        least = int(7 * rate / size * 0.3)
        # If all writers began at once, most could share one batch that outlasts the timeout. Half of them fill the links.
        overload = threading.Event()

        def write(index):
            if index >= writers // 2:
                overload.wait(seconds)
            gateway = Gateway("127.0.0.1", leader.client_port)
            while time.monotonic() < end:
                try:
                    gateway.put(f"slow/{index}", value, timeout=10)
                    answered[index] += 1
                    if sum(answered) >= least:
                        overload.set()
                except (OSError, GatewayError):
                    time.sleep(0.1)
            gateway.close()

        threads = [threading.Thread(target=write, args=(index,)) for index in range(writers)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        now = {m.name: log(m).count("lost the leader") for m in lab.members}
        assert now == lost, f"members lost their leader: {lost} times before, {now} after"
        assert sum(answered) >= least, f"{sum(answered)} puts were answered, the links carry {least} in time"
        print(f"{sum(answered)} puts of {size} bytes")


def test_a_checkpoint_that_breaks_off_is_followed_by_another(megabytes=12):
    with RelayedCluster(["--snapshot-count=100", "--snapshot-catchup-entries=10"]) as lab:
        leader, behind, *_ = lab.roles()
        behind.kill()
        value = os.urandom(50_000).hex()
        for number in range(megabytes * 10):
            leader.gateway.put(f"bulk/{number}", value, timeout=10)
        relay = lab.relays[behind.index]
        relay.rate = 2_000_000
        behind.start()
        until(30, lambda: "receiving a checkpoint" in log(behind), "no checkpoint was sent")
        # In the middle of it the network forgets every connection, and says nothing.
        time.sleep(0.5)
        for each in lab.relays:
            each.fall_silent()
        relay.rate = None
        for each in lab.relays:
            each.recover()
        took = await_put(behind, 60)
        assert "installed a checkpoint" in log(behind), "the member has caught up without a checkpoint"
        assert took < 15, f"the member takes part {took:.1f} s after its checkpoint broke off"
        print(f"{took:.1f} s")

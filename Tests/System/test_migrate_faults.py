"""Cutovers from etcd and to a standby while members of both sides are killed, frozen and cut off.

SYNOD_TEST_MIGRATIONS sets their number, and SYNOD_TEST_FIRST_SEED the seed of the first."""

import contextlib
import os
import random
import signal
import time

import pytest
from harness import migration
from harness.admin import admin
from harness.migration import PATIENCE, EtcdWriters
from harness.relay import Relay
from harness.secured import Mix, Secured
from harness.servers import Cluster, free_port, until
from test_migrate_etcd import check_handover
from test_standby import Standby

FIRST = int(os.environ.get("SYNOD_TEST_FIRST_SEED", "1"))
SEEDS = range(FIRST, FIRST + int(os.environ.get("SYNOD_TEST_MIGRATIONS", "6")))
FAST = ["--heartbeat-interval=50", "--election-timeout=500"]


class SlowLink(Relay):
    """Its delay makes a cutover last long enough for a fault to hit each of its steps."""

    def __init__(self, target):
        self.address = f"127.0.0.1:{(port := free_port())}"
        super().__init__(port, target, rate=1)

    def _await_turn(self, count):
        time.sleep(0.03)


def strike(chance, source, target, leaders, links):
    """Injects one fault, and returns its name and the function that ends it."""
    kind = chance.choice(["kill", "kill", "kill all", "freeze", "partition"])
    if kind == "partition":
        for link in links:
            link.fall_silent()
        return kind, lambda: [link.recover() for link in links]
    side, cluster = chance.choice([("source", source), ("target", target)])
    victims = cluster.members
    if kind != "kill all":
        victims = [leaders[side] if chance.random() < 0.7 else chance.choice(victims)]
    victims = [member for member in victims if member.running]
    for member in victims:
        member.signal(signal.SIGSTOP) if kind == "freeze" else member.kill()

    def end():
        for member in victims:
            member.signal(signal.SIGCONT) if member.running else member.start()

    return f"{kind} {side}", end


def phase(target):
    return next((found["phase"] for member in target.members if member.running and (found := migration.status(member))), None)


@pytest.mark.parametrize("seed", SEEDS)
def test_only_one_side_accepts_writes_and_none_is_lost(seed):
    chance, is_standby = random.Random(seed), seed % 3 == 0
    with contextlib.ExitStack() as stack:
        source = stack.enter_context(Secured(Mix(), size=3, flags=FAST) if is_standby else Cluster("etcd-3.5", 3, FAST))
        links = [SlowLink(each.ports["admin"] if is_standby else each.client_port) for each in source.members]
        for link in links:
            stack.callback(link.close)
        addresses = ",".join(link.address for link in links)
        source.members[0].gateway.put("first", "x")
        if is_standby:
            target = stack.enter_context(Standby(addresses, size=3, flags=FAST))
            until(PATIENCE, lambda: admin(target.members[0], "status", code=None)["healthyVoters"] == 3, "the standby has fewer than three voters")
        else:
            target = stack.enter_context(Cluster("synod", 3, FAST))
            migration.start(target.members[0], "etcd", addresses)

        faults = []
        with EtcdWriters(pause=0.03, source=source, target=target) as writers:
            until(PATIENCE, lambda: writers.acknowledged["source"], "the source accepts no write")
            deadline = time.monotonic() + 4 * PATIENCE
            while phase(target) != "finished":
                assert time.monotonic() < deadline, (faults, migration.status(target.members[0]))
                leaders = {"source": source.leader(PATIENCE), "target": target.leader(PATIENCE)}
                cutover = migration.begin(chance.choice(target.members), "cutover", "--yes", f"--timeout={chance.choice([1, 5])}")
                if len(faults) < 4:
                    if chance.random() < 0.8:
                        next((line for line in cutover.stdout if line.startswith("fencing")), None)
                    time.sleep(chance.uniform(0, 0.1))
                    struck = [strike(chance, source, target, leaders, links) for _ in range(chance.choice([1, 1, 2]))]
                    faults += [name for name, _ in struck]
                    time.sleep(chance.uniform(0.2, 2))
                    for _, end in struck:
                        end()
                cutover.communicate(timeout=PATIENCE)
            # The writers go on trying the source, whose fence must have survived the restarts.
            assert source.leader(PATIENCE)
            count = len(writers.acknowledged["target"])
            until(PATIENCE, lambda: len(writers.acknowledged["target"]) > count + 20, "the target accepts no writes")
        Cluster.wait_ready(target)
        check_handover(writers, target.members[0])
        print(f"seed {seed}: {', '.join(faults)}; {migration.status(target.members[0])['result']['request']} requests")

"""Three processes under put load lose their leader again and again, and nothing that was acknowledged.

The leader is killed with SIGKILL every few seconds, processes are frozen with SIGSTOP and thawed in between.
Afterwards the history is read back and must hold every acknowledged put at the revision that its answer
named, and answers must have come in the order of revisions. All processes must have the same HashKV. The time
from each kill to the first put that was sent after it and acknowledged is printed and must be below 3 s.
Then a process is kept away until the log behind it is trimmed, and must come back while load goes on.
A put whose answer did not come claims nothing. FAULT_SECONDS sets for how long leaders are killed.
"""

import os
import random
import signal
import time

import pytest
from harness import options
from harness.etcdctl import hash_of_all
from harness.put_load import Load, verify
from harness.servers import Cluster

pytestmark = pytest.mark.release

SECONDS = float(os.environ.get("FAULT_SECONDS") or 25)
WRITERS, SNAPSHOT_COUNT = 8, 1000
DOWNTIME_LIMIT = 3.0


def kill_leaders(cluster, load, seconds, chance):
    """The seconds from each kill to the first acknowledged put, and how many processes were frozen."""
    downtimes, frozen = [], 0
    end = time.monotonic() + seconds
    load.wait_for(20, 20)
    while time.monotonic() < end:
        leader = cluster.leader()
        assert leader, "no leader"
        moment = time.monotonic()
        leader.kill()
        downtime = load.first_after(moment, 15)
        assert downtime is not None, f"no put was acknowledged within 15 s of killing {leader.name}"
        downtimes.append(downtime)
        time.sleep(chance.uniform(0.2, 1.0))
        leader.start()
        cluster.wait_ready(30, [leader])
        if chance.random() < 0.7:
            member = chance.choice(cluster.members)
            member.signal(signal.SIGSTOP)
            time.sleep(chance.uniform(0.3, 2.5))
            member.signal(signal.SIGCONT)
            frozen += 1
        load.wait_for(20, 20)
        time.sleep(chance.uniform(0.2, 0.8))
    return downtimes, frozen


@pytest.fixture(scope="module")
def shared_cluster():
    flags = [f"--snapshot-count={SNAPSHOT_COUNT}"]
    if options.SERVER == "synod":
        flags.append("--snapshot-catchup-entries=200")
    with Cluster(options.SERVER, 3, flags) as cluster:
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    yield shared_cluster
    shared_cluster.print_logs()


def test_nothing_acknowledged_is_lost_while_leaders_are_killed(cluster):
    seed = options.seed()
    with Load(cluster, WRITERS, seed) as load:
        downtimes, frozen = kill_leaders(cluster, load, SECONDS, random.Random(seed))
    cluster.wait_ready()
    count = verify(cluster, load)
    note = (
        f"{count} acknowledged puts all there; {len(downtimes)} leaders killed, {frozen} processes frozen; "
        f"to the first put after a kill {min(downtimes):.2f} to {max(downtimes):.2f} s; {hash_of_all(cluster)}")
    assert max(downtimes) < DOWNTIME_LIMIT, note
    print(note)


def test_a_process_that_was_away_for_long_comes_back(cluster):
    """Keeps a process away for more entries than the log holds."""
    leader, away, *_ = cluster.roles()
    with Load(cluster, WRITERS, f"{options.seed()}/absence") as load:
        away.kill()
        load.wait_for(SNAPSHOT_COUNT * 4, 120)
        away.start()
        start = time.monotonic()
        cluster.wait_ready(60, [away])
        took = time.monotonic() - start
        load.wait_for(20, 20)
    verify(cluster, load)
    note = f"back after {took:.2f} s; {hash_of_all(cluster)}"
    if options.SERVER == "synod":
        with open(away.log, errors="replace") as log:
            assert "checkpoint" in log.read(), f"{away.name} came back without a checkpoint; {note}"
    print(note)

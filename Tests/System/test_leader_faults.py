#!/usr/bin/env python3
"""Three processes under put load lose their leader again and again, and nothing that was acknowledged.

    leader_faults.py [--server …] [--seconds 25] [--writers 8] [--seed N]

The leader is killed with SIGKILL every few seconds, processes are frozen with SIGSTOP and thawed in between.
Afterwards the history is read back and must hold every acknowledged put at the revision that its answer
named, and answers must have come in the order of revisions. All processes must have the same HashKV. The time
from each kill to the first put that was sent after it and acknowledged is printed and must be below 3 s.
Then a process is kept away until the log behind it is trimmed, and must come back while load goes on.
A put whose answer did not come claims nothing.
"""

import argparse
import json
import os
import random
import signal
import subprocess
import sys
import time

from harness import places
from harness.etcdctl import hash_of_all
from harness.put_load import Load, verify
from harness.report import Report, Skip, expect
from harness.servers import KINDS, Cluster

DOWNTIME_LIMIT = 3.0


def kill_leaders(cluster, load, seconds, chance):
    """The seconds from each kill to the first acknowledged put, and how many processes were frozen."""
    downtimes, frozen = [], 0
    end = time.monotonic() + seconds
    load.wait_for(20, 20)
    while time.monotonic() < end:
        leader = cluster.leader()
        expect(leader, "no leader")
        moment = time.monotonic()
        leader.kill()
        downtime = load.first_after(moment, 15)
        expect(downtime is not None, f"no put was acknowledged within 15 s of killing {leader.name}")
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


def faults(cluster, options):
    with Load(cluster, options.writers, options.seed) as load:
        downtimes, frozen = kill_leaders(cluster, load, options.seconds, random.Random(options.seed))
    cluster.wait_ready()
    count = verify(cluster, load)
    note = (
        f"{count} acknowledged puts all there; {len(downtimes)} leaders killed, {frozen} processes frozen; "
        f"to the first put after a kill {min(downtimes):.2f} to {max(downtimes):.2f} s; {hash_of_all(cluster)}")
    expect(max(downtimes) < DOWNTIME_LIMIT, note)
    return note


def absence(cluster, options):
    """Keeps a process away for more entries than the log holds."""
    leader = cluster.leader()
    away = next(member for member in cluster.members if member is not leader)
    with Load(cluster, options.writers, f"{options.seed}/absence") as load:
        away.kill()
        load.wait_for(options.snapshot_count * 4, 120)
        away.start()
        start = time.monotonic()
        cluster.wait_ready(60, [away])
        took = time.monotonic() - start
        load.wait_for(20, 20)
    verify(cluster, load)
    note = f"back after {took:.2f} s; {hash_of_all(cluster)}"
    if options.server == "synod":
        with open(away.log, errors="replace") as log:
            expect("checkpoint" in log.read(), f"{away.name} came back without a checkpoint; {note}")
    return note


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", choices=KINDS, default="synod")
    parser.add_argument("--seconds", type=float, default=25)
    parser.add_argument("--writers", type=int, default=8)
    parser.add_argument("--snapshot-count", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().getrandbits(32))
    options = parser.parse_args()
    print(f"leader faults on {options.server}, seed {options.seed}")
    report = Report("leader faults")
    flags = [f"--snapshot-count={options.snapshot_count}"]
    if options.server == "synod":
        flags.append("--snapshot-catchup-entries=200")
    try:
        with Cluster(options.server, 3, flags) as cluster:
            report.check("nothing acknowledged is lost while leaders are killed", faults, cluster, options)
            report.check("a process that was away for long comes back", absence, cluster, options)
            if report.failed:
                for member in cluster.members:
                    print(f"--- the end of the log of {member.name} ---\n{member.log_tail()}")
    except Skip as reason:
        report.skip("all", reason)
    return report.close()


if __name__ == "__main__":
    sys.exit(main())

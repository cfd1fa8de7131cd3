"""How long one client's sets wait while another lists 100,000 children, once a second and without end.

The writer sends 200 sets a second, one in flight, and a wait counts from the time at which its set was due. Lists without
end keep every core busy on a small machine, so that the writer itself waits for one: how long, other processes show that
are as busy and ask for nothing.
"""

import math
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import ensemble
import znodes
from harness.session import Session
from load import generate
from waits import compare

SECONDS, SMOKE_SECONDS, RATE = 4, 0.1, 200
PROBE, VALUE = "/bench/probe", b"v" * znodes.VALUE_BYTES


def lists(member, nodes, count):
    """How many listings a second are answered."""
    said, _ = generate(
        ensemble.ports([member]), count, streams=min(2, count), zookeeper="children", key=znodes.OLD, children=nodes)
    return count / said["seconds"]


# What the other client does for so many seconds; each gives the listings answered a second.


def nothing(member, nodes, seconds):
    time.sleep(seconds)


def list_each_second(member, nodes, seconds):
    start, count = time.monotonic(), math.ceil(seconds)
    for _ in range(count):
        lists(member, nodes, 1)
        time.sleep(seconds / count)
    return count / (time.monotonic() - start)


def list_without_end(member, nodes, seconds):
    # As many as fill the time by themselves.
    return lists(member, nodes, max(2, int(lists(member, nodes, 20) * seconds)))


def compute(member, nodes, seconds):
    until = f"import time; end = time.monotonic() + {seconds}\nwhile time.monotonic() < end: pass"
    for process in [subprocess.Popen([sys.executable, "-c", until]) for _ in range(os.cpu_count())]:
        process.wait()


def sets(member, is_over):
    """The milliseconds of every set until it is over."""
    times = []
    with Session(member.address) as client:
        due = time.monotonic()
        while not times or not is_over():
            time.sleep(max(0, due - time.monotonic()))
            client.ask("setData", PROBE, VALUE, -1)
            times.append((time.monotonic() - due) * 1000)
            due += 1 / RATE
    return times


def measure(clusters, options):
    """{load: {server: figures}}, on clusters that hold the znodes."""
    for cluster in clusters.values():
        with Session(cluster.leader().address) as client:
            client.create(PROBE, VALUE)
    nodes = znodes.number_of_nodes(options.scale)

    def waits(cluster, other):
        leader = cluster.leader()
        with ThreadPoolExecutor(1) as pool:
            reading = pool.submit(other, leader, nodes, SMOKE_SECONDS if options.smoke else SECONDS)
            return sets(leader, reading.done), reading.result()

    loads = {"alone": nothing, "a list a second": list_each_second, "endless lists": list_without_end,
             "busy cores": compute}
    return compare("sets beside", clusters, loads, options.rounds, waits)

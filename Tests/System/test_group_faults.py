"""Groups of processes on sockets that multicast while any number of members is killed, stopped, cut off and held up, one fault
on top of the other. Nobody helps them but by starting again what has ended. In the end they are one group.

A kind is one of `synod simulate multicast` that has views, the same behind `state-` for members with a state, or `maps` for the
replicated maps of Examples. Each member has a network of its own (a namespace), which takes the rights of root.

Three maps run for 20 s. With SYNOD_LONG_TESTS=1, every kind runs with three and five members for SYNOD_GROUP_SECONDS=60.
SYNOD_TEST_BESIDE names a group-member of another build, which every other process then runs.
"""

import os
import random
import shutil
import signal
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import options
from harness.group_casts import ORDERS, Maps, Recorders
from harness.group_network import Network

KINDS = [f"{state}{order}{uniform}" for state in ("", "state-") for uniform in ("", "-uniform") for order in ORDERS] + ["maps"]
GROUPS = [(kind, count) for kind in KINDS for count in (3, 5)] if options.IS_LONG else [("maps", 3)]
SECONDS = float(os.environ.get("SYNOD_GROUP_SECONDS", 60 if options.IS_LONG else 20))
SEED = int(os.environ.get("SYNOD_TEST_SEED", "0"))
BESIDE = os.environ.get("SYNOD_TEST_BESIDE")
# Multicasts of each member in a second.
RATE = 100
# Seconds without a fault before members that write down what they see end.
CALM = 30


class Run:
    def __init__(self, cast, seed):
        self.cast, self.network, self.random = cast, cast.network, random.Random(seed)
        self.members = range(len(cast.addresses))
        # What ends a fault, by when.
        self.mends = []
        self.is_parted = False
        self.started = {}
        self.counts = {"kills": 0, "kills of a majority": 0, "stops": 0, "cuts": 0, "flaps": 0}

    def later(self, least, most, mend):
        self.mends.append((time.monotonic() + self.random.uniform(least, most), mend))

    def signal(self, terminals, number):
        for terminal in terminals:
            terminal.process.send_signal(number)

    def start(self, member):
        self.started[member] = time.monotonic()
        self.cast.start(member)

    def mortal(self, up):
        """All but one that has run for long enough to have the state: a state that all have lost shows nothing."""
        old = [member for member in up if self.started[member] < time.monotonic() - 30]
        spared = self.random.choice(old) if old else min(up, key=self.started.get)
        return [member for member in up if member != spared]

    def heal(self):
        self.network.heal()
        self.is_parted = False

    def strike(self):
        kind, up = self.random.choice(list(self.counts)), [member for member in self.members if self.cast.running[member]]
        majority = len(self.members) // 2 + 1
        if len(up) <= (majority if kind == "kills of a majority" else 1) or (kind == "cuts" and self.is_parted):
            return
        self.counts[kind] += 1
        if kind.startswith("kills"):
            count = 1 if kind == "kills" else self.random.randint(majority, len(up) - 1)
            for member in self.random.sample(self.mortal(up), count):
                self.cast.kill(member)
                self.later(0, 3, lambda member=member: self.start(member))
        elif kind == "stops":
            terminals = self.cast.running[self.random.choice(up)]
            self.signal(terminals, signal.SIGSTOP)
            self.later(0.1, 5, lambda: self.signal(terminals, signal.SIGCONT))
        elif kind == "cuts":
            self.is_parted = True
            self.network.part([self.random.choice([0, 0, 1, 1, 2]) for _ in self.members])
            self.later(0.1, 12, self.heal)
        else:
            self.network.flap(self.random.choice(up), self.random.randint(2, 6), self.random.uniform)

    def go_on(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            due = [mend for mend in self.mends if mend[0] <= time.monotonic()]
            self.mends = [mend for mend in self.mends if mend not in due]
            for _, mend in due:
                mend()
            self.supervise()
            self.cast.work()
            time.sleep(0.2)

    def supervise(self):
        """A process that finds no group, or is not taken in, ends with that error. No other may end."""
        for member in self.members:
            for terminal in self.cast.running[member]:
                if terminal.process.poll() is not None:
                    said = "\n".join(terminal.lines)
                    # The last two come from an earlier build (SYNOD_TEST_BESIDE).
                    reasons = ("cannot find or create the group", "did not admit this process",
                               "nobody answers at", "has not taken this process in")
                    assert any(reason in said for reason in reasons), f"it has ended:\n{said}"
                    self.cast.kill(member)
                    self.start(member)

    def run(self, seconds):
        for member in self.members:
            self.start(member)
        end = time.monotonic() + seconds
        self.go_on(3)
        while time.monotonic() < end:
            self.strike()
            self.go_on(self.random.uniform(0, min(6, seconds / 8)))
        self.mends = [(0, mend) for _, mend in self.mends]
        self.go_on(1)
        return f"{self.cast.finish(self.supervise)} ({', '.join(f'{count} {name}' for name, count in self.counts.items())})"


def run_group(kind, count):
    number = GROUPS.index((kind, count)) + 1
    if os.geteuid() != 0 or not shutil.which("ip"):
        pytest.skip("networks of its own take root, and the program ip")
    network, directory, cast = Network(number, count), tempfile.mkdtemp(prefix="synod-groups-"), None
    try:
        if kind == "maps":
            cast = Maps(network, directory)
        else:
            cast = Recorders(network, directory, kind, RATE, time.time() + SECONDS + CALM)
            cast.programs += [BESIDE] if BESIDE else []
        note = Run(cast, SEED + number).run(SECONDS)
    except AssertionError as error:
        error.add_note(f"the records are kept in {directory}")
        raise
    finally:
        for member in range(count if cast else 0):
            cast.kill(member)
        network.close()
    shutil.rmtree(directory)
    return note


@pytest.fixture(scope="module")
def runs(request):
    """Starts the selected groups, six at a time, because each mostly waits."""
    selected = [item.callspec.params["group"] for item in request.session.items if item.path == request.path]
    pool = ThreadPoolExecutor(6)
    yield {group: pool.submit(run_group, *group) for group in selected}
    pool.shutdown(cancel_futures=True)


@pytest.mark.parametrize("group", GROUPS, ids=lambda group: f"{group[0]}-{group[1]}")
def test_the_members_are_one_group_after_the_faults(runs, group):
    print(runs[group].result())

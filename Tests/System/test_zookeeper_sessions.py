"""Hundreds of ZooKeeper sessions, while leaders are killed and clients fall silent, leave and come back.

Each session has an ephemeral node, watches that of another, reads and writes. Meanwhile a quarter falls silent for
good, some are closed, some lose their connection and come back in time, and every few seconds the leader is killed.
Who was heard in time stays, who was not goes in time; each watch tells of each change once, and before any answer that
shows it; and in the end all processes have the nodes of the living sessions and no others.

With SYNOD_LONG_TESTS=1, there are 2,000 sessions.
"""

import random
import time

import pytest
from harness import zookeeper as servers
from harness.judged_session import GONE, KEPT, TIMEOUTS, TOLD, JudgedSession
from harness.leaders import Leaders
from harness.many_clients import Client, Loop
from harness.options import IS_LONG, SERVER, seed
from harness.session import Session

TICK = servers.TICK_MS / 1000
#: Seconds that a session may outlast its timeout and a tick: until the leader has been told that it was heard, an
#: election timeout that a new leader adds, and a write among many.
GRACE = 3.0
SESSIONS, SECONDS = (2000, 40) if IS_LONG else (300, 20)


class Observer(Client):
    """Reads again and again whose nodes are there."""

    def __init__(self, trial):
        self.trial = trial
        super().__init__(trial.loop, trial.addresses, 20, trial.chance)

    def on_open(self):
        asked, parent = time.monotonic(), self.trial.parent
        self.ask("sync", parent)
        self.ask("getChildren", parent, False, then=lambda _, fields: self._on_children(fields["children"], asked))

    def _on_children(self, children, asked):
        names = set(children)
        for subject in self.trial.subjects:
            if subject.name in names:
                self.trial.on_there(subject, asked)
            elif subject.made and subject.made < asked:
                self.trial.on_gone(subject)
        connection = self.connections
        self.loop.after(1, lambda: self.is_open and self.connections == connection and self.on_open())


class Trial:
    """The sessions, what happens to them, and what is wrong with any, by promise."""

    parent = "/sessions"

    def __init__(self, cluster):
        self.cluster, self.seed = cluster, seed()
        self.chance = random.Random(self.seed)
        self.addresses = [member.address for member in cluster.members]
        self.loop, self.subjects, self.made, self.events, self.is_on = Loop(), [], 0, 0, False
        self.wrong, self.began = {promise: {} for promise in (KEPT, GONE, TOLD)}, time.monotonic()

    @property
    def living(self):
        return [subject for subject in self.subjects if subject.state == "living"]

    def add(self):
        if len(self.subjects) < SESSIONS:
            self.subjects.append(JudgedSession(self, len(self.subjects)))

    def on_made(self):
        self.made += 1
        self.add()

    def choose(self):
        """A session whose node is there as far as anybody was told."""
        while (subject := self.chance.choice(self.subjects)).known_gone:
            pass
        return subject

    # What somebody was shown

    def on_gone(self, subject):
        if subject.known_gone is None:
            subject.known_gone = time.monotonic()
            subject.expect(KEPT, subject.state != "living", "has lost its node")
            is_due = subject.state != "silent" or self.leaders.may_have_ended(subject.heard, subject.timeout)
            subject.expect(KEPT, is_due, "has lost its node too early")

    def on_there(self, subject, asked):
        """The node was there at some time after `asked`."""
        if subject.known_gone:
            subject.expect(GONE, subject.known_gone > asked, "has its node again")
        if subject.state == "closed":
            subject.expect(GONE, subject.changed > asked, "still has its node")
        if subject.state == "silent" and self.leaders.since:
            limit = max(subject.changed, self.leaders.since) + subject.timeout + TICK + GRACE
            subject.expect(GONE, asked < limit, f"fell silent {asked - subject.changed:.2f} s ago and has its node")

    # The course of it

    def run(self):
        with Session(self.addresses[0]) as session:
            session.create(self.parent)
        for _ in range(50):
            self.add()
        assert self.loop.run(90, lambda: self.made == SESSIONS), f"only {self.made} sessions in 90 s"
        took = time.monotonic() - self.began
        self.leaders, self.is_on = Leaders(self.cluster, random.Random(f"{self.seed}/leaders")), True
        for subject in self.subjects:
            subject.watch(self.choose())
            fates = [subject.silence, subject.close, subject.stray, lambda: None]
            fate, = self.chance.choices(fates, [25, 10, 25, 40])
            self.loop.after(self.chance.uniform(0, SECONDS), fate)
        Observer(self)
        self.leaders.start()
        self.loop.run(SECONDS)
        self.leaders.stopping.set()
        self.loop.run(120, lambda: not self.leaders.is_alive())
        self.settle()
        silent = sum(subject.state == "silent" for subject in self.subjects)
        connections = sum(subject.connections for subject in self.subjects)
        print(
            f"{len(self.subjects)} sessions, made in {took:.1f} s; {self.leaders.kills} leaders killed; {silent} sessions "
            f"expired; {self.events} events; {connections} connections; this test was {self.loop.lateness:.2f} s late")

    def settle(self):
        """Waits until everybody is back or gone, and has everybody look whether an event is missing."""
        if self.leaders.error:
            raise self.leaders.error
        self.is_on = False
        self.loop.run(max(TIMEOUTS) + TICK + GRACE + 2, lambda: all(subject.is_settled for subject in self.subjects))
        waiting = set(self.living)
        for subject in self.living:
            if subject.is_open:
                subject.ask("sync", self.parent)
                subject.look(lambda subject=subject: waiting.discard(subject))
        # A last event may have one of them set its watch anew.
        self.loop.run(20, lambda: not waiting and all(subject.is_settled for subject in self.subjects))
        for subject in self.subjects:
            promise = KEPT if subject.state == "living" else GONE
            subject.expect(promise, subject.is_settled and subject not in waiting, "is not at rest in the end")


@pytest.fixture(scope="module")
def trial():
    unlimited = {} if SERVER == "synod" else {"settings": {"maxClientCnxns": 0}}
    with servers.start(SERVER, 3, **unlimited) as cluster:
        trial = Trial(cluster)
        trial.run()
        yield trial


@pytest.fixture(autouse=True)
def server_logs(trial):
    """pytest shows this output only for a test that fails."""
    yield
    print(f"SYNOD_TEST_SEED={trial.seed}")
    trial.cluster.print_logs()


def test_the_clients_run_on_time(trial):
    # Else it may be this program by which a session was not heard.
    late = trial.loop.lateness
    assert late < min(TIMEOUTS) / 3, f"this test was {late:.1f} s late: it had no processor"


@pytest.mark.parametrize("promise", [KEPT, GONE, TOLD])
def test_the_promise_holds_while_leaders_are_killed(trial, promise):
    wrong = list(trial.wrong[promise].values())
    assert not wrong, "\n".join([f"{len(wrong)} sessions are wrong:", *wrong[:12]])


def test_all_members_have_the_nodes_of_the_living_sessions_and_no_others(trial):
    living = {subject.name for subject in trial.living}
    for member in trial.cluster.members:
        with Session(member.address) as session:
            session.ask("sync", trial.parent)
            there = set(session.ask("getChildren", trial.parent, False)["children"])
        assert there == living, member.name

"""ZooKeeper's clients and etcd's load one cluster while its leaders are killed, and what they saw is judged.

A read behind `sync` is linearizable with all writes: `synod linearizable` finds an order that explains every answer. A
read without it shows at least what the session has seen before, through whichever process. etcd's clients, who watch
the tree's mirror at each process, hear of each change once, in the order of revisions, and none of their own puts is
lost.
"""

import asyncio
import bisect
import json
import os
import random
import threading
import time

import pytest
from harness import zookeeper
from harness.commands import synod
from harness.gateway import encode
from harness.leaders import Leaders
from harness.many_clients import Client, Loop
from harness.options import seed
from harness.put_load import Load, verify
from harness.session import ANYONE, Session
from harness.watcher import LAST, Watcher

CLIENTS, SECONDS = 24, 15
MIRROR, PARENT = "tree", "/registers"
REGISTERS = [f"{PARENT}/{number}" for number in range(8)]


class History:
    """Of registers, in the form that `synod linearizable` reads."""

    def __init__(self):
        self.events, self.processes = [], 0

    def new_process(self):
        """For a client whose last operation has no known end: a process does one thing at a time."""
        self.processes += 1
        return self.processes

    def note(self, process, kind, operation, register, value=None):
        event = {"process": process, "type": kind, "f": operation, "key": register}
        self.events.append(event if value is None else {**event, "value": value})

    def judge(self, directory):
        """What the program says of it, and whether the history is linearizable."""
        path = os.path.join(directory, "history.json")
        with open(path, "w") as file:
            file.writelines(json.dumps(event) + "\n" for event in self.events)
        done = synod("linearizable", "--model", "kv", path, timeout=120)
        assert done.returncode in (0, 1), f"no verdict: {done.stdout}{done.stderr}"
        return done.returncode == 0, done.stdout


class Subject(Client):
    """Writes and reads registers, one thing at a time, and notes what it was shown."""

    def __init__(self, trial):
        self.trial, self.process, self.pending = trial, trial.history.new_process(), None
        super().__init__(trial.loop, trial.addresses, 10, trial.chance)

    def on_open(self):
        if self.pending:
            self.trial.history.note(self.process, "info", *self.pending)
            self.process, self.pending = self.trial.history.new_process(), None
        self.go_on()

    def on_refused(self):
        self.trial.expired += 1

    def go_on(self):
        connection = self.connections
        self.loop.after(
            self.chance.uniform(0, 0.02), lambda: self.is_open and self.connections == connection and self.act())

    def act(self):
        register = self.chance.choice(REGISTERS)
        if self.trial.is_over:
            return
        act, = self.chance.choices([self.put, self.get, self.glance, self.make], [30, 40, 25, 5])
        act(register)

    def put(self, register):
        value = f"{self.process}-{self.xid}"
        self.begin("put", register, value)
        self.ask("setData", register, value.encode(), -1, then=self.on_put)

    def on_put(self, error, fields):
        assert error == "ok", f"a write was refused: {error}"
        _, register, value = self.pending
        self.trial.changes.append((fields["stat"]["mzxid"], encode(MIRROR + register)))
        self.end("put", register, value)

    def get(self, register):
        self.begin("get", register, None)
        self.ask("sync", register)
        self.ask("getData", register, False, then=self.on_got)

    def on_got(self, error, fields):
        assert error == "ok", f"a read was refused: {error}"
        self.end("get", self.pending[1], fields["data"].decode())

    def begin(self, *operation):
        self.pending = operation
        self.trial.history.note(self.process, "invoke", *operation)

    def end(self, *operation):
        self.trial.history.note(self.process, "ok", *operation)
        self.pending = None
        self.go_on()

    def glance(self, register):
        """Reads what this process has, which is to be no older than what the session was told of."""
        seen = self.last_zxid

        def on_read(_, fields):
            self.trial.glances.append((seen, encode(MIRROR + register), fields["stat"]["mzxid"]))
            self.go_on()

        self.ask("getData", register, False, then=on_read)

    def make(self, _):
        """A node that is there for a moment."""

        def on_made(error, fields):
            assert error == "ok", f"a node was refused: {error}"
            self.trial.changes.append((fields["stat"]["czxid"], encode(MIRROR + fields["path"])))
            self.ask("delete", fields["path"], -1, then=lambda *_: self.go_on())

        self.ask("create2", f"{PARENT}/passing-", b"", ANYONE, 2, then=on_made)


class Trial:
    def __init__(self, cluster):
        self.cluster, self.seed = cluster, seed()
        self.chance = random.Random(self.seed)
        self.addresses = [member.address for member in cluster.members]
        self.loop, self.history, self.is_over, self.expired = Loop(), History(), False, 0
        #: Changes that were acknowledged, by revision and key as the gateway shows it; and what was read without `sync`.
        self.changes, self.glances, self.watchers = [], [], []

    def run(self):
        with Session(self.addresses[0]) as session:
            session.create(PARENT)
        # The mirror can take 10 s to start, and a `Session` sends no pings that would keep it alive that long.
        self.await_mirror()
        with Session(self.addresses[0]) as session:
            for register in REGISTERS:
                session.create(register)
        watching = threading.Thread(target=lambda: asyncio.run(self.watch()), daemon=True)
        watching.start()
        leaders = Leaders(self.cluster, random.Random(f"{self.seed}/leaders"))
        clients = [Subject(self) for _ in range(CLIENTS)]
        with Load(self.cluster, 4, self.seed) as self.load:
            leaders.start()
            self.loop.run(SECONDS)
            leaders.stopping.set()
            self.loop.run(60, lambda: not leaders.is_alive())
            self.is_over = True
            self.loop.run(1)
        if leaders.error:
            raise leaders.error
        self.cluster.wait_ready()
        with Session(self.addresses[0]) as session:
            session.ask("setData", REGISTERS[0], LAST.encode(), -1)
        watching.join(60)
        assert not watching.is_alive(), "the watches have not come to the end"
        print(
            f"{len(self.history.events)} events of {len(clients)} clients, {len(self.glances)} reads without sync, "
            f"{len(self.load.acknowledged)} puts of etcd's clients; {leaders.kills} leaders killed")

    def await_mirror(self):
        """What is made from then on has its own revision there."""
        deadline = time.monotonic() + 20
        while not self.cluster.members[0].gateway.range(MIRROR, f"{MIRROR}0").get("kvs"):
            assert time.monotonic() < deadline, "the tree has no mirror after 20 s"
            time.sleep(0.05)

    async def watch(self):
        ports = [member.client_port for member in self.cluster.members]
        self.watchers = [Watcher(f"{MIRROR}/", f"{MIRROR}0", start_revision=1) for _ in ports]
        await asyncio.gather(
            *(watcher.run(ports[n:] + ports[:n]) for n, watcher in enumerate(self.watchers)))


@pytest.fixture(scope="module")
def trial():
    with zookeeper.start("synod", 3, flags=[f"--zookeeper-mirror={MIRROR}"]) as cluster:
        trial = Trial(cluster)
        trial.run()
        yield trial


@pytest.fixture(autouse=True)
def server_logs(trial):
    """pytest shows this output only for a test that fails."""
    yield
    print(f"SYNOD_TEST_SEED={trial.seed}")
    trial.cluster.print_logs()


def test_sessions_go_on_while_leaders_are_killed(trial):
    assert not trial.expired, f"{trial.expired} sessions have expired whose clients were heard"


def test_a_read_behind_sync_is_linearizable(trial):
    is_right, said = trial.history.judge(trial.cluster.directory)
    assert is_right, said
    answers = [event for event in trial.history.events if event["type"] == "ok" and event["f"] == "get"]
    # The judge is no yes-man.
    stale = answers[len(answers) // 2]
    value, stale["value"] = stale["value"], answers[0]["value"] + "?"
    assert not trial.history.judge(trial.cluster.directory)[0], "an answer that nobody wrote is explained"
    stale["value"] = value
    print(f"{len(answers)} reads")


def test_a_session_never_sees_less_than_it_knew_of(trial):
    revisions = {}
    for revision, key, _ in trial.watchers[0].seen:
        revisions.setdefault(key, []).append(revision)
    for seen, key, shown in trial.glances:
        known = revisions[key]
        latest = max(known[:bisect.bisect_right(known, seen)], default=0)
        assert shown >= latest, f"{key} was shown as of {shown} to a session that knew of {seen}, after {latest}"
        assert shown in known, f"{key} was shown as of {shown}, when it did not change"
    print(f"{len(trial.glances)} reads")


def test_etcd_watches_report_each_change_of_the_tree_once_and_in_order(trial):
    reference = trial.watchers[0].seen
    for watcher in trial.watchers:
        assert not watcher.problems, str(watcher.problems[:3])
        assert watcher.seen == reference, "two watches have seen different changes"
    seen = {(revision, key) for revision, key, _ in reference}
    missing = [change for change in trial.changes if (change[0], change[1]) not in seen]
    assert not missing, f"changes that were acknowledged and not seen: {missing[:5]}"
    print(f"{len(reference)} changes, {sum(watcher.connections - 1 for watcher in trial.watchers)} reconnections")


def test_no_put_of_an_etcd_client_is_lost(trial):
    print(f"{verify(trial.cluster, trial.load)} puts")

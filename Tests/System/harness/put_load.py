"""Puts and reads of etcd's clients without pause, and whether all of them have a place in one order afterwards."""

import contextlib
import json
import random
import threading
import time

from .gateway import Gateway, GatewayError, decode, encode
from .report import expect
from .web import send
from .workers import Workers

PREFIX = "faults/"


class Put:
    __slots__ = ("key", "value", "sent", "answered", "revision")

    def __init__(self, key, value):
        self.key, self.value, self.sent = key, value, time.monotonic()
        self.answered = self.revision = None


class Read:
    __slots__ = ("key", "found", "sent", "answered", "revision")


class Load(Workers):
    """Writers that put without pause, and read now and then, each at one process until it fails and then at the next."""

    def __init__(self, cluster, writers, seed):
        self.cluster, self.puts, self.reads = cluster, [[] for _ in range(writers)], []
        super().__init__([
            threading.Thread(target=self._write, args=(index, random.Random(f"{seed}/{index}")), daemon=True)
            for index in range(writers)
        ], patience=30)

    def _write(self, index, chance):
        members = self.cluster.members
        target, gateway, puts = index, None, self.puts[index]
        while not self.is_over.is_set():
            if gateway is None:
                target = (target + 1) % len(members)
                gateway = Gateway("127.0.0.1", members[target].client_port, timeout=1.0, token=members[target].gateway.token)
            put = Put(f"{PREFIX}{index}/{chance.randrange(40)}", f"{index}-{len(puts)}-{chance.getrandbits(64):x}")
            puts.append(put)
            try:
                put.revision = gateway.put(put.key, put.value)
                put.answered = time.monotonic()
                if chance.random() < 0.25:
                    self._read(gateway, f"{PREFIX}{chance.randrange(len(self.puts))}/{chance.randrange(40)}")
            except (OSError, GatewayError):
                # Its outcome is unknown; nothing is claimed about it.
                gateway.close()
                gateway = None
                time.sleep(0.01)

    def _read(self, gateway, key):
        read = Read()
        read.key, read.sent = key, time.monotonic()
        answer = gateway.range(key)
        read.answered, read.revision = time.monotonic(), int(answer["header"]["revision"])
        read.found = [(int(kv["mod_revision"]), decode(kv["value"]).decode()) for kv in answer.get("kvs", [])]
        self.reads.append(read)

    def longest_pause(self, since, until):
        """Seconds between two moments during which no put was answered."""
        answers = sorted(put.answered for put in self.acknowledged if since < put.answered < until)
        moments = [since, *answers, until]
        return max(later - earlier for earlier, later in zip(moments, moments[1:]))

    @property
    def acknowledged(self):
        return [put for puts in self.puts for put in list(puts) if put.answered]

    def first_after(self, moment, timeout):
        """Seconds from the moment to the answer of the first put sent after it; None when none came."""
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            found = []
            for puts in self.puts:
                for put in reversed(puts):
                    if put.sent < moment:
                        break
                    if put.answered:
                        found.append(put.answered - moment)
            if found:
                return min(found)
            time.sleep(0.005)
        return None

    def wait_for(self, count, timeout):
        deadline, start = time.monotonic() + timeout, len(self.acknowledged)
        while len(self.acknowledged) < start + count:
            expect(time.monotonic() < deadline, f"no {count} puts in {timeout} s")
            time.sleep(0.05)


def history(member, until, timeout=120):
    """Every put under the prefix up to a revision, from the watch history: {revision: (key, value)}."""
    seen = {}
    request = {"create_request": {"key": encode(PREFIX), "range_end": encode(PREFIX[:-1] + "0"), "start_revision": 1}}
    connection = send(member.client_port, "POST", "/v3/watch", json.dumps(request), member.gateway.headers, timeout)
    with contextlib.closing(connection):
        stream = connection.getresponse()
        last = 0
        while last < until:
            line = stream.readline()
            expect(line, "the watch ended early")
            for event in json.loads(line)["result"].get("events", []):
                kv = event["kv"]
                revision = int(kv["mod_revision"])
                expect(revision > last, f"revision {revision} after {last} in the history")
                last = revision
                seen[revision] = (decode(kv["key"]).decode(), decode(kv.get("value")).decode())
    return seen


def verify_reads(reads, puts, seen):
    """Each read shows the state at one revision: none is from before a put, or another read, that was answered when it was
    sent. With what `verify` finds of the puts that makes the whole history linearizable."""
    values = {}
    for revision, (key, value) in seen.items():
        values.setdefault(key, []).append((revision, value))
    finished = sorted([(put.answered, put.revision) for put in puts] + [(read.answered, read.revision) for read in reads])
    index, highest = 0, 0
    for read in sorted(reads, key=lambda read: read.sent):
        while finished[index][0] < read.sent:
            highest = max(highest, finished[index][1])
            index += 1
        expect(read.revision >= highest, f"a read saw revision {read.revision} after {highest} was answered")
        expected = [each for each in values.get(read.key, []) if each[0] <= read.revision][-1:]
        expect(read.found == expected, f"a read of {read.key} at {read.revision} found {read.found}, not {expected}")
    # And none shows a put that was sent only when it was answered.
    lowest, later = float("inf"), sorted(puts, key=lambda put: put.sent)
    for read in sorted(reads, key=lambda read: read.answered, reverse=True):
        while later and later[-1].sent > read.answered:
            lowest = min(lowest, later.pop().revision)
        expect(read.revision < lowest, f"a read at {read.revision} saw a put that was sent later, at {lowest}")


def verify(cluster, load):
    acknowledged = sorted(load.acknowledged, key=lambda put: put.revision)
    expect(acknowledged, "no put was acknowledged")
    newest = max(put.revision for put in acknowledged)
    current = cluster.members[0].gateway.range(PREFIX, PREFIX[:-1] + "0", timeout=20)
    for member in cluster.members:
        seen = history(member, newest)
        for put in acknowledged:
            expect(
                seen.get(put.revision) == (put.key, put.value),
                f"{member.name}: the put of {put.key}={put.value} acknowledged at revision {put.revision} "
                f"is {seen.get(put.revision)} in the history")
    expect(len({put.revision for put in acknowledged}) == len(acknowledged), "two puts have one revision")
    # What was answered before another was sent has the lower revision.
    answered = sorted(acknowledged, key=lambda put: put.answered)
    index, highest = 0, 0
    for put in sorted(acknowledged, key=lambda put: put.sent):
        while answered[index].answered < put.sent:
            highest = max(highest, answered[index].revision)
            index += 1
        expect(put.revision > highest, f"{put.key} got revision {put.revision} after {highest} was answered")
    verify_reads(load.reads, answered, history(cluster.members[0], newest))
    latest = {}
    for put in acknowledged:
        latest[put.key] = put
    for kv in current.get("kvs", []):
        put = latest.pop(decode(kv["key"]).decode(), None)
        if put and int(kv["mod_revision"]) == put.revision:
            expect(decode(kv["value"]).decode() == put.value, f"{put.key} has another value")
        elif put:
            expect(int(kv["mod_revision"]) > put.revision, f"{put.key} went back in time")
    expect(not latest, f"acknowledged keys are missing: {list(latest)[:5]}")
    return len(acknowledged)

"""What a Kubernetes API server asks of its store, through kills and changes of members, with every answer checked.

Controllers create, update and delete objects only as they know them (a transaction that compares mod_revision), list them in
pages of 500 at one revision, and write events that go with a lease of a minute; the history is compacted by whoever wins a
transaction on `compact_rev_key`; watches with prev_kv and progress notices stand on every namespace. Meanwhile members are
killed, and with Synod replaced. Afterwards the changes that one watch of everything has told are the truth:

- each change stands on the version that its writer knew, and prev_kv is that version;
- each acknowledged change is there, at the revision that its answer named;
- what a failed comparison and each page of a list showed is what was there at that revision;
- each watch told each change of its namespace once and in order;
- all members have the same history.

It runs for 15 s with 200 watches, or with SYNOD_LONG_TESTS=1 for ten minutes with 1,000.
"""

import asyncio
import json
import random
import threading
import time

from harness import options
from harness.gateway import Gateway, GatewayError, decode, encode
from harness.membership import etcdctl, has_vote, joining, members
from harness.servers import Cluster, until
from harness.watcher import Watcher

ROOT, END = "/registry/", "/registry0"
NAMESPACES, PODS = 50, 30
PAGE = 500
CONTROLLERS = 8
SECONDS, WATCHES = (600, 1000) if options.IS_LONG else (15, 200)


class Everything(Watcher):
    """Remembers whole events: {revision: [event]}."""

    def __init__(self):
        super().__init__(ROOT, END, prev_kv=True, progress_notify=True, start_revision=1)
        self.events = {}

    def _take(self, message):
        for event in message.get("result", {}).get("events", []):
            self.events.setdefault(int(event["kv"]["mod_revision"]), []).append(event)
        super()._take(message)


class Client:
    """Calls some member, and another once that fails."""

    def __init__(self, cluster, number):
        self.cluster, self.target, self.gateway = cluster, number, None

    def call(self, path, body):
        """None where the outcome is unknown."""
        if self.gateway is None:
            members = list(self.cluster.members)
            self.target += 1
            self.gateway = Gateway("127.0.0.1", members[self.target % len(members)].client_port, timeout=3)
        try:
            return self.gateway.call(path, body)
        except (OSError, GatewayError) as error:
            if isinstance(error, GatewayError) and error.code in (3, 5, 11):
                raise
            self.gateway.close()
            self.gateway = None
            time.sleep(0.02)
            return None


class Controller(Client):
    def __init__(self, cluster, number, seed):
        super().__init__(cluster, number)
        self.chance = random.Random(f"{seed}/{number}")
        self.known = {}
        # (revision, key, value or None); (revision, key, mod_revision or 0); (revision, {key: mod_revision}).
        self.changes, self.sights, self.lists = [], [], []
        self.lease, self.leased_until = None, 0
        self.count = 0

    def change(self, key, delete=False, lease=None):
        """One guaranteed update: it counts only if nobody else was quicker."""
        base = self.known.get(key, 0)
        self.count += 1
        value = None if delete else json.dumps({"base": base, "by": self.target, "n": self.count})
        if delete:
            then = {"request_delete_range": {"key": encode(key)}}
        else:
            then = {"request_put": {"key": encode(key), "value": encode(value), **({"lease": lease} if lease else {})}}
        answer = self.call("/v3/kv/txn", {
            "compare": [{"key": encode(key), "target": "MOD", "result": "EQUAL", "mod_revision": base}],
            "success": [then], "failure": [{"request_range": {"key": encode(key)}}]})
        if answer is None:
            self.known.pop(key, None)
            return
        revision = int(answer["header"]["revision"])
        if answer.get("succeeded"):
            self.changes.append((revision, key, value))
            self.known[key] = 0 if delete else revision
        else:
            found = answer["responses"][0]["response_range"].get("kvs", [])
            self.known[key] = int(found[0]["mod_revision"]) if found else 0
            self.sights.append((revision, key, self.known[key]))

    def list(self):
        """Everything, in pages at the revision of the first."""
        key, revision, found = f"{ROOT}pods/", 0, {}
        while True:
            answer = self.call("/v3/kv/range", {
                "key": encode(key), "range_end": encode(f"{ROOT}pods0"), "limit": PAGE, "revision": revision})
            if answer is None:
                return
            revision = revision or int(answer["header"]["revision"])
            for row in answer.get("kvs", []):
                found[decode(row["key"]).decode()] = int(row["mod_revision"])
            if not answer.get("more"):
                break
            key = decode(answer["kvs"][-1]["key"]).decode() + "\0"
        self.lists.append((revision, found))

    def event(self):
        """Events share a lease for a while."""
        if time.monotonic() > self.leased_until:
            answer = self.call("/v3/lease/grant", {"TTL": 60})
            if answer is None:
                return
            self.lease, self.leased_until = answer["ID"], time.monotonic() + 10
        self.change(f"{ROOT}events/{self.target}/{self.chance.getrandbits(60):x}", lease=self.lease)

    def run(self, stopping):
        while not stopping.is_set():
            pod = f"{ROOT}pods/ns{self.chance.randrange(NAMESPACES)}/pod{self.chance.randrange(PODS)}"
            draw = self.chance.random()
            if draw < 0.01:
                self.list()
            elif draw < 0.15:
                self.event()
            else:
                self.change(pod, delete=draw > 0.9 and self.known.get(pod, 0) > 0)


class Compactor(Client):
    """Two of them, of which one wins each time: what was the revision at the last time is compacted now."""

    def run(self, stopping, interval):
        version, revision = 0, 0
        while not stopping.wait(interval):
            now = self.call("/v3/kv/range", {"key": encode(ROOT)})
            answer = now and self.call("/v3/kv/txn", {
                "compare": [{"key": encode("compact_rev_key"), "target": "VERSION", "result": "EQUAL", "version": version}],
                "success": [{"request_put": {"key": encode("compact_rev_key"), "value": encode(now["header"]["revision"])}}],
                "failure": [{"request_range": {"key": encode("compact_rev_key")}}]})
            if not answer:
                continue
            if answer.get("succeeded"):
                version += 1
                if revision:
                    try:
                        self.call("/v3/kv/compaction", {"revision": revision})
                    except GatewayError as error:
                        assert "has been compacted" in error.message, error.message
                revision = int(now["header"]["revision"])
            else:
                row = answer["responses"][0]["response_range"]["kvs"][0]
                version, revision = int(row["version"]), int(decode(row["value"]))


def disturb(cluster, chance, number):
    """One member is killed and comes back; with Synod another one gives its place to a new one."""
    killed = chance.choice(cluster.members)
    killed.kill()
    time.sleep(chance.uniform(0.5, 2))
    killed.start()
    cluster.wait_ready(members=[killed])
    if cluster.kind != "synod":
        return
    old, new = cluster.members[0], joining(cluster, number)
    asked = cluster.members[-1]
    etcdctl(asked.endpoint, "member", "add", new.name, f"--peer-urls={new.peer_url}")
    cluster.members.append(new)
    new.start()
    until(30, lambda: has_vote(asked, new), f"{new.name} has no vote")
    etcdctl(asked.endpoint, "member", "remove", f"{int(members(asked)[old.name]['ID']):x}")
    cluster.members.remove(old)
    old.process.wait(20)


def judge(everything, controllers, watchers, compacted):
    now, at = {}, {}  # key to mod_revision; key to [(revision, mod_revision or 0)]
    acknowledged = {(revision, key): value for each in controllers for revision, key, value in each.changes}
    lists = sorted((revision, found) for each in controllers for revision, found in each.lists)
    shown = 0
    for revision in [*sorted(everything.events), float("inf")]:
        while shown < len(lists) and lists[shown][0] < revision:
            pods = {key: mod for key, mod in now.items() if key.startswith(f"{ROOT}pods/")}
            assert lists[shown][1] == pods, f"a list at revision {lists[shown][0]} shows something else"
            shown += 1
        for event in everything.events.get(revision, []):
            key, before = decode(event["kv"]["key"]).decode(), event.get("prev_kv", {})
            base = now.get(key, 0)
            # What was compacted meanwhile is left out, as is said of prev_kv.
            assert int(before.get("mod_revision", 0)) == base or not before and base <= compacted, (
                f"{key} at revision {revision}: prev_kv is {before}, and {base} was there")
            if event.get("type") == "DELETE":
                now.pop(key, None)
                wanted = None
            else:
                wanted = decode(event["kv"]["value"]).decode()
                assert json.loads(wanted)["base"] == base, f"{key} at revision {revision} stands on another than {base}"
                now[key] = revision
            at.setdefault(key, []).append((revision, now.get(key, 0)))
            if (revision, key) in acknowledged:
                assert acknowledged.pop((revision, key)) == wanted, f"{key} at revision {revision} has another value"
    assert not acknowledged, f"acknowledged and not there: {sorted(acknowledged)[:3]}"
    for each in controllers:
        for revision, key, mod in each.sights:
            there = [found for changed, found in at.get(key, []) if changed <= revision]
            assert (there[-1] if there else 0) == mod, f"{key} was shown with {mod} at {revision}, not {there[-1:]}"
    truth = {}
    for revision in sorted(everything.events):
        for event in everything.events[revision]:
            namespace = decode(event["kv"]["key"]).decode().split("/")[3]
            truth.setdefault(namespace, []).append((revision, event["kv"]["key"], event.get("type", "PUT")))
    for namespace, watcher in watchers:
        assert not watcher.problems, f"{watcher.problems[:3]}"
        assert watcher.seen == truth.get(namespace, []), f"a watch of {namespace} has heard something else"
    return len(lists)


def test_every_response_is_right_through_kills_and_changes_of_members():
    seed = options.seed()
    with Cluster(options.SERVER, 3) as cluster:
        everything = Everything()
        watchers = []
        for number in range(WATCHES):
            namespace = f"ns{number % NAMESPACES}"
            watchers.append((namespace, Watcher(
                f"{ROOT}pods/{namespace}/", f"{ROOT}pods/{namespace}0", prev_kv=True, progress_notify=True, start_revision=1)))
        loop = asyncio.new_event_loop()
        threading.Thread(target=loop.run_forever, daemon=True).start()
        ports = Ports(cluster)
        following = [
            asyncio.run_coroutine_threadsafe(watcher.run(ports), loop)
            for watcher in (everything, *(watcher for _, watcher in watchers))]
        stopping = threading.Event()
        controllers = [Controller(cluster, number, seed) for number in range(CONTROLLERS)]
        failures = []

        def guarded(body, *arguments):
            try:
                body(*arguments)
            except Exception as error:  # noqa: BLE001 - told below, whatever it is
                failures.append(error)

        threads = [threading.Thread(target=guarded, args=(each.run, stopping), daemon=True) for each in controllers]
        threads += [threading.Thread(target=guarded, args=(Compactor(cluster, n).run, stopping, 10), daemon=True)
                    for n in range(2)]
        for thread in threads:
            thread.start()
        chance, deadline, number = random.Random(seed), time.monotonic() + SECONDS, 4
        while time.monotonic() < deadline and not failures:
            time.sleep(3)
            disturb(cluster, chance, number)
            number += 1
        stopping.set()
        for thread in threads:
            thread.join(30)
        assert not failures, f"{failures[:1]}"
        # With these every watch has heard all that is before them.
        gateway = cluster.members[0].gateway
        last = gateway.put(f"{ROOT}last", "{}")
        until(60, lambda: everything.last >= last, "the watch of everything does not get on")
        everything.done = True
        everything.events.pop(last)
        ends = {name: max((r for r, events in everything.events.items() for event in events
                           if f"/{name}/" in decode(event["kv"]["key"]).decode()), default=0)
                for name, _ in watchers[:NAMESPACES]}
        until(60, lambda: all(watcher.last >= ends[name] for name, watcher in watchers), "watches do not get on")
        for _, watcher in watchers:
            watcher.done = True
        loop.call_soon_threadsafe(lambda: [task.cancel() for task in asyncio.all_tasks(loop)])
        hashes = json.loads(etcdctl(cluster.endpoints, "endpoint", "hashkv", "-w", "json"))
        hashes = {(each["HashKV"]["hash"], each["HashKV"]["compact_revision"]) for each in hashes}
        assert len(hashes) == 1, f"members differ: {hashes}"
        (_, compacted), = hashes
        lists = judge(everything, controllers, watchers, compacted)
        print(f"{sum(len(each.changes) for each in controllers)} changes, {lists} lists, {number - 4} kills, "
              f"{len(following)} watches, compacted at {compacted} of {last}")


class Ports:
    """Those of whoever is a member at the moment."""

    def __init__(self, cluster):
        self.cluster = cluster

    def __len__(self):
        return len(self.cluster.members)

    def __getitem__(self, index):
        return self.cluster.members[index % len(self.cluster.members)].client_port

#!/usr/bin/env python3
"""SynodClient against servers that run as processes: its own tests on a real etcd and over TLS with a user, its watches and locks while
members are killed, and the program of the guide.

    swift_client.py [--seconds 600]

It needs the Swift tests (`make build-tests`) and the example Leader (examples.py) built.
"""

import argparse
import base64
import os
import random
import re
import signal
import tempfile
import time

from harness import peers, places
from harness.cells import Cell
from harness.certificates import Authority
from harness.report import Report, Skip, expect
from harness.servers import Cluster, until
from harness.terminal import Terminal

TESTS = places.newest_built("synodPackageTests.xctest") or "synodPackageTests.xctest"
LEADER = os.path.join(places.ROOT, ".build-examples", "debug", "Leader")


def built(path: str) -> str:
    if not os.path.exists(path):
        raise Skip(f"{os.path.relpath(path, places.ROOT)} was not built")
    return path


def swift_tests(which: str, **variables: str) -> Terminal:
    named = [f"SYNOD_CLIENT_{name}={value}" for name, value in variables.items()]
    return Terminal(None, "env", "NO_COLOR=1", *named, built(TESTS), "--testing-library", "swift-testing", "--filter", which)


def passed(tests: Terminal) -> str:
    expect(tests.process.wait(200) == 0, "\n".join(line for line in tests.lines if not line.startswith(("◇", "✔"))))
    until(5, lambda: any("Test run with" in line for line in tests.lines), "no closing line")
    return next(re.search(r"[1-9]\d* tests?", line)[0] for line in tests.lines if "Test run with" in line)


def with_users(kind: str) -> str:
    """Tokens last two seconds, so that every test logs in again and again."""
    if kind == "etcd-3.5":
        peers.ensure()
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(folder, asks_clients=False)
        for name in ("server", "client"):
            authority.sign(name)
        with Cluster(kind, 1, ["--auth-token-ttl=2", "--bcrypt-cost=4"], encryption=authority) as cluster:
            for path, body in [("user/add", {"name": "root", "password": "sésame"}), ("role/add", {"name": "root"}),
                               ("user/grant", {"user": "root", "role": "root"}), ("enable", {})]:
                cluster.members[0].gateway.call(f"/v3/auth/{path}", body)
            with swift_tests("SynodClientTests.EtcdClientTests", ENDPOINTS=f"https://{cluster.endpoints}", CA=authority.path, USER="root", PASSWORD="sésame") as tests:
                return passed(tests)


def recipes(kind: str) -> str:
    with Cluster(kind, 3) as cluster, swift_tests("SynodTestingTests.RecipeTests", ENDPOINTS=cluster.endpoints) as tests:
        return passed(tests)


def resident_megabytes(process: int) -> int:
    with open(f"/proc/{process}/statm") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") >> 20


def watch_under_kills(seconds: int) -> str:
    draw, strikes, memory = random.Random(), 0, []
    with Cluster("synod", 3) as cluster, swift_tests("SynodClientTests.*/underKills", ENDPOINTS=cluster.endpoints, WATCH_SECONDS=str(seconds)) as tests:
        end = time.monotonic() + seconds
        while time.monotonic() < end and tests.process.poll() is None:
            time.sleep(draw.uniform(0.5, 2))
            memory += [resident_megabytes(tests.process.pid)] if tests.process.poll() is None else []
            victim = draw.choice([cluster.leader() or cluster.members[0], draw.choice(cluster.members)])
            if draw.random() < 0.1:
                victim.signal(signal.SIGSTOP)
                time.sleep(draw.uniform(1, 10))
            victim.kill()
            victim.start()
            cluster.wait_ready()
            strikes += 1
        passed(tests)
        # The allocator needs the first faults to reach its working size.
        quarters = [max(memory[len(memory) * part // 4:len(memory) * (part + 1) // 4], default=0) for part in range(4)]
        expect(seconds < 300 or quarters[3] <= quarters[1] * 1.1, f"the client's memory grows: {quarters} MB")
        return f"{strikes} kills; {quarters} MB; " + "; ".join(line for line in tests.lines if line.startswith(("watched: ", "soaked: ")))


def leaders(kind: str) -> str:
    with Cell(3, "--chubby-lease=4s") as cell, Cluster(kind, 1) as other:
        store = cell if kind == "synod" else other

        def reports(text: str) -> None:
            def last() -> str:
                found = store.members[0].gateway.range("report").get("kvs")
                return base64.b64decode(found[0]["value"]).decode() if found else ""
            until(60, lambda: re.fullmatch(text, last()), f"nobody reports {text}")

        with Terminal(None, built(LEADER), "anna", store.endpoints, cell.cell_endpoints) as anna:
            first = int(anna.wait("anna leads").split()[-1])
            with Terminal(None, LEADER, "bob", store.endpoints, cell.cell_endpoints) as bob:
                anna.process.send_signal(signal.SIGSTOP)
                expect(int(bob.wait("bob leads").split()[-1]) > first, "the token does not rise")
                reports("hello from bob")
                anna.process.send_signal(signal.SIGCONT)
                anna.wait("anna stands again")
                for member in cell.members:
                    member.kill()
                    cell.run("put", "/ls/local/greeting", member.name)
                    member.start()
                    cell.wait_ready()
                    reports(f"{member.name} from (anna|bob)")
                return f"{sum('leads' in line for line in anna.lines + bob.lines)} terms"


def as_printed() -> str:
    with open(os.path.join(places.ROOT, "Examples", "Leader", "Sources", "Leader", "main.swift"), encoding="utf-8") as file:
        program = file.read()
    with open(os.path.join(places.ROOT, "docs", "guides", "swift-client.md"), encoding="utf-8") as file:
        expect(f"```swift\n{program}```" in file.read(), "the guide shows another program")
    return f"{program.count(chr(10))} lines"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=600)
    options, report = parser.parse_args(), Report("swift client")
    report.check("the guide's program is the example", as_printed)
    for kind in ("synod", "etcd-3.5"):
        report.check(f"its tests over TLS and as a user, on {kind}", with_users, kind)
        report.check(f"the recipes on three members of {kind}", recipes, kind)
        report.check(f"a leader is fenced and follows its file while members are killed in turn, elected on {kind}", leaders, kind)
    report.check("watches have every change once and in order, and locks one holder, while members are killed", watch_under_kills, options.seconds)
    return report.close()


if __name__ == "__main__":
    raise SystemExit(main())

"""SynodClient against servers that run as processes: its own tests on a real etcd and over TLS with a user, its watches and locks while
members are killed, and the program of the guide.

It needs the Swift tests (`make build-tests`, and `make build-release-tests` for the soak test) and the example Leader built.
SYNOD_TEST_SECONDS sets how long members are killed.
"""

import base64
import os
import random
import re
import signal
import tempfile
import time

import pytest
from harness import peers, places
from harness.cells import Cell
from harness.certificates import Authority
from harness.servers import Cluster, until
from harness.terminal import Terminal

LEADER = os.path.join(places.ROOT, ".build-examples", "debug", "Leader")
SECONDS = int(os.environ.get("SYNOD_TEST_SECONDS", "10"))


def built(path: str) -> str:
    if not os.path.exists(path):
        pytest.skip(f"{os.path.relpath(path, places.ROOT)} was not built")
    return path


def swift_tests(which: str, build: str = "debug", **variables: str) -> Terminal:
    tests = os.path.join(places.ROOT, ".build", build, "synodPackageTests.xctest")
    named = [f"SYNOD_CLIENT_{name}={value}" for name, value in variables.items()]
    return Terminal(None, "env", "NO_COLOR=1", *named, built(tests), "--testing-library", "swift-testing", "--filter", which)


def passed(tests: Terminal) -> str:
    assert tests.process.wait(200) == 0, "\n".join(line for line in tests.lines if not line.startswith(("◇", "✔")))
    until(5, lambda: any("Test run with" in line for line in tests.lines), "no closing line")
    return next(re.search(r"[1-9]\d* tests?", line)[0] for line in tests.lines if "Test run with" in line)


@pytest.mark.parametrize("kind", ["synod", "etcd-3.5"])
def test_the_client_tests_pass_over_tls_and_as_a_user(kind: str) -> None:
    """Tokens last two seconds, so that every test logs in again and again."""
    if kind == "etcd-3.5":
        peers.ensure()
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(folder, asks_clients=False, signs=["server", "client"])
        with Cluster(kind, 1, ["--auth-token-ttl=2", "--bcrypt-cost=4"], encryption=authority) as cluster:
            cluster.members[0].gateway.enable_authentication("sésame")
            with swift_tests("SynodClientTests.EtcdClientTests", ENDPOINTS=f"https://{cluster.endpoints}", CA=authority.path, USER="root", PASSWORD="sésame") as tests:
                print(passed(tests))


@pytest.mark.parametrize("kind", ["synod", "etcd-3.5"])
def test_the_recipes_work_on_three_members(kind: str) -> None:
    with Cluster(kind, 3) as cluster, swift_tests("SynodTestingTests.RecipeTests", ENDPOINTS=cluster.endpoints) as tests:
        print(passed(tests))


def resident_megabytes(process: int) -> int:
    with open(f"/proc/{process}/statm") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") >> 20


@pytest.mark.parametrize("suite, build", [
    ("ReconnectionTests", "debug"), pytest.param("SoakTests", "release", marks=pytest.mark.release)])
def test_watches_get_every_change_once_and_locks_have_one_holder_while_members_are_killed(suite: str, build: str) -> None:
    draw, strikes, memory = random.Random(), 0, []
    with Cluster("synod", 3) as cluster, swift_tests(f"{suite}/underKills", build, ENDPOINTS=cluster.endpoints, WATCH_SECONDS=str(SECONDS)) as tests:
        end = time.monotonic() + SECONDS
        while time.monotonic() < end and tests.process.poll() is None:
            time.sleep(draw.uniform(0.5, 2))
            memory += [resident_megabytes(tests.process.pid)] if tests.process.poll() is None else []
            victim = draw.choice([cluster.leader() or cluster.members[0], draw.choice(cluster.members)])
            if draw.random() < 0.1:
                victim.signal(signal.SIGSTOP)
                time.sleep(draw.uniform(1, 10))
            victim.kill()
            cluster.start(victim)
            strikes += 1
        passed(tests)
        # The allocator needs the first faults to reach its working size.
        quarters = [max(memory[len(memory) * part // 4:len(memory) * (part + 1) // 4], default=0) for part in range(4)]
        assert SECONDS < 300 or quarters[3] <= quarters[1] * 1.1, f"the client's memory grows: {quarters} MB"
        print(f"{strikes} kills; {quarters} MB; " + "; ".join(line for line in tests.lines if line.startswith(("watched: ", "soaked: "))))


@pytest.mark.release
@pytest.mark.parametrize("kind", ["synod", "etcd-3.5"])
def test_a_leader_is_fenced_and_follows_its_file_while_members_are_killed_in_turn(kind: str) -> None:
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
                assert int(bob.wait("bob leads").split()[-1]) > first, "the token does not rise"
                reports("hello from bob")
                anna.process.send_signal(signal.SIGCONT)
                anna.wait("anna stands again")
                for member in cell.members:
                    member.kill()
                    cell.run("put", "/ls/local/greeting", member.name)
                    cell.start(member)
                    reports(f"{member.name} from (anna|bob)")
                print(f"{sum('leads' in line for line in anna.lines + bob.lines)} terms")


def test_the_program_in_the_guide_is_the_example() -> None:
    with open(os.path.join(places.ROOT, "Examples", "Leader", "Sources", "Leader", "main.swift"), encoding="utf-8") as file:
        program = file.read()
    with open(os.path.join(places.ROOT, "docs", "guides", "swift-client.md"), encoding="utf-8") as file:
        assert f"```swift\n{program}```" in file.read(), "the guide shows another program"

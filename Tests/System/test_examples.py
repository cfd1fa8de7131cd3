"""Each package under Examples is built as its README says, and run: it ends with 0 and says what it saw. Those over sockets are
then started in three terminals; one is killed and started again while they run, and what they have written down becomes a diagram.
Those in Python have a `synod group` beside each of their three.

The tests in three terminals need SYNOD_LONG_TESTS=1. To build and run one example, select it with `-k`."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time

import pytest
from harness import explorers, places, servers
from harness.browser import Browser
from harness.commands import synod
from harness.group_casts import python_package
from harness.options import IS_LONG
from harness.swift_flags import FAST_BUILD
from harness.terminal import Terminal

EXAMPLES = os.path.join(places.ROOT, "Examples")
# Those that open a model in the browser, with the exit code of their check.
EXPLORED = {"FlawedLock": 1, "RingElection": 0}
# The last line that each prints.
VERDICTS = {
    "TokenRing": "In every snapshot three tokens are there.",
    "Auction": r"after 60 bids all three say that it goes to \d for 20",
    "Bank": r"after a crash all went back to a snapshot, and the bank has .*: 3000",
    "Chat": "everybody saw 3 questions and 9 answers, and no answer before its question",
    "MutualExclusion": "on sockets they enter in turns:( (anna|bob|carol)){9}",
}
# test_client_package.py builds and runs Reporter.
PACKAGES = [
    name for name in sorted(os.listdir(EXAMPLES))
    if os.path.exists(os.path.join(EXAMPLES, name, "Package.swift")) and name != "Reporter"]

long = pytest.mark.skipif(not IS_LONG, reason="needs SYNOD_LONG_TESTS=1")


def uses_sockets(name):
    with open(os.path.join(EXAMPLES, name, "Package.swift")) as manifest:
        return bool(re.search('"Hosting"|"SynodClient"', manifest.read()))


def scratch(name):
    """Those over sockets share what they depend on, which takes most of the time."""
    if name in EXPLORED:
        return os.path.join(places.ROOT, ".build-examples-study")
    return os.path.join(places.ROOT, ".build-examples" if uses_sockets(name) else f".build-example-{name}")


@pytest.mark.parametrize("name", [pytest.param(name, marks=long) if name in EXPLORED else name for name in PACKAGES])
def test_an_example_builds_and_runs(name):
    if name in EXPLORED:
        explorers.explore(os.path.join(EXAMPLES, name), scratch(name), EXPLORED[name])
        return
    environment = dict(os.environ)
    # With the cache, SwiftPM could take the build plan of one example for that of the next.
    options = [
        "--package-path", os.path.join(EXAMPLES, name), "--scratch-path", scratch(name), "--disable-build-manifest-caching",
        *FAST_BUILD]
    if name == "Leader":
        # It needs servers, with which test_swift_client.py runs it.
        subprocess.run(
            ["swift", "build", *options], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True, timeout=900)
        return
    if not uses_sockets(name):
        # Without even looking at what needs a network.
        environment["SYNOD_CORE"] = "1"
    done = subprocess.run(
        ["swift", "run", *options],
        env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=900)
    assert done.returncode == 0, f"exit code {done.returncode}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}"
    lines = done.stdout.strip().splitlines()
    assert lines, "it prints nothing"
    if name in VERDICTS:
        assert re.fullmatch(VERDICTS[name], lines[-1])


def built(example):
    program = os.path.join(scratch(example), "debug", example)
    if not os.path.exists(program):
        pytest.skip(f"{example} was not built")
    return program


def free_range(count):
    """The first of so many ports in a row that nobody uses."""
    while True:
        first = servers.free_port()
        try:
            for port in range(first, first + count):
                with socket.create_server(("127.0.0.1", port)):
                    pass
            return first
        except OSError:
            continue


class Terminals:
    """Three of one example."""

    names = ["anna", "bob", "carol"]

    def __init__(self, example):
        self.example, self.directory = example, tempfile.mkdtemp(prefix="synod-example-")
        self.port, self.open = free_range(len(self.names)), {}

    def __enter__(self):
        for name in self.names:
            self.start(name)
        return self

    def start(self, name):
        self.open[name] = Terminal(self.directory, *self.command(name))
        return self.open[name]

    def command(self, name):
        return [built(self.example), name, self.port, "--journal", f"{name}.events"]

    def __exit__(self, *_):
        for terminal in self.open.values():
            terminal.kill()
        shutil.rmtree(self.directory, ignore_errors=True)


def view(terminals, *options):
    """The run as its processes have written it down. Fails where a cut is not consistent."""
    files = [f"{name}.events" for name in terminals.names]
    return synod("lab", "view", *files, *options, cwd=terminals.directory, code=0).stdout


def look(terminals, count):
    """The same as a page, in a browser."""
    path = shutil.which("chromium")
    if not path:
        return
    view(terminals, "--format", "html", "--out", "run.html")
    browser = Browser(path)
    try:
        browser.open_file(os.path.join(terminals.directory, "run.html"))
        browser.evaluate("go(run.events.length - 1)")
        assert browser.evaluate("current") == count - 1, "the page shows another run"
        assert browser.evaluate("document.querySelector('.verdict').textContent") == "promise kept", "the verdict"
        assert not browser.complaints(), browser.complaints()
    finally:
        browser.close()


@long
def test_a_bank_in_three_terminals():
    counted = r"in branches and \d+ on the way: 3000$"
    with Terminals("Bank") as terminals:
        for name in terminals.names:
            terminals.open[name].wait(counted)
        for victim in ["bob", "anna", "carol"]:
            terminals.open[victim].kill()
            back = terminals.start(victim)
            back.wait("back to")
            for terminal in terminals.open.values():
                terminal.wait(counted, since=len(terminal.lines))
        # All at once.
        for terminal in terminals.open.values():
            terminal.kill()
        terminals.open = {}
        for name in terminals.names:
            terminals.start(name)
        terminals.open["carol"].wait(counted)
        sums = [line for terminal in terminals.open.values() for line in terminal.lines if "on the way" in line]
        assert all(line.endswith(": 3000") for line in sums), sums
        for terminal in terminals.open.values():
            terminal.kill()
        seen = json.loads(view(terminals, "--format", "json"))
        look(terminals, len(seen["events"]))
        assert seen["processes"] == terminals.names, seen['processes']
        assert len(seen["cuts"]) >= 3 and all(cut["isConsistent"] for cut in seen["cuts"]), seen['summary']


@long
def test_an_auction_in_three_terminals():
    with Terminals("Auction") as terminals:
        for name in terminals.names:
            terminals.open[name].wait("3 take part")
        for amount in range(1, 21):
            for terminal in terminals.open.values():
                terminal.type(amount)
        last = [terminal.wait("leads with 20") for terminal in terminals.open.values()]
        leader = last[0].split(": ")[1]
        assert all(line.endswith(leader) for line in last), last
        terminals.open["anna"].kill()
        terminals.open["bob"].wait("2 take part")
        told = terminals.start("anna").wait("^-- .* leads with")
        assert told == f"-- {leader}", f"{told}, and it was {leader}"
        terminals.open["anna"].type(30)
        for terminal in terminals.open.values():
            terminal.wait("anna leads with 30")
        # What was heard last is written down within a tenth of a second.
        time.sleep(0.5)
        events = json.loads(view(terminals, "--format", "json"))["events"]
        heard = [event for event in events if event["sentence"].endswith('"anna 30"')]
        assert sum(len(event["received"]) for event in heard) == 3, heard


class PythonTerminals(Terminals):
    """Each with a `synod group` of its own."""

    def __init__(self, example):
        super().__init__(example)
        self.beside = {}
        folder = os.path.join(EXAMPLES, example)
        self.script = next(name for name in os.listdir(folder) if name.endswith(".py"))
        self.python = python_package(self.directory)
        shutil.copy(os.path.join(folder, self.script), self.directory)

    def command(self, name):
        """Starts what serves it first, where that does not run."""
        if name not in self.beside or self.beside[name].process.poll() is not None:
            self.beside[name] = Terminal(self.directory, places.synod(), "group", "--listen", "127.0.0.1:0")
        address = self.beside[name].wait("^Serving groups on ").split()[-1]
        return [self.python, "-u", self.script, name, self.port, address]

    def restart_sidecar(self, name, pattern):
        """At the address of the one that was killed. Returns the program's first matching line after that."""
        address, since = self.beside[name].wait("^Serving groups on ").split()[-1], len(self.open[name].lines)
        self.beside[name] = Terminal(self.directory, places.synod(), "group", "--listen", address)
        return self.open[name].wait(pattern, since)

    def replace(self, name, example):
        """By the program in Swift, once what served the one in Python has left in order."""
        self.open[name].kill()
        self.beside[name].process.send_signal(signal.SIGTERM)
        assert self.beside[name].process.wait(timeout=20) == 0, "it does not end in order"
        self.open[name] = Terminal(self.directory, built(example), name, self.port)

    def __exit__(self, *_):
        for terminal in self.beside.values():
            terminal.kill()
        super().__exit__()


@long
def test_an_auction_in_python():
    with PythonTerminals("PythonAuction") as terminals:
        for name in terminals.names:
            terminals.open[name].wait("3 take part")
        for amount in range(1, 101):
            for terminal in terminals.open.values():
                terminal.type(amount)
        # The last of each is heard last of all of its bids.
        bids = []
        for terminal in terminals.open.values():
            for name in terminals.names:
                terminal.wait(f"^{name} 100:")
            bids.append([line for line in terminal.lines if ":" in line])
        assert len(bids[0]) == 300 and bids[0] == bids[1] == bids[2], "the orders differ"
        leader = bids[0][-1].split(": ")[1]

        # What serves it is killed: its program is told, and the others go on.
        terminals.beside["anna"].kill()
        terminals.open["anna"].wait("joining again")
        terminals.open["bob"].wait("2 take part")
        told = terminals.restart_sidecar("anna", "^-- .* leads with")
        assert told == f"-- {leader}", f"{told}, and it was {leader}"

        # The program is killed, and what serves it leaves in order: at once the same address is free for the next.
        terminals.open["bob"].kill()
        terminals.start("bob").wait("^-- .* leads with")

        # In Swift it is the same auction.
        terminals.replace("carol", "Auction")
        terminals.open["carol"].wait("^-- .* leads with")
        terminals.open["carol"].type(200)
        for terminal in terminals.open.values():
            terminal.wait("carol leads with 200")


@long
def test_a_bank_in_python():
    counted = r"in branches and \d+ on the way: 3000$"
    with PythonTerminals("PythonBank") as terminals:
        def count():
            for terminal in terminals.open.values():
                terminal.wait(counted, since=len(terminal.lines), seconds=60)

        count()
        # What serves it, the program, and one in whose place comes the same in Swift.
        terminals.beside["bob"].kill()
        terminals.restart_sidecar("bob", "back to")
        count()
        terminals.open["anna"].kill()
        terminals.start("anna").wait("back to")
        count()
        terminals.replace("carol", "Bank")
        terminals.open["carol"].wait("back to")
        count()
        sums = [line for terminal in terminals.open.values() for line in terminal.lines if "on the way" in line]
        assert all(line.endswith(": 3000") for line in sums), sums


@long
def test_a_chat_in_three_terminals():
    with Terminals("Chat") as terminals:
        for name in terminals.names:
            terminals.open[name].wait("3 take part")
        terminals.open["anna"].type("who is there?")
        for name in ["bob", "carol"]:
            terminals.open[name].wait("who is there")
            terminals.open[name].type(f"{name} is")
        terminals.open["bob"].kill()
        terminals.open["carol"].wait("2 take part")
        terminals.open["carol"].type("bob?")
        back = terminals.start("bob")
        back.wait("carol: bob\\?")
        for terminal in terminals.open.values():
            terminal.wait("carol: carol is")
            said = [line for line in terminal.lines if not line.startswith("--")]
            assert said.index("anna: who is there?") < said.index("carol: carol is"), said


@long
def test_mutual_exclusion_in_three_terminals():
    with Terminals("MutualExclusion") as terminals:
        inside = 0
        for name in terminals.names:
            terminals.open[name].wait("all are there")
        for name in terminals.names:
            terminals.open[name].type("")
        for _ in terminals.names:
            end = time.monotonic() + 30
            while True:
                there = [one for one in terminals.open.values() if "inside" in one.lines and "-- outside" not in one.lines]
                if there or time.monotonic() > end:
                    break
                time.sleep(0.02)
            # Long enough for another to enter where it could.
            time.sleep(0.3)
            assert len(there) == 1 and sum("inside" in one.lines for one in terminals.open.values()) == inside + 1, (
                [one.lines for one in terminals.open.values()])
            inside += 1
            there[0].type("")
            there[0].wait("-- outside")

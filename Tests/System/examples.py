#!/usr/bin/env python3
"""Each package under Examples is built as its README says, and run: it ends with 0 and says what it saw. Those over sockets are
then started in three terminals; one is killed and started again while they run, and what they have written down becomes a diagram.
Those in Python have a `synod group` beside each of their three.

With the names of examples as arguments, it only builds and runs those."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

from harness import explorers, places, servers
from harness.browser import Browser
from harness.group_casts import python_package
from harness.report import Report, Skip, expect
from harness.swift_flags import FAST_BUILD
from harness.terminal import Terminal

EXAMPLES = os.path.join(places.ROOT, "Examples")
# Those that open a model in the browser, with the exit code of their check.
EXPLORED = {"FlawedLock": 1, "RingElection": 0}


def uses_sockets(name):
    with open(os.path.join(EXAMPLES, name, "Package.swift")) as manifest:
        return bool(re.search('"Hosting"|"SynodClient"', manifest.read()))


def scratch(name):
    """Those over sockets share what they depend on, which takes most of the time."""
    if name in EXPLORED:
        return os.path.join(places.ROOT, ".build-examples-study")
    return os.path.join(places.ROOT, ".build-examples" if uses_sockets(name) else f".build-example-{name}")


def run(name):
    if name in EXPLORED:
        return explorers.explore(os.path.join(EXAMPLES, name), scratch(name), EXPLORED[name])
    environment = dict(os.environ)
    if name == "Leader":
        # It needs servers, with which swift_client.py runs it.
        subprocess.run(
            ["swift", "build", "--package-path", os.path.join(EXAMPLES, name), "--scratch-path", scratch(name), *FAST_BUILD],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True, timeout=900)
        return "built"
    if not uses_sockets(name):
        # Without even looking at what needs a network.
        environment["SYNOD_CORE"] = "1"
    done = subprocess.run(
        ["swift", "run", "--package-path", os.path.join(EXAMPLES, name), "--scratch-path", scratch(name), *FAST_BUILD],
        env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=900)
    expect(done.returncode == 0, f"exit code {done.returncode}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    lines = done.stdout.strip().splitlines()
    expect(lines, "it prints nothing")
    return lines[-1]


def built(example):
    program = os.path.join(scratch(example), "debug", example)
    if not os.path.exists(program):
        raise Skip(f"{example} was not built")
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
    done = subprocess.run(
        [places.synod(), "lab", "view", *files, *options], cwd=terminals.directory, capture_output=True, text=True,
        timeout=60)
    expect(done.returncode == 0, done.stdout[-1000:] + done.stderr)
    return done.stdout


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
        expect(browser.evaluate("current") == count - 1, "the page shows another run")
        expect(browser.evaluate("document.querySelector('.verdict').textContent") == "promise kept", "the verdict")
        expect(not browser.complaints(), f"{browser.complaints()}")
    finally:
        browser.close()


def bank():
    counted = r"in branches and \d+ on the way: 3000$"
    with Terminals("Bank") as terminals:
        for name in terminals.names:
            terminals.open[name].wait(counted)
        rounds = 0
        for victim in ["bob", "anna", "carol"]:
            terminals.open[victim].kill()
            back = terminals.start(victim)
            back.wait("back to")
            for terminal in terminals.open.values():
                terminal.wait(counted, since=len(terminal.lines))
            rounds += 1
        # All at once.
        for terminal in terminals.open.values():
            terminal.kill()
        terminals.open = {}
        for name in terminals.names:
            terminals.start(name)
        line = terminals.open["carol"].wait(counted)
        sums = [line for terminal in terminals.open.values() for line in terminal.lines if "on the way" in line]
        expect(all(line.endswith(": 3000") for line in sums), f"{sums}")
        for terminal in terminals.open.values():
            terminal.kill()
        seen = json.loads(view(terminals, "--format", "json"))
        look(terminals, len(seen["events"]))
        expect(seen["processes"] == terminals.names, f"{seen['processes']}")
        expect(len(seen["cuts"]) >= 3 and all(cut["isConsistent"] for cut in seen["cuts"]), f"{seen['summary']}")
        return f"{rounds} killed one by one, then all: {line}; {', '.join(seen['summary'])}"


def auction():
    with Terminals("Auction") as terminals:
        for name in terminals.names:
            terminals.open[name].wait("3 take part")
        for amount in range(1, 21):
            for terminal in terminals.open.values():
                terminal.type(amount)
        last = [terminal.wait("leads with 20") for terminal in terminals.open.values()]
        leader = last[0].split(": ")[1]
        expect(all(line.endswith(leader) for line in last), f"{last}")
        terminals.open["anna"].kill()
        terminals.open["bob"].wait("2 take part")
        told = terminals.start("anna").wait("^-- .* leads with")
        expect(told == f"-- {leader}", f"{told}, and it was {leader}")
        terminals.open["anna"].type(30)
        for terminal in terminals.open.values():
            terminal.wait("anna leads with 30")
        # What was heard last is written down within a tenth of a second.
        time.sleep(0.5)
        events = json.loads(view(terminals, "--format", "json"))["events"]
        heard = [event for event in events if event["sentence"].endswith('"anna 30"')]
        expect(sum(len(event["received"]) for event in heard) == 3, f"{heard}")
        return f"{leader}, as it is told to who comes back"


class PythonTerminals(Terminals):
    """Each with a `synod group` of its own.

    `forms`: where `group.proto` and `program.proto` are, for a program that uses generated modules."""

    def __init__(self, example, examples=EXAMPLES, forms=None):
        super().__init__(example)
        self.beside = {}
        folder = os.path.join(examples, example)
        self.script = next(name for name in os.listdir(folder) if name.endswith(".py") and "_pb2" not in name)
        self.python = python_package(self.directory)
        if forms:
            done = subprocess.run(
                [self.python, "-m", "grpc_tools.protoc", "-I", forms,
                 f"--python_out={self.directory}", f"--grpc_python_out={self.directory}", "group.proto", "program.proto"],
                capture_output=True, text=True)
            expect(done.returncode == 0, done.stderr)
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
        expect(self.beside[name].process.wait(timeout=20) == 0, "it does not end in order")
        self.open[name] = Terminal(self.directory, built(example), name, self.port)

    def __exit__(self, *_):
        for terminal in self.beside.values():
            terminal.kill()
        super().__exit__()


def python_auction():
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
        expect(len(bids[0]) == 300 and bids[0] == bids[1] == bids[2], "the orders differ")
        leader = bids[0][-1].split(": ")[1]

        # What serves it is killed: its program is told, and the others go on.
        terminals.beside["anna"].kill()
        terminals.open["anna"].wait("joining again")
        terminals.open["bob"].wait("2 take part")
        told = terminals.restart_sidecar("anna", "^-- .* leads with")
        expect(told == f"-- {leader}", f"{told}, and it was {leader}")

        # The program is killed, and what serves it leaves in order: at once the same address is free for the next.
        terminals.open["bob"].kill()
        terminals.start("bob").wait("^-- .* leads with")

        # In Swift it is the same auction.
        terminals.replace("carol", "Auction")
        terminals.open["carol"].wait("^-- .* leads with")
        terminals.open["carol"].type(200)
        for terminal in terminals.open.values():
            terminal.wait("carol leads with 200")
        return f"300 bids in one order, {leader}"


def python_bank():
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
        expect(all(line.endswith(": 3000") for line in sums), f"{sums}")
        return f"three killed: {sums[-1]}"


def chat():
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
            expect(said.index("anna: who is there?") < said.index("carol: carol is"), f"{said}")
        return "who comes back reads it all, questions first"


def mutual_exclusion():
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
            expect(len(there) == 1 and sum("inside" in one.lines for one in terminals.open.values()) == inside + 1,
                   f"{[one.lines for one in terminals.open.values()]}")
            inside += 1
            there[0].type("")
            there[0].wait("-- outside")
        return f"{inside} inside, one after the other"


def main():
    report = Report("examples")
    if sys.argv[1:]:
        for name in sys.argv[1:]:
            report.check(name, run, name)
        return report.close()
    for name in sorted(os.listdir(EXAMPLES)):
        # test_client_package.py builds and runs Reporter.
        if os.path.exists(os.path.join(EXAMPLES, name, "Package.swift")) and name != "Reporter":
            report.check(name, run, name)
    report.check("three terminals, a bank", bank)
    report.check("three terminals, an auction", auction)
    report.check("three terminals, a chat", chat)
    report.check("three terminals, mutual exclusion", mutual_exclusion)
    report.check("three terminals, an auction in Python", python_auction)
    report.check("three terminals, a bank in Python", python_bank)
    return report.close()


if __name__ == "__main__":
    raise SystemExit(main())

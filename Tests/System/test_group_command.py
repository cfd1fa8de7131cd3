"""`synod group` as an operator meets it: a group that waits is seen in the metrics, and goes on by `synod group go-on`."""

import os
import re
import shutil
import tempfile
import time
import urllib.request
from contextlib import ExitStack

from harness import places, servers
from harness.commands import synod
from harness.group_casts import python_package
from harness.terminal import Terminal


def go_on(*words):
    done = synod("group", "go-on", *words)
    return done.returncode, done.stdout + done.stderr


def wait_for(page, **wanted):
    """Until the only member has these numbers."""
    end = time.monotonic() + 30
    while True:
        with urllib.request.urlopen(page, timeout=10) as answer:
            text = answer.read().decode()
        found = dict(re.findall(r'^synod_group_(\w+)\{group="map",member="[^}]*\} (\d+)$', text, re.MULTILINE))
        if all(found.get(name) == str(value) for name, value in wanted.items()):
            return
        assert time.monotonic() < end, f"not {wanted}:\n{text}"
        time.sleep(0.05)


def test_a_group_that_waits_goes_on_with_its_state_when_it_is_told_to():
    with ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="synod-group-"))
        python = python_package(directory)
        shutil.copy(os.path.join(places.ROOT, "Examples", "PythonMap", "replicated_map.py"), directory)
        seeds = [f"127.0.0.1:{servers.free_port()}" for _ in range(2)]

        def start(address):
            beside = stack.enter_context(
                Terminal(directory, places.synod(), "group", "--listen", "127.0.0.1:0", "--listen-metrics", "127.0.0.1:0"))
            at, page = (beside.wait(f"^Serving {what}").split()[-1] for what in ("groups", "metrics"))
            return beside, at, page, stack.enter_context(Terminal(directory, python, "replicated_map.py", at, address, *seeds))

        first, first_at, first_page, _ = start(seeds[0])
        wait_for(first_page, members=1)
        second, at, page, program = start(seeds[1])
        program.type("colour blue")
        wait_for(page, members=2, waiting=0, multicasts_total=1, multicasts_unsettled=0, peer_lag=0)
        first.kill()
        program.type("shape round")
        wait_for(page, waiting=1, multicasts_total=2, peer_lag=1)
        second.wait(f"map: this process is waiting for a response from {seeds[0]}")
        assert go_on("other", "--at", at) == (1, f'synod group go-on: {at}: this sidecar has no member in group "other"\n'), (
            "name")
        assert go_on("map", "--at", first_at) == (1, f"synod group go-on: no response from a synod group sidecar at {first_at}\n"), (
            "address")
        assert go_on("map", "--at", at) == (0, "map continues with the members that respond\n"), "it does not go on"
        wait_for(page, members=1, waiting=0, foundings_total=1, multicasts_unsettled=0, multicasts_lost_total=0)
        *_, page, program = start(seeds[0])
        wait_for(page, members=2)
        end = time.monotonic() + 30
        while "round" not in (program.lines or [""])[-1] and time.monotonic() < end:
            since = len(program.lines)
            program.type("")
            program.wait("^map:", since)
        assert re.fullmatch(r"map: colour \d+ blue, shape \d+ round", program.lines[-1]), program.lines[-1]

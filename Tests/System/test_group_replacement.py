"""Three members that share half a core are replaced one by one, over links of 50 Mbit/s and under traffic.

The state has 6 MiB, or 200 MiB with SYNOD_LONG_TESTS=1. With SYNOD_PREVIOUS_BINARY, a second test upgrades a group of that
binary and rolls it back. Network namespaces need root.
"""

import os
import shutil
import signal
import threading
import time
from pathlib import Path

import pytest
from harness.group_network import Network
from harness.group_replicas import Replicas
from harness.servers import until
from torture.isolation import system

IS_LONG = os.environ.get("SYNOD_LONG_TESTS") == "1"
PREVIOUS = os.environ.get("SYNOD_PREVIOUS_BINARY")
pytestmark = pytest.mark.skipif(
    os.geteuid() != 0 or not shutil.which("tc"), reason="limited links need root and the programs ip and tc")


class HalfCore:
    """Lets processes run on one core for 50 ms of every 100 ms, like a CPU quota but without access to cgroups."""

    def __init__(self):
        self.prefix = ["taskset", "--cpu-list", max(os.sched_getaffinity(0))]
        self.terminals, self.ended = [], threading.Event()
        self.thread = threading.Thread(target=self.throttle)

    def throttle(self):
        while not self.ended.is_set():
            for number in (signal.SIGSTOP, signal.SIGCONT):
                for terminal in self.terminals:
                    terminal.process.send_signal(number)
                self.ended.wait(0.05)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()


def replace_members(directory, binaries, state_bytes, **settings):
    """Starts a member for each binary, where None is the build under test. Returns the traffic per state and new member."""
    with Replicas(directory) as replicas, HalfCore() as quota:
        network = Network(200, len(binaries))
        replicas.callback(network.close)
        members, expected, ratios = [], [], []

        def silence(member):
            expected.extend(f"{member.name}:{number + 1}" for number in range(int(member.ask("quiet")[0])))

        for index, binary in enumerate(binaries):
            system("tc", "qdisc", "add", "dev", network.link(index), *"root tbf rate 50mbit burst 64kb latency 100ms".split())
            prefix, began = network.inside(index) + quota.prefix, time.monotonic()
            new = replicas.start(
                f"m{index}", members[-3:], replicas.sidecar(prefix=prefix, binary=binary), prefix, rate=10 if IS_LONG else 3,
                address=f"{network.address(index)}:7000", block_bytes=0 if members else state_bytes, **settings)
            quota.terminals += [new, new.sidecar]
            members.append(new)
            old = members[index - 3] if index >= 3 else None
            if old:
                silence(old)
                # A member of this build is stopped while the new one still needs its state.
                (new if binaries[index - 3] else old).wait(f"^view .*{new.name}", seconds=300)
                old.process.terminate()
            new.wait("^view", seconds=300)
            if old:
                assert old.process.wait(timeout=60) == 0
                old.sidecar.process.terminate()
            new.wait_for_view(*(member.name for member in members[-3:]))
            if index:
                counters = Path(f"/proc/{new.process.pid}/net/dev").read_text()
                ratios.append(int(counters.partition("eth0:")[2].split()[0]) / state_bytes)
                print(f"{new.name}: {ratios[-1]:.3f} times the state in {time.monotonic() - began:.0f} s")
        last = members[-3:]
        for member in last:
            silence(member)
        until(30, lambda: all(sorted(member.ask("entries")) == sorted(expected) for member in last), "multicasts are lost")
        assert len(expected) > 2 * len(members) and len({tuple(member.ask("entries")) for member in last}) == 1
        assert [member.ask("checksum") for member in last] == [members[0].wait("^block").split()[1:]] * 3
        assert [(member.name, line) for member in members for line in member.lines if line.startswith(("excluded", "lost"))] == []
        print(f"{len(expected)} multicasts, none lost")
        return ratios


def test_rolling_replacement_keeps_the_state_and_excludes_no_member(tmp_path):
    # The short form shares the machine with other tests, so its processes may get much less than half a core.
    ratios = replace_members(tmp_path, [None] * 6, (200 if IS_LONG else 6) << 20, failure_timeout=0.5 if IS_LONG else 2)
    assert all(1 < ratio <= 1.2 for ratio in ratios)


@pytest.mark.skipif(not PREVIOUS, reason="SYNOD_PREVIOUS_BINARY is not set")
def test_rolling_upgrade_and_rollback(tmp_path):
    replace_members(tmp_path, [PREVIOUS] * 3 + [None] * 3 + [PREVIOUS] * 3, 3 << 20, failure_timeout=3)

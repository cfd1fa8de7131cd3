"""Answers to Consul's clients, held against those that real servers have given to the same questions.

The recorded answers, and what asks and compares, are no part of this tree. They are looked for in the folder `consul` of
SYNOD_SHARED_DATA, or of `shared/data` beside the tree. Where an answer may be another one `consul/differences.txt` says why.
"""

import glob
import os
import re
import sys

import pytest
from harness import places, programs
from harness.commands import run_program
from harness.servers import Cluster, free_port

HERE = os.path.dirname(os.path.abspath(__file__))
SECTIONS = (
    "status", "kv", "cas", "recurse", "separators", "sessions", "locks", "txn", "catalog", "health", "agent", "checks", "events",
    "queries", "others", "errors", "blocking")


def recorded() -> str:
    """The folder of the answers. Skips the test if there is none."""
    shared = os.environ.get("SYNOD_SHARED_DATA") or os.path.join(os.path.dirname(places.ROOT), "shared", "data")
    folder = os.path.join(shared, "consul")
    if not os.path.isfile(os.path.join(folder, "record.py")):
        pytest.skip("no recorded answers on this machine; name their folder by SYNOD_SHARED_DATA")
    return folder


def permitted(differences: str) -> dict[str, str]:
    """Why an answer may be another one, by section and number."""
    with open(os.path.join(HERE, "consul", differences), encoding="utf-8") as file:
        rows = [re.split(r"\s{2,}", line.strip(), maxsplit=1) for line in file if line.strip() and not line.startswith("#")]
    return {row[0]: row[1] for row in rows}


def without_own_delays(transcript: str) -> str:
    """Removes `held 1 s` from the response to a background query.

    The script itself keeps such a query waiting for up to 0.9 s plus several fsyncs, so that note measures the disk. A query
    that is not woken still differs, because it is held for its whole wait of 2 s or more.
    """
    return re.sub(r"^(\w+: answer to .*\n.*), held 1 s$", r"\1", transcript, flags=re.MULTILINE)


class Judged(Cluster):
    """A new server, which is asked one section after the other: later ones build on what earlier ones have left."""

    def __init__(self, *flags: str) -> None:
        self.port, self.names = free_port(), free_port()
        super().__init__("synod", names=["judge"], flags=[
            f"--listen-consul=127.0.0.1:{self.port}", f"--listen-consul-dns=127.0.0.1:{self.names}", "--listen-zookeeper=",
            # The recorded server had Consul's default, which Synod has only with Consul's files or a declared size.
            "--auto-remove-dead-members", *flags])

    def ask(self, questions: str, section: str, path: str = "", differences: str = "differences.txt") -> None:
        """Prints how many answers were right."""
        folder = recorded()
        transcript = os.path.join(self.directory, "answers.txt")
        with open(transcript, "w", encoding="utf-8") as file:
            done = run_program(sys.executable, os.path.join(folder, "record.py"), "--http", f"127.0.0.1:{self.port}",
                               "--dns", f"127.0.0.1:{self.names}", "--only", section,
                               os.path.join(folder, f"{questions}.txt"), timeout=120, cwd=self.directory,
                               env=dict(os.environ, PATH=path + os.pathsep + os.environ["PATH"]))
            file.write(without_own_delays(done.stdout))
        assert done.returncode == 0, done.stderr
        compared = run_program(sys.executable, os.path.join(folder, "compare.py"), transcript,
                               *sorted(glob.glob(os.path.join(folder, f"{questions}.consul-*.txt"))))
        count = re.search(r"(\d+) of (\d+) differ", compared.stdout)
        assert count, f"nothing was compared: {compared.stdout}{compared.stderr}"
        reasons = permitted(differences)
        differing = re.findall(r"^(\w+ \d+|\w+): ", compared.stdout, re.MULTILINE)
        unexpected = [name for name in differing if name not in reasons]
        assert not unexpected, f"other answers to {', '.join(unexpected)}:\n{compared.stdout}"
        past = [name for name in reasons if name.split()[0] == section and name not in differing]
        assert not past, f"as recorded, and still in the list of differences: {', '.join(past)}"
        print(f"{int(count[2]) - int(count[1])} of {count[2]} answers as recorded")


@pytest.fixture(scope="module")
def without_acls():
    with Judged() as judged:
        yield judged


@pytest.fixture(scope="module")
def with_acls():
    with Judged("--consul-acl=deny") as judged:
        yield judged


@pytest.mark.parametrize("section", SECTIONS)
def test_http_responses_are_as_recorded(without_acls, section):
    without_acls.ask("requests", section)


@pytest.mark.parametrize("section", ["before", "acl"])
def test_responses_with_acls_are_as_recorded(with_acls, section):
    with_acls.ask("acl", section)


def test_dns_responses_are_as_recorded():
    with Judged() as judged:
        judged.ask("dns", "dns")


def test_the_consul_command_prints_what_was_recorded() -> None:
    """What the command line of a real Consul prints."""
    recorded()
    program = programs.ensure({"consul": "consul"})["consul"]
    with Judged() as judged:
        judged.ask("cli", "cli", path=os.path.dirname(program))


def test_our_own_consul_command_prints_what_was_recorded() -> None:
    """What our own prints instead."""
    recorded()
    with Judged() as judged:
        folder = os.path.join(judged.directory, "bin")
        os.mkdir(folder)
        os.symlink(places.synod(), os.path.join(folder, "consul"))
        judged.ask("cli", "cli", path=folder, differences="own_command.txt")

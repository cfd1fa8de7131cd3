"""`synod` executes `synod-lab` and `synod-group`, which are installed beside it."""

import os
import shutil
import signal
import subprocess

import pytest
from harness import places
from harness.terminal import Terminal

SIBLINGS = {
    "check": "synod-lab", "simulate": "synod-lab", "lab": "synod-lab", "linearizable": "synod-lab", "group": "synod-group"}


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False, **{"input": "", **options})


@pytest.fixture(scope="module")
def copied(tmp_path_factory):
    return shutil.copy(places.synod(), tmp_path_factory.mktemp("copied") / "synod")


@pytest.fixture
def alone(copied, tmp_path):
    """A `synod` in a directory without siblings, whose name has a space."""
    binary = tmp_path.resolve() / "my programs" / "synod"
    binary.parent.mkdir()
    os.link(copied, binary)
    return binary


@pytest.mark.parametrize("command", SIBLINGS)
def test_a_command_whose_sibling_is_missing_says_how_to_get_it(alone, command):
    # The siblings are on PATH, which must not be searched.
    environment = {**os.environ, "PATH": f"{places.beside_synod('synod').parent}:{os.environ['PATH']}"}
    for words in [command], ["help", command]:
        done = run(alone, *words, env=environment)
        assert (done.returncode, done.stdout, done.stderr.count("\n")) == (127, "", 1)
        assert done.stderr.startswith(f"synod {command}: this command needs {alone.parent / SIBLINGS[command]}, ")
        assert "tarball" in done.stderr and "`make " in done.stderr


def test_a_sibling_that_cannot_be_executed_is_named(alone):
    alone.with_name("synod-lab").write_text("")
    done = run(alone, "lab", "list")
    assert (done.returncode, done.stderr) == (126, f"synod lab: cannot execute {alone}-lab: Permission denied\n")


def test_help_completions_and_the_man_page_list_the_commands_without_the_siblings(alone):
    assert run(alone, "help").stdout == run(places.synod(), "help").stdout
    assert set(SIBLINGS) <= set(run(alone, "completions", "candidates", "").stdout.split())
    assert run(alone, "completions", "candidates", "group", "go").stdout == "go-on\n"
    page = run(alone, "man")
    assert page.returncode == 0 and all(f'.SH "SYNOD {command.upper()}"' in page.stdout for command in SIBLINGS)


@pytest.mark.parametrize("command", SIBLINGS)
def test_a_symlink_finds_the_siblings_beside_its_target(tmp_path, command):
    (tmp_path / "synod").symlink_to(places.beside_synod("synod"))
    done = run("synod", command, "--help", env={**os.environ, "PATH": str(tmp_path)})
    direct = run(places.beside_synod(SIBLINGS[command]), *([] if command == "group" else [command]), "--help")
    assert (done.returncode, direct.returncode) == (0, 0)
    assert done.stdout == direct.stdout != ""


@pytest.mark.parametrize(("command", "leading"), [("check", "[check]"), ("group", "")])
def test_arguments_streams_environment_and_exit_code_pass_through(alone, command, leading):
    sibling = alone.with_name(SIBLINGS[command])
    sibling.write_text('#!/bin/sh\nprintf "[%s]" "$@"\ncat\nprintf %s "$GREETING" >&2\nexit 42\n')
    sibling.chmod(0o755)
    done = run(alone, command, "two words", "", "é", input="typed", env={**os.environ, "GREETING": "hello"})
    assert (done.returncode, done.stdout, done.stderr) == (42, f"{leading}[two words][][é]typed", "hello")


@pytest.mark.parametrize(("number", "code"), [(signal.SIGTERM, 0), (signal.SIGKILL, -signal.SIGKILL)])
@pytest.mark.parametrize(("command", "ready"), [("group", "^Serving groups"), ("lab serve", "is open at")])
def test_a_signal_reaches_the_sibling_itself(command, ready, number, code):
    words = command.split()
    with Terminal(None, places.synod(), *words, "--listen", "127.0.0.1:0") as terminal:
        terminal.wait(ready)
        assert os.path.samefile(f"/proc/{terminal.process.pid}/exe", places.beside_synod(SIBLINGS[words[0]]))
        terminal.process.send_signal(number)
        assert terminal.process.wait(20) == code

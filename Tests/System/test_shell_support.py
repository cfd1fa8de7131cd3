"""Shell completion in real shells, and the man page through groff."""

import os
import select
import subprocess

import pytest
from harness import places
from harness.command_help import candidates
from harness.commands import synod
from harness.report import need


@pytest.fixture
def environment(tmp_path):
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/synod").symlink_to(os.path.abspath(places.synod()))
    return {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}", "HOME": str(tmp_path), "TERM": "dumb"}


@pytest.mark.parametrize(("words", "expected"), [
    (["ba"], ["backup"]),
    (["help", "ba"], ["backup"]),
    (["consul", "acl", "token", "cr"], ["create"]),
    (["chubby", "lo"], ["lock"]),
    (["lab", "st"], ["steer"]),
    (["serve", "--name", "a", "--quota-b"], ["--quota-backend-bytes"]),
    (["consul", "kv", "get", "-recu"], ["-recurse"]),
    (["chubby", "put", "--if-g"], ["--if-generation"]),
    (["simulate", "--seeds"], ["--seeds"]),
    (["restore", ""], []),
    (["unknown", "--"], ["--help"]),
    (["chubby", "lock", "/ls/local/a", "--", "ls", "-"], []),
])
def test_candidates(words, expected):
    assert candidates(*words) == expected


def test_typed_words_are_never_run(tmp_path):
    assert candidates("serve", f"; touch {tmp_path}/ran;", "--data-d") == ["--data-dir"]
    assert candidates(f"$(touch {tmp_path}/ran)", "--data-d") == []
    assert not (tmp_path / "ran").exists()


def test_unknown_shell_is_refused():
    done = synod("completions", "csh")
    assert (done.returncode, done.stdout) == (2, "") and "bash, zsh or fish" in done.stderr


def test_bash(environment):
    script = 'source <(synod completions bash); COMP_WORDS=(synod consul kv ex more); COMP_CWORD=3; _synod; echo "${COMPREPLY[@]}"'
    assert subprocess.check_output(["bash", "-c", script], env=environment, text=True, timeout=60) == "export\n"


def test_fish(environment):
    need("fish")
    script = "synod completions fish | source; complete -C 'synod consul kv ex'; complete -C 'synod serve --quota-b'"
    output = subprocess.check_output(["fish", "--no-config", "-c", script], env=environment, text=True, timeout=60)
    assert output.split() == ["export", "--quota-backend-bytes"]


def test_zsh(environment, tmp_path):
    need("zsh")
    (tmp_path / "_synod").write_text(synod("completions", "zsh").stdout)
    (tmp_path / ".zshrc").write_text(f"fpath=({tmp_path} $fpath); autoload -U compinit; compinit -uD; PS1=ready:\n")
    terminal, device = os.openpty()
    shell = subprocess.Popen(["zsh", "-d", "-i"], stdin=device, stdout=device, stderr=device, env=environment,
                             start_new_session=True)

    def read_until(text):
        seen = b""
        while text not in seen:
            assert select.select([terminal], [], [], 60)[0], seen
            seen += os.read(terminal, 4096)

    try:
        read_until(b"ready:")
        os.write(terminal, b"synod serve --quota-b\t")
        read_until(b"ackend-bytes")
    finally:
        shell.kill()
        shell.wait()
        os.close(terminal)
        os.close(device)


def test_man_page_renders_without_warnings_and_has_every_command():
    need("groff")
    done = subprocess.run(["groff", "-man", "-ww", "-Tutf8", "-P-cbou"], input=synod("man").stdout, capture_output=True,
                          text=True, timeout=60)
    assert (done.returncode, done.stderr) == (0, "")
    assert [name for name in candidates("") if f"\nSYNOD {name.upper()}\n" not in done.stdout] == []
    assert "--listen-client-urls" in done.stdout

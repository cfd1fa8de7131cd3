"""Runs `synod` and other programs for a test."""

import contextlib
import subprocess
from collections.abc import Iterator
from typing import Any

from . import places


def run_program(*command: Any, code: int | None = None, **options: Any) -> subprocess.CompletedProcess[Any]:
    """Captures the output as text, and expects the exit code if one is given. `options` are those of `subprocess.run`."""
    stdin = subprocess.DEVNULL if options.get("input") is None else None
    done = subprocess.run(command, **{"stdin": stdin, "capture_output": True, "text": True, "timeout": 60, **options})
    assert code in (None, done.returncode), f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done


def synod(*words: Any, **options: Any) -> subprocess.CompletedProcess[Any]:
    return run_program(places.synod(), *words, **options)


def curl(*words: str) -> str:
    return run_program("curl", "-sS", "--noproxy", "*", *words).stdout


def dig(port: int, name: str, kind: str = "A") -> list[tuple[int, str]]:
    """The TTL and the data of each record in the answer."""
    output = run_program("dig", "@127.0.0.1", "-p", str(port), "+noall", "+answer", name, kind, code=0).stdout
    return [(int(line.split()[1]), line.split()[-1]) for line in output.splitlines()]


@contextlib.contextmanager
def killed_afterward(process: subprocess.Popen[Any]) -> Iterator[subprocess.Popen[Any]]:
    with process:
        try:
            yield process
        finally:
            process.kill()

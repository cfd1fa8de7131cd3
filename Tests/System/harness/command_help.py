"""The subcommands of the built binary and their help."""

import functools
import subprocess

from . import places


def synod(*arguments):
    return subprocess.run([places.synod(), *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)


def candidates(*words):
    """What the shell offers for the last word."""
    done = synod("completions", "candidates", *words)
    assert done.returncode == 0, done
    return done.stdout.split()


@functools.cache
def pages():
    """The result of --help for `synod` and for every subcommand at any depth, by command line."""
    found = {}
    waiting = [()]
    while waiting:
        path = waiting.pop()
        found[" ".join(("synod", *path))] = synod(*path, "--help")
        waiting += [(*path, word) for word in candidates(*path, "")]
    return found

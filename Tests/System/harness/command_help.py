"""The subcommands of the built binary and their help."""

import functools

from .commands import synod


def candidates(*words):
    """What the shell offers for the last word."""
    return synod("completions", "candidates", *words, code=0).stdout.split()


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

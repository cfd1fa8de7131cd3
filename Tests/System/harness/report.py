"""How harness code reports a failure or a missing program. Benchmarks use it too, so it does not need pytest."""

import shutil
import unittest


class Skip(unittest.SkipTest):
    """Raised where something that a test needs is not on this machine. pytest reports the test as skipped."""


def expect(condition, message):
    if not condition:
        raise AssertionError(message)


def need(program: str) -> str:
    """The path of a program on PATH, or Skip."""
    if path := shutil.which(program):
        return path
    raise Skip(f"{program} is not on this machine")

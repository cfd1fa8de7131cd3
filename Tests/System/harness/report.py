"""Counts what passed and failed, in the one form that the whole run adds up."""

import os
import sys
import time
import traceback
import unittest
from concurrent.futures import ThreadPoolExecutor
from threading import Lock


class Skip(unittest.SkipTest):
    """Raised where something that a test needs is not on this machine. pytest reports the test as skipped."""


class Report:
    def __init__(self, suite):
        self.suite, self.passed, self.failed, self.skipped = suite, 0, 0, 0
        self.lock = Lock()

    def check(self, name, body, *arguments):
        """Runs one test. It fails by any exception and skips by Skip; what it returns is printed."""
        start = time.monotonic()
        try:
            note = body(*arguments)
        except Skip as reason:
            self.skip(name, reason)
        except Exception:
            with self.lock:
                self.failed += 1
                print(f"✘ {self.suite}: {name}", flush=True)
                traceback.print_exc(file=sys.stdout)
        else:
            took = time.monotonic() - start
            with self.lock:
                self.passed += 1
                print(f"✔ {self.suite}: {name} ({took:.1f} s){': ' + str(note) if note else ''}", flush=True)

    def check_together(self, tests):
        """As `check` for each (name, body, argument…), with one on each processor: for tests that only compute."""
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            for done in [pool.submit(self.check, *test) for test in tests]:
                done.result()

    def skip(self, name, reason):
        with self.lock:
            self.skipped += 1
            print(f"- {self.suite}: {name}: skipped: {reason}", flush=True)

    def close(self):
        """Prints the counts and returns the exit code."""
        skipped = f", {self.skipped} skipped" if self.skipped else ""
        print(f"{self.passed} passed, {self.failed} failed{skipped}", flush=True)
        return 1 if self.failed else 0


def expect(condition, message):
    if not condition:
        raise AssertionError(message)

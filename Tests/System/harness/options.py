"""The environment variables that several system tests read."""

import os
import random

# Tests that have a short form run in full.
IS_LONG = bool(os.environ.get("SYNOD_LONG_TESTS"))
# The kind of server, for the tests of guarantees that etcd or ZooKeeper makes too.
SERVER = os.environ.get("SYNOD_TEST_SERVER", "synod")
_SEED = int(os.environ.get("SYNOD_TEST_SEED") or random.SystemRandom().getrandbits(32))


def seed() -> int:
    """The seed of this run. It is printed, so that the output of a failed test shows it."""
    print(f"SYNOD_TEST_SEED={_SEED}")
    return _SEED

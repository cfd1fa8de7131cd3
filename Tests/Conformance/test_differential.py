"""Runs etcd_differential.py and etcd_access.py between PyPI's etcd 3.5.1 and a server, in an environment of the tree's own.

SYNOD_TEST_ETCD names the binary of an etcd 3.7 to compare with instead.
"""

import os
import re

import pytest
from harness import peers
from harness.client_suites import venv
from harness.commands import run_program
from harness.options import SERVER
from harness.servers import Cluster

HERE = os.path.dirname(os.path.abspath(__file__))
VENV = venv("differential")


def compare(script, what, least):
    if not peers.ensure() or not peers.ensure(["grpcio", "grpcio-tools"], VENV):
        pytest.skip("PyPI cannot be reached")
    # The CORS headers are compared too, and only etcd allows all origins by default.
    with Cluster("etcd-3.5") as reference, Cluster(SERVER, flags=["--cors=*"]) as subject:
        done = run_program(os.path.join(VENV, "bin", "python3"), os.path.join(HERE, script), reference.members[0].endpoint,
                           subject.members[0].endpoint, timeout=600)
    print(done.stdout, end="")
    assert done.returncode == 0, f"exit code {done.returncode}: {done.stderr[-2000:]}"
    count = int(re.search(rf"(\d+) {what}", done.stdout).group(1))
    assert count >= least, f"only {count} {what}"


def test_responses_differ_from_those_of_etcd_only_in_ids_times_and_addresses():
    compare("etcd_differential.py", "requests", 800)


def test_users_have_the_access_that_etcd_grants_except_what_later_versions_deny():
    compare("etcd_access.py", "cells", 1600)

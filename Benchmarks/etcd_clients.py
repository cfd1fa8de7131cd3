"""What etcd's clients ask of clusters of one size: one key, one client beside another, many keys."""

import os
import shutil
import tempfile

import catching_up
import crowds
import kubernetes_workload
import large_store
import long_runs
import one_key
import random_keys
import reads
import thread_costs
from figures import HEAD, memory, print_memory, processes
from harness import peers
from harness.servers import KINDS as SERVERS
from harness.servers import program
from load import GENERATOR

# These take a quarter of an hour or more and tens of gigabytes of disk space, so they run only when they are named.
ON_REQUEST = [*kubernetes_workload.OPERATIONS, *large_store.OPERATIONS]
# These print a report of their own, which the puts beside large ranges would only delay.
REPORTS = [*ON_REQUEST, *thread_costs.OPERATIONS]
GENERATED = [*random_keys.OPERATIONS, *long_runs.OPERATIONS, *crowds.OPERATIONS, *catching_up.OPERATIONS, *REPORTS]
OPERATIONS = [*one_key.H2LOAD, *GENERATED]


def find(kind):
    """Raises Skip where the server is not on this machine and cannot be had."""
    if kind == "etcd-3.5" and not os.environ.get("SYNOD_TEST_ETCD"):
        peers.ensure()
    program(kind)


def is_asked(operations, options):
    return not set(operations).isdisjoint(options.operations)


def unmet(options):
    """What is not on this machine and is needed, or None."""
    if options.random and is_asked(GENERATED, options) and not os.access(GENERATOR, os.X_OK):
        return "the load generator is not built: `make load`, or leave it out with --no-random"
    needs_h2load = [*one_key.H2LOAD, *([*random_keys.LARGE, *large_store.OPERATIONS] if options.random else [])]
    if (options.reads or is_asked(needs_h2load, options)) and not shutil.which("h2load"):
        return "h2load is not on this machine; Debian's nghttp2-client has it"
    return None


def measure(kinds, size, options):
    """Everything of one cluster size, as --json writes it."""
    cells, figures = {}, {"puts beside": {}}
    if is_asked(one_key.H2LOAD, options):
        print(f"{processes(size)}\n{HEAD}", flush=True)
        with tempfile.TemporaryDirectory(prefix="synod-bench-") as folder:
            measured, figures["peak MiB"] = one_key.measure(kinds, size, options, folder)
        cells.update(measured)
        print_memory(figures["peak MiB"])
    if options.reads:
        with one_key.running(kinds, size) as clusters:
            figures["puts beside"] = reads.measure(clusters, options)
        print()
    if options.random and is_asked(random_keys.OPERATIONS, options):
        with one_key.running(kinds, size) as clusters:
            print(f"{processes(size)}, {random_keys.number_of_keys(options.scale):,} keys\n{HEAD}", flush=True)
            cells.update(random_keys.measure(clusters, options))
            figures["peak MiB of many keys"] = memory(clusters)
        print_memory(figures["peak MiB of many keys"])
    # Beside the newest etcd alone: each takes minutes.
    older = [kind for kind in kinds if kind != "synod"][:-1]
    newest = [kind for kind in kinds if kind not in older]
    if options.random and is_asked(long_runs.OPERATIONS, options):
        figures["long runs"] = long_runs.measure(newest, size, options)
    if options.random and is_asked(crowds.OPERATIONS, options) and size == 1:
        figures["crowds"] = crowds.measure(newest, size, options)
    if options.random and is_asked(catching_up.OPERATIONS, options) and size == 3:
        figures["catching up"] = catching_up.measure(newest, options)
    for name, part in (("threads", thread_costs), ("kubernetes", kubernetes_workload), ("large store", large_store)):
        if options.random and is_asked(part.OPERATIONS, options):
            figures[name] = part.measure(newest, size, options)
    return {"cells": {" ".join(key): row for key, row in cells.items()}, **figures}

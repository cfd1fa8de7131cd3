"""What ZooKeeper's clients ask of clusters of one size: many znodes, one client beside another, a new leader."""

import os

import ensemble
import failover
import listings
import znodes
from ensemble import find  # noqa: F401
from figures import memory, print_memory, processes
from load import GENERATOR

SERVERS = list(ensemble.KINDS)
OPERATIONS = [*znodes.LOADS, "listings", "memory", "failover"]


def unmet(_):
    """What is not on this machine and is needed, or None."""
    return None if os.access(GENERATOR, os.X_OK) else "the load generator is not built: `make load`"


def measure(kinds, size, options):
    """Everything of one cluster size, as --json writes it."""
    figures = {}
    if not {*znodes.LOADS, "listings"}.isdisjoint(options.operations):
        with ensemble.running(kinds, size) as clusters:
            nodes = znodes.number_of_nodes(options.scale)
            trees = {kind: znodes.Tree(cluster, nodes) for kind, cluster in clusters.items()}
            print(f"{processes(size)}, {nodes:,} znodes", flush=True)
            cells = znodes.measure(trees, size, options)
            figures["cells"] = {" ".join(key): row for key, row in cells.items()}
            figures["peak MiB"] = memory(clusters)
            print_memory(figures["peak MiB"])
            if "listings" in options.operations:
                figures["sets beside"] = listings.measure(clusters, options)
                print()
    if size == 1 and "memory" in options.operations:
        figures["peak MiB of many znodes"] = znodes.measure_memory(kinds, options.scale)
    if size == 3 and "failover" in options.operations:
        figures["seconds without a leader"] = failover.measure(kinds, 1 if options.smoke else failover.KILLS)
    return figures

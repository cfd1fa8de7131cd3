#!/usr/bin/env python3
"""The same load on Synod, on every etcd and on Apache's ZooKeeper and on HashiCorp's Consul, alternating, with what it cost the servers.

    bench.py [--clients etcd,zookeeper,consul,chubby] [--servers synod,etcd-3.4,etcd-3.5,apache,consul] [--sizes 1,3]
             [--operations put,range,…] [--in-flight 1,32,256,1000] [--scale 1.0] [--rounds 2] [--no-spread] [--no-reads]
             [--no-random] [--tls] [--earlier PROGRAM [--turns 2]] [--json FILE] [--smoke]
             [--etcd BINARY] [--zookeeper FOLDER] [--consul BINARY]

--etcd, --zookeeper and --consul measure that server instead of the installed ones. Tables and the JSON file label every other
server with the version that it reports. --servers also accepts the names etcd and zookeeper.

With --earlier, another build of Synod takes the place of etcd and of Apache's ZooKeeper. Everything is then measured
--turns times, and a last table has each ratio with its interval (`comparison.py`).

--smoke only shows that a benchmark works. It implies --scale 0.001 and --rounds 1, and also shrinks the sizes and durations
that --scale leaves alone. Its figures mean nothing.

etcd's clients:

put, range, serializable: h2load with prebuilt gRPC frames: puts of 256 bytes to one key, ranges of that key. With
three processes the load goes to the leader; the rows marked * spread 255 in flight evenly over all three, as
`etcdctl --endpoints` with three names does.

With --tls these three go over TLS, and so does what members say to each other; nothing else is measured then.

random-put, mix: our own generator (`Load`), on servers of their own that hold 100,000 keys times --scale, from 1,000
to 1,000,000: puts of 256 bytes to keys drawn evenly, at 1 and 256 in flight, and one put to nine linearizable ranges
at 256 in flight, to the leader; then on the same servers, one in flight, the count of all keys, and a page of 500
from their middle.

Between the two come the puts of one client beside another's endless ranges (`reads.py`).

tail, crowd, catch-up: beside the newest etcd alone. The slowest puts with up to ten million keys (`long_runs.py`), 10,000
watchers and connections at one process (`crowds.py`), and a member of three that catches up (`catching_up.py`).

threads: the CPU time per put of each of Synod's threads, and a predicted ceiling for 8 and 32 cores (`thread_costs.py`).

kubernetes, large-store: only when --operations names them, beside the newest etcd. What kube-apiserver sends in a cluster of
100,000 nodes, at a fixed rate (`kubernetes_workload.py`), and the cost of each operation as a store grows to 20 GB
(`large_store.py`).

ZooKeeper's clients, by our own generator:

create, set, get, exists, children: on servers that hold 100,000 znodes of 100 bytes times --scale; what is created is
deleted again, which is a row too, and children lists the 100 of one znode. With three processes the load goes to the
leader, in the rows marked * to all three.

listings: the sets of one client while another lists all 100,000, on the same servers. memory: of one process that was
given 500,000 znodes times --scale. failover: the time without a write after kill -9 of the leader of three.

Consul's clients, by the same generator over HTTP/1.1:

consul-put, consul-get: values of 100 bytes to and from 100,000 keys times --scale, at the leader. consul-get compares
Synod's default reads with Consul's ?consistent, and Synod's lease reads with Consul's default (`consul_bench.py`).

growth: with one process and without the generator, the CPU time of single requests and of blocking queries, at 5,000 and
50,000 service instances times --scale (`consul_growth.py`).

Chubby's clients, and the library for Swift, on Synod alone:

cell: the operations of the two papers' tables. cachers: a write to a file that 1,000 clients cache. sessions: what 90,000
times --scale cost the master. swift-client: the CPU of SynodClient for puts and events, beside etcd's client for Go.

Every server gets the same number of requests from one thread. Columns: answers per second; p50, p99 and p99.9 in
milliseconds over every single answer; server CPU in microseconds per answer, user and system time of all the
cluster's processes together; at the end the highest memory (VmHWM) of any of its processes.

Each answer is checked. Of h2load's: HTTP status 200; the answers' bytes add up to what that many single answers
have, which a gRPC error, having none, would miss. The generator judges each by its status, its key or path and the
length of its value. And the revision grows by the number of puts, the versions of znodes by that of sets.

Each round of h2load has fresh servers. Latency runs from handing a request to the kernel to the end of its answer; a row
at 1 in flight, tail's apart, has 3,000 requests, so its p99.9 is the third slowest. The first line of the output
says how busy the machine was.

Both ZooKeeper servers start from one zoo.cfg with a tick of 2 s, Apache's with a heap of 1 GB, which it fills before it
collects. Each process first answers 20,000 requests of each kind, so that the JVM compiles them. 1, 32, 256 and 1,000 in
flight use 1, 8, 16 and 100 sessions. failover is the median of five. On a disk a few slow syncs decide the p99 of
listings: use TMPDIR=/dev/shm. Consul's clients have one request in flight on each connection. Each worker of the cell has
a session and a file of its own, and its writes are those of table 1 in "Paxos Made Live".
"""

import argparse
import json
import os
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "Tests", "System"))

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import binaries  # noqa: E402
import cell_bench  # noqa: E402
import comparison  # noqa: E402
import consul_bench  # noqa: E402
import etcd_clients  # noqa: E402
import kubernetes_workload  # noqa: E402
import large_store  # noqa: E402
import one_key  # noqa: E402
import stolen_time  # noqa: E402
import zookeeper_clients  # noqa: E402
from harness import places  # noqa: E402
from harness.report import Skip  # noqa: E402

CLIENTS = {"etcd": etcd_clients, "zookeeper": zookeeper_clients, "consul": consul_bench, "chubby": cell_bench}
SERVERS = list(dict.fromkeys(kind for part in CLIENTS.values() for kind in part.SERVERS))
ALIASES = {"etcd": binaries.GIVEN_ETCD, "zookeeper": "apache"}
OPERATIONS = [operation for part in CLIENTS.values() for operation in part.OPERATIONS]


def names(text):
    return text.split(",")


def number(text, kind=int, least=1, most=1_000_000):
    try:
        if least <= kind(text) <= most:
            return kind(text)
    except ValueError:
        pass
    raise argparse.ArgumentTypeError(f"wants a number from {least} to {most:,}, not {text!r}")


def numbers(text):
    return [number(piece) for piece in names(text)]


def factor(text):
    return number(text, float, 0.001, 1_000)


def parsed():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clients", type=names, default=list(CLIENTS))
    parser.add_argument("--servers", type=names, default=SERVERS)
    parser.add_argument("--sizes", type=numbers, default=[1, 3])
    parser.add_argument("--operations", type=names)
    parser.add_argument("--in-flight", type=numbers, default=list(one_key.SHAPES))
    parser.add_argument("--scale", type=factor, default=1.0, help="times the number of requests, keys and znodes")
    parser.add_argument("--rounds", type=number, default=2, help="alternations between the servers")
    parser.add_argument("--no-spread", dest="spread", action="store_false", help="leave out the rows marked *")
    parser.add_argument("--no-reads", dest="reads", action="store_false", help="leave out puts beside large ranges")
    parser.add_argument("--no-random", dest="random", action="store_false", help="leave out all of etcd's loads on many keys")
    parser.add_argument("--tls", action="store_true", help="encrypt clients' connections and those between members")
    parser.add_argument("--earlier", metavar="PROGRAM", help="compare with this build of Synod instead")
    parser.add_argument("--turns", type=number, help="with --earlier: how often everything is measured, 2 unless told")
    parser.add_argument("--json", help="also write the figures to this file")
    parser.add_argument("--smoke", action="store_true", help="run at the smallest size, to check that the benchmarks work")
    binaries.add_arguments(parser)
    kubernetes_workload.add_arguments(parser, number)
    large_store.add_arguments(parser, number)
    options = parser.parse_args()
    options.servers = [ALIASES.get(name, name) for name in options.servers]
    if options.operations is None:
        options.operations = [name for name in OPERATIONS if options.smoke or name not in etcd_clients.ON_REQUEST]
    if set(options.operations) <= set(etcd_clients.REPORTS):
        options.reads = False
    if options.smoke:
        options.scale, options.rounds = 0.001, 1
    allowed = {"clients": CLIENTS, "servers": SERVERS, "operations": OPERATIONS, "in_flight": one_key.SHAPES}
    for name, values in allowed.items():
        for value in getattr(options, name):
            if value not in values:
                parser.error(f"--{name.replace('_', '-')}: {value} is none of {', '.join(map(str, values))}")
    try:
        binaries.select(options)
    except Skip as reason:
        parser.error(str(reason))
    # A smoke run checks the benchmarks themselves and measures nothing.
    if not options.smoke:
        places.require_optimized(places.synod())
    if options.turns and not options.earlier:
        parser.error("--turns: compares two builds, and needs --earlier")
    if options.earlier:
        if not (os.path.isfile(options.earlier) and os.access(options.earlier, os.X_OK)):
            parser.error(f"--earlier: {options.earlier} is no program")
        if not options.smoke:
            places.require_optimized(options.earlier)
        os.environ["SYNOD_EARLIER_BINARY"] = os.path.abspath(options.earlier)
        options.clients = [name for name in options.clients if name in ("etcd", "zookeeper")]
    if options.tls:
        options.operations = [operation for operation in options.operations if operation in one_key.H2LOAD]
        options.reads = options.random = False
    asked = set(options.operations)
    options.clients = [name for name in options.clients if asked & set(CLIENTS[name].OPERATIONS)]
    for name in options.clients:
        if missing := CLIENTS[name].unmet(options):
            parser.error(missing)
    if options.json:
        try:
            open(options.json, "a").close()
        except OSError as error:
            parser.error(f"--json: {error}")
    return options


def present(part, wanted):
    """The wanted servers that are on this machine."""
    kinds = []
    for kind in (kind for kind in part.SERVERS if kind in wanted):
        try:
            part.find(kind)
            binaries.identify(kind)
            kinds.append(kind)
        except Skip as reason:
            print(f"notice: {reason}")
    return kinds


def measure(options: argparse.Namespace, builds: list[str] | None = None) -> dict[str, dict[int, dict]]:
    """{clients: {size: figures}}, of these builds of Synod or else of the servers that are here."""
    figures = {}
    for name in options.clients:
        part = CLIENTS[name]
        kinds = builds or present(part, options.servers)
        print(f"{name}'s clients; servers: {', '.join(map(binaries.label, kinds))}; {os.cpu_count()} cores; "
              f"load average {os.getloadavg()[0]:.1f}")
        figures[name] = {size: part.measure(kinds, size, options) for size in options.sizes}
    return figures


def save(figures: object, options: argparse.Namespace) -> None:
    if options.json:
        with open(options.json, "w") as file:
            json.dump(figures, file, indent=1)


def compare_builds(options: argparse.Namespace) -> None:
    turns, builds = [], list(comparison.BUILDS)
    for _ in range(options.turns or 2):
        turns.append(measure(options, builds))
        # After every turn, so that a run that is ended early has not been in vain.
        save(turns, options)
        builds.reverse()
    comparison.print_table(turns)


def main():
    options, start, ticks = parsed(), time.monotonic(), stolen_time.ticks()
    if options.earlier:
        compare_builds(options)
    else:
        save({name: binaries.labeled(figures) for name, figures in measure(options).items()}, options)
    print(f"the machine's host took {stolen_time.percent_since(ticks):.1f} % of the time in which a core had work")
    print(f"{time.monotonic() - start:.0f} s; every answer was a success")


if __name__ == "__main__":
    main()

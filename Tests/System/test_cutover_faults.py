"""Cutovers from real etcd, ZooKeeper and Consul servers, with kills, freezes, firewalls and partitions.

Three servers move to three members while clients write to both sides. The faults hit the source, the target, the fence commands
and the network, mostly while the source is being fenced. After a failed cutover the test does what the message says, and the
source must serve again. After a successful one it starts the old servers again, and they must accept no write.

It needs root and nft, and runs in a network namespace of its own. SYNOD_TEST_MIGRATIONS sets the number of cutovers from each
source, and SYNOD_TEST_FIRST_SEED the seed of the first."""

import collections
import contextlib
import os
import random
import shutil
import signal
import subprocess
import time

import pytest
from harness.namespaces import isolated
from harness.servers import until
from harness.site import ADMIN_PORT, CLIENT_PORTS, FAILURES, PATIENCE, Client, Load, Site, call

FIRST = int(os.environ.get("SYNOD_TEST_FIRST_SEED", "1"))
SEEDS = range(FIRST, FIRST + int(os.environ.get("SYNOD_TEST_MIGRATIONS", "1")))
FAULTY_ATTEMPTS = 2
tally = collections.Counter()


def cut(table, one, other, verdict):
    """Stops the packets between two sets of machines, and returns the function that ends it."""
    rules = "".join(
        f"meta skgid {{ {','.join(str(each.group) for each in senders)} }} "
        f"ip daddr {{ {','.join(each.host for each in receivers)} }} {verdict}; "
        for senders, receivers in ((one, other), (other, one)))
    subprocess.run(["nft", "-f", "-"], check=True, text=True,
                   input=f"table ip {table} {{ chain out {{ type filter hook output priority 0; {rules}}}; }}")
    return lambda: subprocess.run(["nft", "delete", "table", "ip", table], check=True)


def strike(chance, table, sides):
    """Injects one fault, and returns its name and the function that ends it."""
    kind = chance.choice(["kill", "kill all", "freeze", "partition", "firewall"])
    if kind in ("partition", "firewall"):
        verdict = "drop" if kind == "partition" else "meta l4proto tcp reject with tcp reset"
        side = chance.choice(["source", "target", "between"])
        everything = sides["source"] + sides["target"]
        alone = chance.sample(sides["source"], chance.choice([1, len(sides["source"])])) if side == "between" else [chance.choice(sides[side])]
        others = sides["target"] if side == "between" else [each for each in chance.choice([sides[side], everything]) if each not in alone]
        return f"{kind} {side}", cut(table, alone, others, verdict)
    side = chance.choice([name for name in sides if sides[name]])
    victims = sides[side] if kind == "kill all" else chance.sample(sides[side], chance.choice([1, 1, 2]))
    for victim in victims:
        victim.signal(signal.SIGSTOP) if kind == "freeze" else victim.kill()
    return f"{kind} {side}", lambda: [victim.signal(signal.SIGCONT) if kind == "freeze" else victim.start() for victim in victims]


def wait_for_phase(site, phase, cutover):
    while cutover.poll() is None:
        with contextlib.suppress(*FAILURES, TypeError):
            if call(site.target[0].host, ADMIN_PORT, "GET", "/admin/v1/migration")[1]["migration"]["phase"] in (phase, "finished"):
                return
        time.sleep(0.02)


def attempt(chance, site, sides, flags, is_faulty):
    cutover = subprocess.Popen(
        [*site.command("cutover", "--yes", f"--timeout={chance.choice([3, 10]) if is_faulty else 30}", *flags)[:-1],
         f"--endpoint={chance.choice(site.target).host}:{ADMIN_PORT}"],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if is_faulty:
        wait_for_phase(site, chance.choice(["verifying", "fencing", "fencing", "fencing"]), cutover)
        time.sleep(chance.choice([0, 0, chance.uniform(0, 0.3)]))
        struck = [strike(chance, f"fault{n}", sides) for n in range(chance.choice([1, 2, 2]))]
        tally.update(name for name, _ in struck)
        time.sleep(chance.uniform(0.2, 5))
        for _, end in struck:
            end()
    return cutover.communicate(timeout=PATIENCE)[0]


def recover(site, sides, old, text):
    """Starts whatever has stopped, as a supervisor would, and waits until the cutover has ended."""
    def has_ended():
        for process in sides["target"] + sides["fence"]:
            process.start()
        found = site.status()
        return found.get("phase") == "finished" or found.get("phase") == "following" and all(
            server["fence"] != "fenced" for server in found["servers"])

    until(PATIENCE, has_ended, f"the cutover does not end: {text}")
    if site.status().get("phase") == "finished":
        return
    tally["failed attempts"] += 1
    count = len(old.acknowledged)

    def serves():
        for process in sides["fence"] + sides["source"]:
            process.start()
        return len(old.acknowledged) > count + 3 or site.status().get("phase") == "finished"

    until(PATIENCE, serves, f"neither side serves after: {text}")


@pytest.mark.skipif(os.getuid() != 0 or not shutil.which("nft"), reason="this needs root and nft")
@pytest.mark.parametrize("kind", CLIENT_PORTS)
@pytest.mark.parametrize("seed", SEEDS)
@isolated("unshare", "--net")
def test_a_cutover_under_faults_loses_no_write(kind, seed):
    chance = random.Random(f"{kind} {seed}")
    with Site(flags=("--heartbeat-interval=50", "--election-timeout=500"), has_groups=True) as site:
        servers = site.start_source(kind)
        site.follow(kind, servers)
        # Clients of this test do not read the ensemble's configuration.
        flags, living = ["--accept=client-addresses"], list(servers)
        if chance.random() < 0.2:
            dead = living.pop(chance.randrange(3))
            dead.kill()
            flags += [] if kind == "etcd" else [f"--dead={dead.name}"]
            tally["machine off"] += 1
        # Without the command, etcd keeps running behind its alarm.
        agents = site.fence(living) if kind != "etcd" or chance.random() < 0.3 else []
        sides = {"source": living, "target": site.target, "fence": agents}
        with Load(kind, servers) as old, Load(kind, site.target) as new:
            old.goes_on()
            deadline, faulty, text = time.monotonic() + 3 * PATIENCE, 0, ""
            while site.status().get("phase") != "finished":
                assert time.monotonic() < deadline, text
                text = attempt(chance, site, sides, flags, is_faulty=faulty < FAULTY_ATTEMPTS)
                faulty += "verifying" in text or "fencing" in text or "accepts writes" in text
                if "--dead: the source has no server" in text:
                    # Consul's Autopilot has removed it.
                    flags = flags[:1]
                recover(site, sides, old, text)
            new.goes_on()
            for agent in agents:
                agent.kill()
            for server in living:
                server.start()
            time.sleep(3)
        last_old, first_new = max(sent for _, sent, _ in old.acknowledged), min(answered for _, _, answered in new.acknowledged)
        assert last_old < first_new, "both sides have accepted writes"
        reader = Client(kind, site.target[0].host)
        until(PATIENCE, lambda: reader.put(f"last-{time.monotonic()}"), "the target does not serve")
        lost = {name for name, _, _ in old.acknowledged + new.acknowledged} - reader.names()
        assert not lost, f"{len(lost)} acknowledged writes are lost, such as {min(lost)}"
        tally["writes"] = len(old.acknowledged)
        print(", ".join(f"{name}: {count}" for name, count in sorted(tally.items())))

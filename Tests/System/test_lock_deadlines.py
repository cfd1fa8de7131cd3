"""When a server freezes, a lock lasts for as long as its holder was promised, and the holder stops by then."""

import signal
import time

import pytest
from harness import places
from harness.cells import Cell
from harness.consul import Agents
from harness.servers import free_port
from harness.terminal import Terminal
from test_lost_quorum import hold_consul_lock, wait_for_consul_lock


def test_a_confirmed_consul_renewal_counts_for_twice_the_ttl():
    with Agents(3) as cluster:
        leader, follower, _ = cluster.roles(60)
        holder, _ = hold_consul_lock(cluster.of(follower), "renewed", TTL="10s", Checks=[])
        rival = wait_for_consul_lock(cluster.of(leader), "renewed")
        # Without the renewal, the session would end this much too early.
        time.sleep(2.8)
        renewed = time.monotonic()
        cluster.of(follower).put(f"session/renew/{holder}")
        follower.signal(signal.SIGSTOP)
        assert rival() - renewed >= 20


@pytest.mark.parametrize(("frozen", "flags"), [("proxy", []), ("master", ["--try"])])
def test_a_chubby_holder_stops_when_its_lease_runs_out(frozen, flags):
    """Its grace period is much longer, and ends too late for a master or a proxy that still reaches a rival."""
    address = f"127.0.0.1:{free_port()}"
    with (Cell(1, "--chubby-lease=4s") as cell,
          Terminal(None, places.synod(), "proxy", f"--endpoints={cell.cell_endpoints}", f"--listen={address}") as proxy):
        proxy.wait("^Serving")
        with Terminal(None, *cell.command("lock", *flags, "/ls/local/job", at=address)) as holder:
            holder.wait("/job$")
            {"proxy": proxy, "master": cell.members[0]}[frozen].process.send_signal(signal.SIGSTOP)
            holder.wait("may be lost", seconds=20)
            assert holder.process.wait(20) == 1

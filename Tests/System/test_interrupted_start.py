"""A server that must stop during its start does not say that it serves. A fatal error reaches it as a signal, too."""

import signal
import subprocess

from harness.servers import Cluster


def make_sigterm_pending():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    signal.raise_signal(signal.SIGTERM)


def test_a_server_that_has_a_leader_at_once_notices_an_earlier_signal():
    with Cluster("synod") as cluster:
        (server,) = cluster.members
        server.gateway.put("key", "value")
        assert server.stop() == 0
        # The server is usually the leader before it first checks, but not always.
        for _ in range(5):
            done = subprocess.run(
                server.process.args, preexec_fn=make_sigterm_pending, capture_output=True, text=True, timeout=60, check=False
            )
            assert done.returncode == 0 and "stopping on signal" in done.stderr, done.stderr
            assert "serving" not in done.stderr and not done.stdout

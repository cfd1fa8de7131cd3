"""A server that is started with the file of a ZooKeeper, by the name of its script, and what it says before it serves."""

import os
import signal
import socket
import subprocess
import tempfile
import time

from harness import places
from harness import zookeeper as servers
from harness.servers import free_port, until
from zookeeper.client import OPEN, complete
from zookeeper.connection import Connection

CLEAN = {name: value for name, value in os.environ.items() if not name.startswith(("SYNOD_", "ZOO"))}
NODE_EXISTS = -110
SILENT = "This ZooKeeper instance is not currently serving requests"


def ask(address, operation, *values):
    """The error code of one request, on a session of its own."""
    client = Connection(address)
    client.handshake()
    name, *values = complete(operation, *values)
    error = client.ask(name, *values).error
    client.close()
    return error


def run(*command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=20, env=CLEAN)


def test_the_binary_works_under_the_name_of_the_script():
    """`zkServer.sh start-foreground` and `status`, with a configuration found in its folder."""
    port = free_port()
    with tempfile.TemporaryDirectory() as folder:
        script = os.path.join(folder, "zkServer.sh")
        os.symlink(places.synod(), script)
        with open(os.path.join(folder, "zoo.cfg"), "w") as file:
            file.write(f"dataDir={folder}/data\nclientPort={port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n")
        assert run(script, "version").stdout.startswith("Apache ZooKeeper, version 3.9.5 "), "version"
        # It is there already when the server comes back.
        for outcome in (0, NODE_EXISTS):
            server = subprocess.Popen(
                [script, "--config", folder, "start-foreground"], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE, text=True, env=CLEAN)
            try:
                until(20, lambda: run(script, "--config", folder, "status").returncode == 0, "status says that it serves")
                status = run(script, "--config", folder, "status")
                assert status.stdout.splitlines()[-1] == "Mode: standalone", status.stdout
                error = ask(f"127.0.0.1:{port}", "create", "/kept", b"x", OPEN, 0)
                assert error == outcome, f"error {error} and not {outcome}"
            finally:
                server.send_signal(signal.SIGTERM)
                errors = server.communicate(timeout=20)[1]
            assert server.returncode == 0, errors
        status = run(script, "--config", folder, "status")
        assert status.returncode == 1 and "probably not running" in status.stdout, str(status)
        assert run(script, "start").returncode == 1, "there is no start into the background"


def test_a_member_without_a_quorum_says_that_it_does_not_serve():
    """A member of three says from the first moment that it does not serve, and serves once the others are there."""
    cluster = servers.start("synod-cfg", 3)
    one = cluster.members[0]
    with cluster:
        until(20, lambda: "Mode: " in servers.four_letters(one.address, "srvr"), "all are there")
        lines = [f"server.{member.index + 1}=127.0.0.1:{member.peer_port}:" for member in cluster.members]
        # A member is known by its name once it has published it.
        until(20, lambda: all(line in servers.four_letters(one.address, "conf") for line in lines), "members keep their numbers")
        cluster.kill()
        one.start()
        started = time.monotonic()
        until(5, lambda: servers.four_letters(one.address, "ruok") == "imok", "it is asked before it serves")
        assert time.monotonic() - started < 3, "it answers long before it would give up to wait for a leader"
        assert servers.four_letters(one.address, "srvr") == SILENT + "\n", "without a leader"
        assert servers.four_letters(one.address, "isro") == "null", "without a leader"
        for member in cluster.members[1:]:
            member.start()
        cluster.wait_ready()
        modes = sorted(
            servers.four_letters(member.address, "srvr").split("Mode: ")[1].split()[0] for member in cluster.members)
        assert modes == ["follower", "follower", "leader"]


def test_the_server_starts_when_the_default_admin_port_is_in_use():
    """Where the standard port of the admin server is somebody else's, the server does without."""
    with socket.socket() as holder:
        try:
            holder.bind(("127.0.0.1", 8080))
            holder.listen()
        except OSError:
            pass  # It is somebody else's already.
        # A port that is not named is the standard one.
        cluster = servers.start("synod-cfg", settings={"admin.serverPort": None})
        with cluster:
            cluster.wait_ready()
            log = cluster.members[0].log_tail()
            assert "127.0.0.1:8080" in log and "Set --zookeeper-admin-address to another address" in log, log


def test_the_data_directory_of_apache_zookeeper_is_refused():
    """Who starts a member of an ensemble on the directory of a real ZooKeeper is told so, and nothing is written there."""
    with servers.start("apache") as cluster:
        member = cluster.members[0]
        ask(member.address, "create", "/theirs", b"x", OPEN, 0)
        member.stop()
        before = sorted(os.listdir(member.directory))
        path = os.path.join(cluster.directory, f"{member.name}.cfg")
        with open(path, "a") as file:
            file.writelines(f"server.{number}=127.0.0.1:{free_port()}:{free_port()}\n" for number in (1, 2, 3))
        done = run(places.synod(), "zookeeper", path)
        assert done.returncode == 1 and "contains the data of an Apache ZooKeeper" in done.stderr, str(done)
        assert sorted(os.listdir(member.directory)) == before, "nothing is written there"

"""--apis chooses the open ports, the startup log lists them, SIGHUP does not stop a server, and the timers of an API
run under a leader that does not serve it."""

import tempfile
import contextlib
import os
import re
import signal

from harness import places
from harness.backups import CLEAN
from harness.commands import synod
from harness.consul import Client
from harness.secured import Mix, Secured
from harness.servers import Cluster, free_port, until
from harness.session import ANYONE, Session
from harness.terminal import Terminal


def listening_ports(pid):
    sockets = set()
    for name in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            sockets.add(os.readlink(f"/proc/{pid}/fd/{name}"))
    with open(f"/proc/{pid}/net/tcp") as table:
        rows = [line.split() for line in table.readlines()[1:]]
    return {int(row[1].split(":")[1], 16) for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets}


def test_only_the_ports_of_the_chosen_apis_are_open():
    peer, zookeeper = free_port(), free_port()
    with tempfile.TemporaryDirectory(prefix="synod-served-apis-") as path, Terminal(
            path, places.synod(), "serve", "--apis=zookeeper", f"--listen-zookeeper=127.0.0.1:{zookeeper}",
            f"--listen-peer-urls=http://127.0.0.1:{peer}", "--listen-console=") as server:
        server.wait("ready to serve")
        ports = listening_ports(server.process.pid)
        assert ports == {peer, zookeeper}, f"it listens on {ports}"
        with Session(f"127.0.0.1:{zookeeper}") as session:
            session.create("/a")


def test_a_contradictory_choice_of_apis_stops_the_start():
    for flags, message in [
        (["--apis=etcd,redis"], 'unknown API "redis": expected one or more of etcd, zookeeper, consul, chubby'),
        (["--apis="], "--apis is empty"),
        (["--apis=etcd", "--listen-consul-dns=127.0.0.1:1"], "--listen-consul-dns opens a port for consul, which --apis leaves out"),
        (["--apis=etcd,chubby", "--listen-chubby="], "--apis includes chubby, but --listen-chubby is empty"),
    ]:
        with tempfile.TemporaryDirectory(prefix="synod-served-apis-") as path:
            done = synod("serve", *flags, cwd=path, env=CLEAN, timeout=30)
            assert done.returncode == 1 and message in done.stderr and not os.listdir(path), f"{flags}: {done}"


def test_the_startup_log_lists_every_listener_and_warns_of_a_mix():
    for mix, consul, warns in [(Mix(), "none", False), (Mix(consul="deny"), r"ACL \(default deny\)", True)]:
        with Secured(mix, flags=["--listen-console="]) as server:
            until(30, lambda: "ready to serve" in server.log(), "the server is not ready")
            log, ports = server.log(), dict(server.ports, peers=server.members[0].peer_port)
            assert re.search(r"listener +address +TLS +authentication$", log, re.MULTILINE), "the table has no heading"
            assert set(ports.values()) == listening_ports(server.members[0].process.pid), "other ports are open"
            for name, port in ports.items():
                secured = {"admin": "administrators", "peers": "dialback"} if warns else {}
                authentication = {"consul": consul, **secured}.get(name, "none")
                row = rf" {name} +127\.0\.0\.1:{port} +no +{authentication}$"
                assert re.search(row, log, re.MULTILINE), f"no row {row!r}"
            warning = f"but these do not: etcd on 127.0.0.1:{ports['etcd']}, zookeeper on"
            assert (warning in log) == warns and ("but these do not" in log) == warns, f"the warning, for {mix}"


def test_sighup_reopens_the_log_file_and_the_server_keeps_running():
    cluster = Cluster("synod", 1)
    path = os.path.join(cluster.directory, "server.log")
    cluster.flags.append(f"--log-outputs={path}")
    with cluster:
        member = cluster.members[0]
        os.rename(path, path + ".1")
        member.signal(signal.SIGHUP)

        def is_reopened():
            with open(path) as log:
                return "received SIGHUP" in log.read()

        until(30, is_reopened, "the log file was not reopened")
        member.gateway.put("after", "the signal")
        assert member.stop() == 0, "the server has not stopped cleanly"


def test_sessions_ttl_checks_and_containers_expire_under_a_leader_without_their_api():
    cluster = Cluster("synod", 2)
    serving, other = cluster.members
    consul, zookeeper = Client(free_port()), f"127.0.0.1:{free_port()}"
    serving.flags = [f"--listen-consul=127.0.0.1:{consul.port}", f"--listen-zookeeper={zookeeper}", "--listen-consul-dns=",
                     "--listen-chubby="]
    other.flags = ["--listen-consul=", "--listen-zookeeper=", "--listen-consul-dns=", "--listen-chubby="]
    with cluster:
        if cluster.leader() is serving:
            serving.gateway.call("/v3/maintenance/transfer-leadership", {"targetID": other.gateway.status()["header"]["member_id"]})
        until(30, lambda: cluster.leader() is other, "the leadership was not transferred")
        consul.put("agent/check/register", {"ID": "ttl", "Name": "ttl", "TTL": "2s", "Status": "passing"})
        holder = consul.put("session/create", {"TTL": "10s"})["ID"]
        with Session(zookeeper) as session:
            session.ask("createContainer", "/container", b"", ANYONE, 4)
            session.create("/container/child")
            session.ask("delete", "/container/child", -1)
        until(60, lambda: consul.get("agent/checks")["ttl"]["Status"] == "critical", "the TTL check has not expired")
        until(60, lambda: not consul.get(f"session/info/{holder}"), "the Consul session has not expired")
        with Session(zookeeper) as session:
            until(60, lambda: "container" not in session.ask("getChildren", "/", False)["children"], "the container is still there")
        assert cluster.leader() is other, "the leader has changed, so the check shows nothing"

"""What scripts and operators of an etcd rely on: when it says that it is ready, why it refuses a client, where its files lie."""

import contextlib
import os
import socket
import ssl
import subprocess
import tempfile
from pathlib import Path
from unittest import mock

import pytest
from harness import places
from harness.certificates import NAMES, Authority, OwnCertificate
from harness.commands import synod
from harness.etcdctl import save
from harness.gateway import Gateway
from harness.membership import QUIET, says
from harness.servers import Cluster, Member, Unstarted, free_port, log, until

READY = "ready to serve client requests"


def test_a_member_is_ready_only_with_its_cluster():
    """The first of two answers questions, and is ready for nobody until the second is there."""
    with Unstarted("synod", 2, QUIET) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        first, second = cluster.members
        first.flags = ["--log-format=json"]
        manager.bind(os.path.join(cluster.directory, "notify"))
        with mock.patch.dict(os.environ, NOTIFY_SOCKET=manager.getsockname()):
            first.start()
        until(30, lambda: first.gateway.get("/readyz")[0] == 503, "it does not say that it is not ready")
        with contextlib.suppress(BlockingIOError):
            pytest.fail(f"the service manager is told {manager.recv(100, socket.MSG_DONTWAIT)}")
        assert READY not in log(first), "the log says that it is ready"
        second.start()
        manager.settimeout(30)
        assert manager.recv(100) == b"READY=1" and first.gateway.get("/readyz")[0] == 200, "it is not ready for all"
        says(first, READY)
        says(first, f"serving clients on http://{first.endpoint}, peers on {first.peer_url}")
        says(first, "established TCP streaming connection with remote peer")


def test_the_log_says_why_a_client_certificate_is_refused():
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(folder, signs=["server", "client"])
        authority.sign("old", days=-1)
        authority.sign("web", names=NAMES + "\nextendedKeyUsage=serverAuth")
        Authority(folder, "stranger").sign("foreign")
        with Cluster("synod", 1, QUIET, encryption=authority) as cluster:
            member = cluster.members[0]
            for name, reason in (("old", "expired on"), ("web", "has the wrong key usage"), ("foreign", "is signed by CN=stranger")):
                def is_told():
                    with contextlib.suppress(OSError):
                        Gateway("127.0.0.1", member.client_port, context=authority.context(name)).get("/health")
                        pytest.fail(f"{name} is let in")
                    return f"(CN={name}) {reason}" in member.log_tail()
                until(20, is_told, f"the log does not say that {name} {reason}")


def test_a_server_keeps_the_certificate_that_it_made():
    """Clients that were given it trust the server after a restart too."""
    with Cluster("synod", 1, [*QUIET, "--cipher-suites=TLS_AES_128_GCM_SHA256"], encryption=OwnCertificate) as cluster:
        member = cluster.members[0]
        folder = Path(member.directory, "fixtures", "client")
        context = ssl.create_default_context(cafile=folder / "cert.pem")
        context.load_cert_chain(folder / "cert.pem", folder / "key.pem")
        assert (folder / "key.pem").stat().st_mode & 0o077 == 0, "others may read the key"
        member.stop()
        cluster.start(member)
        Gateway("127.0.0.1", member.client_port, context=context).put("a", "b")


def test_a_local_cluster_ends_if_a_member_cannot_listen():
    base = free_port()
    with tempfile.TemporaryDirectory() as folder, socket.create_server(("127.0.0.1", base + 10)):
        done = synod("cluster", f"--base-port={base}", "--", *QUIET, cwd=folder, timeout=30)
    assert done.returncode == 1 and "s2 could not start" in done.stdout, str(done)


def test_the_program_says_when_proc_is_missing():
    hidden = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "sh"]
    if subprocess.run([*hidden, "true"], capture_output=True).returncode != 0:
        pytest.skip("/proc cannot be hidden here")
    done = subprocess.run([*hidden, places.synod(), "version"], capture_output=True, text=True, timeout=30)
    assert done.returncode == 1 and "/proc is not mounted" in done.stderr, str(done)


def test_a_restore_without_a_directory_goes_where_etcd_starts():
    with tempfile.TemporaryDirectory() as folder, Cluster("synod", 1, QUIET) as cluster:
        cluster.members[0].gateway.put("kept", "1")
        save(cluster, os.path.join(folder, "file"))
        os.symlink(places.synod(), os.path.join(folder, "etcdutl"))
        subprocess.run(["./etcdutl", "snapshot", "restore", "file"], cwd=folder, check=True, capture_output=True)
        assert sorted(os.listdir(folder)) == ["default.etcd", "etcdutl", "file"], str(os.listdir(folder))


def test_a_member_joins_while_another_added_one_has_not_started():
    """etcdctl prints a member that has not started without a name."""
    with Cluster("synod", 3, QUIET) as cluster:
        absent, added = Member(cluster, 3), Member(cluster, 4)
        cluster.members[0].gateway.call("/v3/cluster/member/add", {"peerURLs": [absent.peer_url], "isLearner": True})
        until(30, lambda: cluster.members[0].gateway.call("/v3/cluster/member/add", {"peerURLs": [added.peer_url]}), "it is not added")
        cluster.members.append(added)
        listed = ",".join(f"{member.name}={member.peer_url}" for member in cluster.members)
        added.flags = [f"--initial-cluster={listed},={absent.peer_url}", "--initial-cluster-state=existing"]
        cluster.start(added)


def test_a_configuration_file_is_read_as_people_save_it():
    """A byte order mark, YAML's other words and numbers, capitals, and a key that stands twice."""
    with Unstarted("synod", 1, QUIET) as cluster:
        member = cluster.members[0]
        path = Path(cluster.directory, "etcd.yml")
        path.write_text(
            f"\ufeffname: first\nname: {member.name}\ndata-dir: {member.directory}\nlog-level: WARN\npre-vote: yes\nsnapshot-count: 10_000\n"
            f"listen-client-urls: http://{member.endpoint}\nadvertise-client-urls: http://{member.endpoint}\n"
            f"listen-peer-urls: {member.peer_url}\nlisten-zookeeper: ''\nlisten-consul: ''\nlisten-consul-dns: ''\n"
            # The harness passes these as flags, which the file must not contradict.
            f"initial-advertise-peer-urls: {member.peer_url}\ninitial-cluster: {member.name}={member.peer_url}\n"
            f"initial-cluster-token: {cluster.directory}\n",
            encoding="utf-8")
        member.flags = [f"--config-file={path}"]
        cluster.start(member)

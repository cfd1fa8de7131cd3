"""No server starts an empty cluster next to restored data that it would ignore."""


import pytest
from harness import places
from harness.commands import synod
from harness.consul import Agents, Client
from harness.servers import free_port, until
from harness.terminal import Terminal


@pytest.fixture(scope="module")
def backup(tmp_path_factory):
    path = tmp_path_factory.mktemp("misplaced") / "cluster.backup"
    with Agents(1) as cluster:
        Client(cluster.leading_port()).put("kv/color", "blue")
        synod("admin", "backup", path, f"--data-dir={cluster.members[0].directory}", cwd=path.parent, code=0)
    return path


def server_command(kind, folder, peer_port, http_port):
    """The command of a server that is named `a`, and that an operator has given the directory `data`."""
    if kind == "consul":
        return [places.synod(), "consul", "agent", "-server", "-bootstrap-expect=1", "-node=a", "-data-dir=data", "-bind=127.0.0.1",
                f"-server-port={peer_port}", f"-http-port={http_port}", "-dns-port=-1", f"-serf-lan-port={free_port()}"]
    if kind == "zookeeper":
        (folder / "zoo.cfg").write_text(f"dataDir=data\nclientPortAddress=127.0.0.1\nclientPort={free_port()}\nadmin.enableServer=false\n")
        return [places.synod(), "zookeeper", "zoo.cfg"]
    url = f"http://127.0.0.1:{free_port()}"
    flags = ["--name=a", f"--listen-peer-urls=http://127.0.0.1:{peer_port}", f"--listen-client-urls={url}", f"--advertise-client-urls={url}"]
    if kind == "serve":
        return [places.synod(), "serve", "--data-dir=data", "--listen-zookeeper=", "--listen-consul=", "--listen-consul-dns=", "--listen-chubby=", *flags]
    (folder / "etcd").symlink_to(places.synod())
    return [str(folder / "etcd"), *flags]


@pytest.mark.parametrize(("kind", "restored"), [
    ("consul", "data"), ("zookeeper", "data"), ("serve", "data/synod"), ("etcd", "a.etcd/member"), ("etcd", "a.synod"),
    ("etcd", "default.synod")])
def test_a_server_refuses_to_start_empty_and_names_the_restored_directory(backup, tmp_path, kind, restored):
    (tmp_path / restored).parent.mkdir(exist_ok=True)
    synod("restore", backup, "--name=a", f"--data-dir={restored}", cwd=tmp_path, code=0)
    with Terminal(str(tmp_path), *server_command(kind, tmp_path, free_port(), free_port())) as server:
        server.wait(f"because {tmp_path / restored} holds Synod data", seconds=15)
        assert server.process.wait(30) == 1


def test_a_consul_server_uses_a_restore_into_its_subdirectory(backup, tmp_path):
    peer_port, api = free_port(), Client(free_port())
    url = f"http://127.0.0.1:{peer_port}"
    (tmp_path / "data").mkdir()
    synod("restore", backup, "--name=a", "--data-dir=data/synod", f"--initial-advertise-peer-urls={url}",
          f"--initial-cluster=a={url}", cwd=tmp_path, code=0)
    with Terminal(str(tmp_path), *server_command("consul", tmp_path, peer_port, api.port)) as server:
        server.wait("ready to serve")
        until(30, lambda: api.ask("GET", "kv/color?raw")[1] == "blue", "the restored key is missing")


def test_a_new_cluster_is_not_forced_from_an_empty_directory(tmp_path):
    with Terminal(str(tmp_path), *server_command("serve", tmp_path, free_port(), free_port()), "--force-new-cluster") as server:
        server.wait("data holds no member's data", seconds=15)
        assert server.process.wait(30) == 1

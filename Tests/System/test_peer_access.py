"""Who may join a secured cluster, and who may use a member's ID on its peer port."""

import contextlib
import shutil
import socket
import struct
import subprocess
from pathlib import Path

import pytest
from harness import places
from harness.admin import admin, run
from harness.certificates import Authority
from harness.secured import Mix, Secured
from harness.servers import Cluster, Member, free_port, log, until
from harness.session import Session
from test_store_comparison import crc32c
from test_store_repair import FLAGS, GOOD, change_balance, drop_first_entries, flush, wait_for_balance

PATIENCE = 90
REFUSAL = "this server has no peer credentials. Run synod admin member add"
GREETING, GREETING_ANSWER, ALIVE, ROSTER = 1, 2, 10, 14
PURPOSES = {"messages": 1, "checkpoint": 2, "bulk": 4, "reverse connection": 6, "checkpoint request": 7, "admin request": 9}
WELCOME, OTHER_VERSION, NOT_A_MEMBER, UNCONFIRMED = 0, 1, 4, 10
PROTOCOL_OF_0_4 = 5
UPGRADE_ADVICE = ("the peer runs synod 0.4 or earlier", "Run synod 0.5 on all members")


def newcomer(cluster, *flags, name=None):
    """Starts a server with --join and no client API but etcd's."""
    member = Member(cluster, len(cluster.members), name)
    member.told = [f"--join=127.0.0.1:{cluster.members[0].peer_port}"]
    member.flags = ["--apis=etcd", *flags]
    cluster.members.append(member)
    member.start()
    return member


def is_ready(member):
    with contextlib.suppress(OSError):
        return member.gateway.get("/readyz")[0] == 200
    return False


def wait_until_ready(member):
    until(PATIENCE, lambda: not member.running or is_ready(member), f"{member.name} is not ready")
    assert member.running, log(member)


def assert_refused(member):
    until(PATIENCE, lambda: not member.running or is_ready(member), f"{member.name} neither joins nor exits")
    assert not member.running, "the server has joined"
    assert REFUSAL in log(member)


@pytest.mark.parametrize("mix", [Mix(etcd="users"), Mix(zookeeper="superuser"), Mix(consul="deny")], ids=lambda mix: mix.secured[0])
def test_a_server_joins_a_secured_cluster_only_after_an_administrator_has_added_it(mix):
    with Secured(mix) as cluster:
        if mix.etcd == "users":
            cluster.enable_etcd_users(lambda path, body: cluster.ask("etcd", "POST", path, body))
        second = newcomer(cluster)
        assert_refused(second)
        admin(cluster.members[0], "member", "add", second.name, second.peer_url)
        second.start()
        wait_until_ready(second)


def test_a_znode_acl_alone_keeps_other_servers_out():
    with Secured(Mix(), size=3, flags=FLAGS) as cluster:
        first = cluster.members[0]
        receiver, sender = (int(member.gateway.status()["header"]["member_id"]) for member in cluster.members[:2])
        _, cluster_id, formation = struct.unpack_from("<BQQ", greet(first, 5))

        def pose_as_a_member():
            return greet(first, PURPOSES["admin request"], cluster_id, sender, receiver, formation, 8)[1]

        assert pose_as_a_member() == WELCOME
        session = Session(f"127.0.0.1:{cluster.ports['zookeeper']}")
        session.ask("create", "/private", b"secret", [(31, ("digest", "ann:" + "A" * 27 + "="))], 0)
        session.close()
        first.gateway.put("after", "the znode")
        assert pose_as_a_member() == UNCONFIRMED
        stranger = newcomer(cluster)
        assert_refused(stranger)
        answer = cluster.ask("etcd", "POST", "/v3/cluster/member/add", {"peerURLs": [stranger.peer_url]})[1]
        assert "an ACL restricts a znode" in str(answer)
        admin(first, "member", "add", stranger.name, stranger.peer_url)
        stranger.start()
        wait_until_ready(stranger)


def test_an_ensemble_without_reconfiguration_refuses_a_server(tmp_path):
    cluster = Cluster("synod", 1, directory=str(tmp_path))
    first = cluster.members[0]
    (tmp_path / "myid").write_text("1\n")
    (tmp_path / "zoo.cfg").write_text(
        f"dataDir={tmp_path}\nadmin.enableServer=false\nstandaloneEnabled=false\n"
        f"server.1=127.0.0.1:{first.peer_port}:{free_port()};127.0.0.1:{first.client_port}\n")
    with open(first.log, "wb") as output, contextlib.ExitStack() as stack:
        first.process = subprocess.Popen([places.synod(), "zookeeper", tmp_path / "zoo.cfg"], stdout=output, stderr=output)
        stack.push(cluster)
        until(PATIENCE, lambda: "ready to serve" in log(first), "the ensemble does not start")
        assert_refused(newcomer(cluster))


def test_only_a_server_with_the_peer_secret_joins_by_itself(tmp_path):
    for name in ("right", "wrong"):
        (tmp_path / name).write_text(f"the {name} secret of the peers\n")
    cluster = Cluster("synod", 1)
    cluster.members[0].flags = [f"--peer-secret-file={tmp_path}/right"]
    with cluster:
        assert_refused(newcomer(cluster))
        assert_refused(newcomer(cluster, f"--peer-secret-file={tmp_path}/wrong"))
        wait_until_ready(newcomer(cluster, f"--peer-secret-file={tmp_path}/right"))


def test_the_certificate_of_an_application_does_not_let_a_server_join(tmp_path):
    authority = Authority(tmp_path, signs=["server", "client"])
    authority.sign("member")
    certificate, key = authority.sign("application", names="subjectAltName=DNS:application.example.com")
    cluster = Secured(Mix(chubby="certificates"), authority, flags=authority.peer_flags)
    cluster.peer_scheme = "https"
    with cluster:
        assert_refused(newcomer(cluster, f"--peer-client-cert-file={certificate}", f"--peer-client-key-file={key}"))
        assert 'the certificate "application" does not authenticate a peer' in cluster.log()
        wait_until_ready(newcomer(cluster))


@pytest.fixture(scope="module")
def secured():
    """Its peer port has no credentials, and its etcd API is open."""
    with Secured(Mix(zookeeper="superuser"), size=3, flags=FLAGS) as cluster:
        cluster.members[0].gateway.put("account", GOOD)
        yield cluster


def frame(kind, body):
    content = bytes([kind]) + body
    return struct.pack("<II", len(content), crc32c(content)) + content


def greet(member, purpose, cluster_id=0, sender=0, receiver=0, formation=0, version=7):
    """The first frame of the response, from its kind on. Version 7 is that of release 0.5, which sends no key."""
    greeting = frame(GREETING, struct.pack("<IHBQQQQBQ", 0x50455953, 2, purpose, cluster_id, sender, receiver, formation, 0, version))
    with socket.create_connection(("127.0.0.1", member.peer_port), 30) as connection, connection.makefile("rb") as stream:
        connection.sendall(greeting + (frame(ALIVE, struct.pack("<Q", 12345)) if version > 7 else b""))
        return stream.read(int.from_bytes(stream.read(8)[:4], "little"))


@pytest.mark.parametrize("version, verdict", [(7, NOT_A_MEMBER), (8, UNCONFIRMED)])
@pytest.mark.parametrize("purpose", PURPOSES)
def test_the_id_of_a_running_member_opens_no_kind_of_connection(secured, purpose, version, verdict):
    receiver, sender = (int(member.gateway.status()["header"]["member_id"]) for member in secured.members[:2])
    kind, cluster_id, formation = struct.unpack_from("<BQQ", greet(secured.members[0], 5))
    assert kind == ROSTER
    answer = greet(secured.members[0], PURPOSES[purpose], cluster_id, sender, receiver, formation, version)
    assert list(answer[:2]) == [GREETING_ANSWER, verdict]


def wait_for_upgrade_advice(member, *words):
    def is_logged():
        return any(all(word in line for word in (*words, *UPGRADE_ADVICE)) for line in log(member).splitlines())

    until(30, is_logged, f"no line has {words} and the remedy")


@pytest.mark.parametrize("purpose", [1, 3, 5, 8], ids=["messages", "inquiry", "member list", "join"])
def test_a_connection_from_a_peer_of_release_0_4_is_refused(purpose):
    with Cluster("synod", 1) as cluster:
        member = cluster.members[0]
        answer = greet(member, purpose, sender=0xABCD, version=PROTOCOL_OF_0_4)
        assert list(answer[:2]) == [GREETING_ANSWER, OTHER_VERSION]
        wait_for_upgrade_advice(member, "refused a peer at 127.0.0.1:", "abcd")


def test_the_welcome_of_a_peer_of_release_0_4_is_refused():
    with Cluster("synod", 1) as cluster, socket.create_server(("127.0.0.1", 0)) as listener:
        member, address = cluster.members[0], f"127.0.0.1:{listener.getsockname()[1]}"
        added = member.gateway.call("/v3/cluster/member/add", {"peerURLs": [f"http://{address}"], "isLearner": True})
        cluster_id, peer_id = int(added["header"]["cluster_id"]), int(added["member"]["ID"])
        welcome = frame(GREETING_ANSWER, struct.pack("<BHQQQI", WELCOME, PROTOCOL_OF_0_4, cluster_id, peer_id, 0, 0))
        listener.settimeout(30)
        # A member opens two lasting connections to a peer, and may probe its address too.
        for _ in range(6):
            with listener.accept()[0] as connection:
                connection.settimeout(30)
                connection.recv(4096)
                connection.sendall(welcome)
                while connection.recv(4096):
                    pass
        wait_for_upgrade_advice(member, "no connection to", f"{peer_id:x}", address)


def test_a_stranger_with_the_name_and_url_of_a_stopped_member_gets_no_data_but_the_wiped_member_does(secured):
    member = secured.members[2]
    member.stop()
    shutil.rmtree(member.directory)
    stranger = Member(secured, 3)
    stranger.told = [f"--name={member.name}", f"--initial-advertise-peer-urls={member.peer_url}",
                     f"--join=127.0.0.1:{secured.members[0].peer_port}"]
    stranger.flags = ["--apis=etcd"]
    stranger.start()

    def has_data():
        return any(GOOD in file.read_bytes() for file in Path(stranger.directory).rglob("*") if file.is_file())

    try:
        until(PATIENCE, lambda: "could not confirm this member's identity" in log(stranger) or is_ready(stranger), "no verdict")
    finally:
        stranger.kill()
    assert not has_data()
    member.told = ["--join=" + ",".join(other.peer_url for other in secured.members)]
    member.start()
    wait_until_ready(member)
    wait_for_balance(member)


def test_a_member_is_recognized_while_it_repairs_its_store_and_after_a_move(secured):
    member = secured.members[1]
    drop_first_entries(secured, member)
    flush(secured)
    member.stop()
    change_balance(member)
    member.peer_port = member.listen_peer_port = free_port()
    member.told = ["--join=" + ",".join(other.peer_url for other in secured.members)]
    member.start()
    wait_for_balance(member)
    assert "repaired the store with a checkpoint" in log(member)
    until(PATIENCE, lambda: f"new peer URLs {member.peer_url}" in log(member), "the move is not recorded")


def test_the_members_that_a_recovery_has_dropped_join_again_and_no_other_server_does():
    with Secured(Mix(zookeeper="superuser"), size=2, flags=FLAGS) as cluster:
        first, second = cluster.members
        until(PATIENCE, Path(first.directory, "peers").exists, "the first member does not know the second")
        second.kill()
        until(PATIENCE, lambda: run("recover", "--yes", f"--data-dir={first.directory}", code=None).returncode == 0, "no recovery")
        assert_refused(newcomer(cluster))
        shutil.rmtree(second.directory)
        second.told = [f"--join={first.peer_url}"]
        second.start()
        wait_until_ready(second)

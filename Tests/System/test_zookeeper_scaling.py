"""The steps by which Pravega's operator for Kubernetes grows and shrinks an ensemble."""

import subprocess

import pytest
from harness.servers import free_port, program, until
from harness.session import Connection, Session
from harness.zookeeper import four_letters, opens_sessions

BAD_ARGUMENTS = -8


class Pod:
    def __init__(self, folder, number):
        self.folder, self.number, self.process = folder / str(number), number, None
        self.address, self.peers = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}:{free_port()}"
        self.dynamic = self.folder / "zoo.cfg.dynamic"

    def line(self, role):
        return f"server.{self.number}={self.peers}:{role};{self.address}"

    def prepare(self, servers, standalone="false"):
        self.folder.mkdir()
        (self.folder / "myid").write_text(f"{self.number}\n")
        self.dynamic.write_text(servers)
        (self.folder / "zoo.cfg").write_text(
            f"dataDir={self.folder}\ntickTime=2000\nstandaloneEnabled={standalone}\nreconfigEnabled=true\nskipACL=yes\n"
            f"admin.enableServer=false\ndynamicConfigFile={self.dynamic}\n"
        )

    def start(self):
        command = [program("synod")[0], "zookeeper", self.folder / "zoo.cfg"]
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL)

    def wait(self):
        until(30, lambda: opens_sessions(self.address), f"server.{self.number} opens no session")

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def reconfig(self, joining=None, leaving=None):
        """The error code and the new configuration. The session timeout is that of the operator's tool."""
        connection = Connection(self.address)
        connection.handshake(timeout=3000)
        reply = connection.ask("reconfig", joining, leaving, None, -1)
        connection.close()
        return reply.error, reply.body[4 : 4 + int.from_bytes(reply.body[:4], "big")].decode()

    def expect_file(self, *lines):
        until(10, lambda: self.dynamic.read_text().splitlines() == list(lines), f"server.{self.number} lacks {lines}")


@pytest.fixture
def pods(tmp_path):
    pods = [Pod(tmp_path, number) for number in (1, 2, 3)]
    yield pods
    for pod in pods:
        pod.stop()


def test_an_ensemble_grows_from_one_server_to_three_and_shrinks_again(pods):
    first = pods[0]
    first.prepare(first.line("participant"))
    first.start()
    first.wait()
    with Session(first.address) as session:
        session.create("/kept", b"data")
    for count, pod in enumerate(pods[1:], 2):
        # The start script registers the server before it runs.
        error, configuration = first.reconfig(joining=pod.line("observer"))
        assert error == 0
        pod.prepare(configuration)
        pod.start()
        pod.wait()
        assert pod.line("observer") in pod.dynamic.read_text()
        # The readiness probe promotes it while it runs.
        assert first.reconfig(leaving=str(pod.number))[0] == 0
        until(30, lambda pod=pod: list(pod.folder.glob("synod.removed-*")), "the observer does not start over")
        until(30, lambda pod=pod: first.reconfig(joining=pod.line("participant"))[0] == 0, "it does not become a voter")
        for running in pods[:count]:
            running.expect_file(*(each.line("participant") for each in pods[:count]))
        assert pod.process.poll() is None and "Mode: follower" in four_letters(pod.address, "srvr")
    for pod in reversed(pods[1:]):
        assert first.reconfig(leaving=str(pod.number))[0] == 0
        assert pod.process.wait(30) == 1
    first.expect_file(first.line("participant"))
    assert first.reconfig(leaving="1")[0] == BAD_ARGUMENTS
    first.stop()
    first.start()
    first.wait()
    with Session(first.address) as session:
        assert session.ask("getData", "/kept", False)["data"] == b"data"


def test_two_voters_must_remain_unless_standalone_mode_is_disabled(pods):
    for pod in pods[:2]:
        pod.prepare("\n".join(each.line("participant") for each in pods[:2]), standalone="true")
        pod.start()
    pods[0].wait()
    assert pods[0].reconfig(leaving="2")[0] == BAD_ARGUMENTS

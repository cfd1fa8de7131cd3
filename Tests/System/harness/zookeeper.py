"""Servers that speak ZooKeeper's protocol: Apache's own from Debian's packages, or Synod with its listener."""

import os
import shutil
import signal
import socket
import struct
import subprocess
import time

from . import places
from .report import Skip
from .servers import Cluster, Member, free_port, program

KINDS = ("synod", "synod-cfg", "apache")
JARS = "/usr/share/java"
TICK_MS = 2000
# Users and passwords are read in the JVM's own character set, which would be that of the shell.
JAVA_FLAGS = ["-Xmx1g", "-XX:+UseSerialGC", "-Dfile.encoding=UTF-8"]
# Protocol version, last zxid seen, timeout in ms, session, password, whether a read-only server will do.
HANDSHAKE = struct.pack(">iqiqi16s?", 0, 0, 10_000, 0, 16, bytes(16), False)
CLOSE_SESSION = struct.pack(">ii", 1, -11)


def start(kind, size=1, **options):
    """`with start("apache", 3) as cluster:`; the members of either kind have the same methods."""
    return {"synod": Synod, "synod-cfg": SynodFromFile, "earlier": EarlierFromFile, "apache": Apache}[kind](size, **options)


def class_path(*names):
    """Debian's jars by name; each names what it needs itself. Raises Skip when one is not here."""
    jars = [os.path.join(JARS, f"{name}.jar") for name in names]
    missing = [jar for jar in jars if not os.path.exists(jar)]
    if missing or not shutil.which("java"):
        raise Skip(f"{', '.join(missing) or 'java'} is not on this machine")
    return ":".join(jars)


def four_letters(address, word, timeout=5):
    """What the server at `host:port` says to a word such as `srvr`."""
    host, _, port = address.rpartition(":")
    with socket.create_connection((host, int(port)), timeout) as connection:
        connection.sendall(word.encode())
        answer = b""
        while data := connection.recv(65536):
            answer += data
    return answer.decode(errors="replace")


def opens_sessions(address, timeout=5):
    """Whether the server opens a session now, which takes a quorum. The session is closed again."""
    host, _, port = address.rpartition(":")
    try:
        with socket.create_connection((host, int(port)), timeout) as connection:
            connection.sendall(b"".join(struct.pack(">i", len(part)) + part for part in (HANDSHAKE, CLOSE_SESSION)))
            answer = b""
            while data := connection.recv(4096):
                answer += data
    except OSError:
        return False
    return len(answer) > 12 and struct.unpack(">i", answer[8:12])[0] > 0


#: What Apache's admin server needs beside the server's own jars.
ADMIN_JARS = (
    "jetty9-server", "jetty9-servlet", "jetty9-util", "jetty9-util-ajax", "jetty9-http", "jetty9-io", "jetty9-security",
    "servlet-api", "jackson-core", "jackson-databind", "jackson-annotations")

#: What Java's server and client need for TLS; Debian's jar of all of them is empty.
NETTY_JARS = tuple(
    f"netty-{part}" for part in (
        "buffer", "codec", "common", "handler", "resolver", "transport", "transport-native-epoll",
        "transport-native-unix-common"))


class _Serving(Cluster):
    """What both kinds of cluster have in common."""

    @property
    def addresses(self):
        """The connect string of a client that may use every member."""
        return ",".join(member.address for member in self.members)

    def wait_ready(self, timeout=60, members=None):
        """Waits until each member opens sessions."""
        deadline = time.monotonic() + timeout
        for member in members or self.members:
            while not opens_sessions(member.address):
                if not member.running:
                    raise AssertionError(f"{member.name} ended with {member.process.returncode}")
                if time.monotonic() > deadline:
                    raise AssertionError(f"{member.name} opens no session after {timeout} s")
                time.sleep(0.05)


class Synod(_Serving):
    def __init__(self, size=1, admin=False, **options):
        super().__init__("synod", size, **options)
        for member in self.members:
            member.address, member.admin_port = f"127.0.0.1:{free_port()}", free_port()
            if admin:
                member.flags.append(f"--zookeeper-admin-address=127.0.0.1:{member.admin_port}")
            member.flags += [f"--listen-zookeeper={member.address}", "--zookeeper-4lw-whitelist=*"]


class Apache(_Serving):
    """`settings` are lines of zoo.cfg by name, beside those that every server here is given or, where one is None, without. `jars` is a folder with
    all jars of another version than Debian's. With `admin` the admin server is there, on each member's `admin_port`; with `encrypts` it can speak TLS."""

    def __init__(self, size=1, directory=None, settings=None, java_flags=(), jars=None, admin=False, encrypts=False):
        more = (*ADMIN_JARS,) * admin + (*NETTY_JARS,) * encrypts
        self.class_path = os.path.join(jars, "*") if jars else self.find_jars(more)
        self.kind, self.settings, self.java_flags = "apache", settings or {}, [*JAVA_FLAGS, *java_flags]
        self.keeps = directory is not None
        self.directory = directory or places.scratch("apache")
        self.members = [_ApacheMember(self, index) for index in range(size)]

    def find_jars(self, more):
        if folder := os.environ.get("SYNOD_TEST_ZOOKEEPER_JARS"):
            return os.path.join(folder, "*")
        return class_path("zookeeper", "slf4j-simple", *more)

    def command(self, path):
        """How a server is started with that zoo.cfg."""
        return ["java", *self.java_flags, "-Dzookeeper.admin.serverAddress=127.0.0.1", "-cp", self.class_path,
                "org.apache.zookeeper.server.quorum.QuorumPeerMain", path]

    def leader(self, timeout=10):
        """The member that leads now (which a single one does), or None."""
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            for member in self.members:
                try:
                    answer = four_letters(member.address, "srvr", 1) if member.running else ""
                except OSError:
                    continue
                if "Mode: leader" in answer or "Mode: standalone" in answer:
                    return member
            time.sleep(0.05)
        return None


class SynodFromFile(Apache):
    """Synod, started from the file that Apache's servers are started with."""

    def find_jars(self, more):
        return ""

    def command(self, path):
        return [program("synod")[0], "zookeeper", path]


class EarlierFromFile(SynodFromFile):
    """The other build of Synod that a benchmark compares."""

    def command(self, path: str) -> list[str]:
        return [program("earlier")[0], "zookeeper", path]


class _ApacheMember(Member):
    def __init__(self, cluster, index):
        super().__init__(cluster, index)
        self.address, self.election_port, self.admin_port = self.endpoint, free_port(), free_port()
        # Whether it has no vote, and the members that its file lists where these are not all.
        self.is_observer, self.listed = False, None

    @property
    def line(self):
        """How a list of members names it."""
        role = "observer" if self.is_observer else "participant"
        return f"server.{self.index + 1}=127.0.0.1:{self.peer_port}:{self.election_port}:{role};127.0.0.1:{self.client_port}"

    def start(self):
        cluster = self.cluster
        settings = {
            "dataDir": self.directory, "clientPort": self.client_port, "clientPortAddress": "127.0.0.1",
            "tickTime": TICK_MS, "initLimit": 10, "syncLimit": 5, "4lw.commands.whitelist": "*",
            "extendedTypesEnabled": "true", "admin.serverPort": self.admin_port, **cluster.settings,
        }
        listed = self.listed or cluster.members
        if len(listed) > 1:
            for member in listed:
                role = ":observer" if member.is_observer else ""
                settings[f"server.{member.index + 1}"] = f"127.0.0.1:{member.peer_port}:{member.election_port}{role}"
        os.makedirs(self.directory, exist_ok=True)
        with open(os.path.join(self.directory, "myid"), "w") as file:
            file.write(f"{self.index + 1}\n")
        path = os.path.join(cluster.directory, f"{self.name}.cfg")
        with open(path, "w") as file:
            file.writelines(f"{name}={value}\n" for name, value in settings.items() if value is not None)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                cluster.command(path), stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def stop(self, timeout=20):
        """Asks it to end and returns its exit code, which is 0 when the signal was what ended it."""
        code = super().stop(timeout)
        return 0 if code == 128 + signal.SIGTERM else code

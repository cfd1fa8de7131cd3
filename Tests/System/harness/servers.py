"""Servers as processes: Synod or etcd, one or several, on free ports, with their logs in files."""

import contextlib
import ctypes
import os
import re
import shutil
import signal
import socket
import subprocess
import time

from . import places
from .gateway import Gateway, GatewayError
from .report import Skip, expect

KINDS = ("synod", "etcd-3.4", "etcd-3.5")
# A shell that starts this in the background has it ignored, and servers would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)
_next_port = int(os.environ.get("SYNOD_TEST_BASE_PORT", "28000"))


def free_port():
    """A port that nobody listens on now. Counted upwards, so that one run never hands out a port twice."""
    global _next_port
    while True:
        port, _next_port = _next_port, _next_port + 1
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                probe.bind(("127.0.0.1", port))
                return port
            except OSError:
                continue


def program(kind):
    """How to start a server of this kind, or Skip when it is not here."""
    if kind == "earlier":
        return [os.environ["SYNOD_EARLIER_BINARY"], "serve"]
    path = {"synod": places.synod, "etcd-3.4": places.etcd_34, "etcd-3.5": places.etcd_35}[kind]()
    if not path:
        raise Skip(f"{kind} is not on this machine")
    return [path, "serve"] if kind == "synod" else [path]


class Member:
    def __init__(self, cluster, index, name=None, client_port=None):
        self.cluster, self.index, self.name = cluster, index, name or f"m{index + 1}"
        self.client_port, self.peer_port = client_port or free_port(), free_port()
        # Another port than the one that peers are told, where a relay stands between.
        self.listen_peer_port = self.peer_port
        self.directory = os.path.join(cluster.directory, self.name)
        self.log = os.path.join(cluster.directory, f"{self.name}.log")
        # Another program of the same kind, such as an earlier one.
        self.binary = None
        # What this member alone is told, after what all are told.
        self.flags = []
        # What it is told of the first members in place of their list.
        self.told = None
        self.process = None
        self.gateway = Gateway(
            "127.0.0.1", self.client_port, context=cluster.encryption and cluster.encryption.context("client"))

    @property
    def endpoint(self):
        return f"127.0.0.1:{self.client_port}"

    @property
    def peer_url(self):
        return f"{self.cluster.peer_scheme}://127.0.0.1:{self.peer_port}"

    @property
    def restore_flags(self) -> list[str]:
        """The flags with which Synod or etcdctl restores this member as one of the initial members of its cluster."""
        initial = ",".join(f"{member.name}={member.peer_url}" for member in self.cluster.members)
        return [f"--name={self.name}", f"--data-dir={self.directory}", f"--initial-cluster={initial}",
                f"--initial-advertise-peer-urls={self.peer_url}", f"--initial-cluster-token={self.cluster.directory}"]

    def start(self):
        cluster = self.cluster
        client = f"{'https' if cluster.encryption else 'http'}://{self.endpoint}"
        command = ([self.binary, "serve"] if self.binary else program(cluster.kind)) + [
            "--name", self.name, f"--data-dir={self.directory}",
            f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
            f"--listen-peer-urls={cluster.peer_scheme}://127.0.0.1:{self.listen_peer_port}",
            *(self.told or [
                f"--initial-advertise-peer-urls={self.peer_url}",
                "--initial-cluster=" + ",".join(f"{m.name}={m.peer_url}" for m in cluster.members)]),
            "--initial-cluster-state=new", f"--initial-cluster-token={cluster.directory}",
        ] + cluster.flags + self.flags
        if cluster.kind == "etcd-3.4":
            command.append("--logger=zap")
        environment = {k: v for k, v in os.environ.items() if not k.startswith(("ETCD_", "SYNOD_"))}
        with open(self.log, "ab") as output:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=environment, start_new_session=True)

    def signal(self, number):
        if self.process and self.process.poll() is None:
            os.kill(self.process.pid, number)
            if number == signal.SIGSTOP:
                # On a busy machine, some threads go on answering until the one that took the signal gets a core.
                os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    @contextlib.contextmanager
    def suspended(self):
        """Freezes the process for the length of a `with` block."""
        self.signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.signal(signal.SIGCONT)

    def kill(self):
        """Ends the process as a power cut does, and waits until it is gone."""
        self.signal(signal.SIGKILL)
        self.process.wait()
        self.gateway.close()

    def stop(self, timeout=20):
        """Asks it to end and returns its exit code."""
        self.signal(signal.SIGCONT)
        self.signal(signal.SIGTERM)
        try:
            return self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            self.kill()
            raise AssertionError(f"{self.name} did not end within {timeout} s of SIGTERM") from None
        finally:
            self.gateway.close()

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def reading(self, field):
        """A number from /proc/PID/status, such as VmRSS in kB."""
        with open(f"/proc/{self.process.pid}/status") as file:
            for line in file:
                if line.startswith(field + ":"):
                    return int(line.split()[1])
        return 0

    @property
    def descriptors(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))

    def cpu_seconds(self):
        """By the process's own clock, which counts nanoseconds; /proc counts hundredths of a second."""
        clock = ctypes.c_int()
        if code := ctypes.CDLL(None).clock_getcpuclockid(self.process.pid, ctypes.byref(clock)):
            raise OSError(code, os.strerror(code))
        return time.clock_gettime(clock.value)

    def log_tail(self, lines=int(os.environ.get("SYNOD_TEST_LOG_LINES", "25"))):
        with open(self.log, errors="replace") as file:
            return "".join(file.readlines()[-lines:])

    def fatal_error(self) -> str:
        """What ended the latest run, or "". Other threads can log any number of lines after it."""
        latest_run = log(self).rpartition(" info starting synod ")[2]
        return "".join(line for line in latest_run.splitlines(keepends=True) if line.split()[1:2] == ["fatal"])


class Cluster:
    """`with Cluster("synod", 3) as cluster:` starts it, waits for a leader, and cleans up after it."""

    encryption, peer_scheme = None, "http"

    def __init__(self, kind, size=1, flags=(), directory=None, names=(), client_ports=(), encryption=None, peer_encryption=None):
        """With an encryption (see `certificates`) clients come over TLS, and members reach each other."""
        program(kind)
        self.kind, self.flags, self.encryption = kind, list(flags), encryption
        if encryption:
            self.flags += encryption.flags
        if peer_encryption:
            self.flags += peer_encryption.peer_flags
            self.peer_scheme = "https"
        self.keeps = directory is not None
        self.directory = directory or places.scratch(kind)
        self.members = []
        for index in range(size):
            name = names[index] if names else None
            self.members.append(Member(self, index, name, client_ports[index] if client_ports else None))

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__(True, None, None)
            raise
        return self

    def __exit__(self, kind, value, trace):
        if kind is not None:
            self.print_logs()
        for member in self.members:
            member.gateway.close()
            if member.running:
                member.signal(signal.SIGCONT)
                member.signal(signal.SIGKILL)
                member.process.wait()
        if not self.keeps:
            shutil.rmtree(self.directory, ignore_errors=True)

    def start(self, *members: Member) -> None:
        """Starts these members, or all of them, and waits until the whole cluster is ready."""
        for member in members or self.members:
            member.start()
        self.wait_ready()

    def restart(self, member: Member) -> None:
        """Expects a clean stop, and starts the member with its current flags."""
        expect(member.stop() == 0, f"{member.name} ended with {member.process.returncode}")
        self.start(member)

    def kill(self) -> None:
        for member in self.members:
            member.kill()

    def roles(self, timeout: float = 10) -> list[Member]:
        """The leader, and then the followers."""
        leader = self.leader(timeout)
        expect(leader, "nobody leads")
        return [leader, *(member for member in self.members if member is not leader)]

    def print_logs(self):
        for member in self.members:
            if os.path.exists(member.log):
                print(f"--- the end of the log of {member.name} ---\n{member.log_tail()}", flush=True)

    @property
    def endpoints(self):
        return ",".join(member.endpoint for member in self.members)

    def wait_ready(self, timeout=60, members=None, **read):
        """Waits until each member answers a read, which is linearizable by default."""
        deadline = time.monotonic() + timeout
        for member in members or self.members:
            wait_for_read(member.gateway, member.process, member.name, deadline - time.monotonic(), **read)

    def leader(self, timeout=10):
        """The member that a running member takes for the leader, or None."""
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            for member in self.members:
                if not member.running:
                    continue
                try:
                    status = member.gateway.status(timeout=1)
                except (OSError, GatewayError):
                    continue
                if status.get("leader", "0") != "0" and status["leader"] == status["header"]["member_id"]:
                    return member
            time.sleep(0.05)
        return None


class Unstarted(Cluster):
    """The test starts the members itself."""

    def __enter__(self):
        return self


def wait_for_read(gateway: Gateway, process: subprocess.Popen, name: str, seconds: float, **read) -> None:
    """Waits until a server answers a read. Fails at once if its process ends."""
    deadline = time.monotonic() + seconds
    while True:
        expect(process and process.poll() is None, f"{name} ended with {process and process.returncode}")
        try:
            gateway.range("ready", timeout=2, **read)
            return
        except (OSError, GatewayError) as error:
            expect(time.monotonic() <= deadline, f"{name} is not ready in time: {error}")
            time.sleep(0.05)


def log(member: Member) -> str:
    with open(member.log, errors="replace") as file:
        return file.read()


def metric(member: Member, name: str) -> float:
    return float(re.search(rf"^{name} (\S+)", member.gateway.get("/metrics")[1], re.M)[1])


def wipe(member: Member) -> None:
    member.kill()
    shutil.rmtree(member.directory)


def until(seconds, condition, message):
    """Waits for the condition; a member that cannot be asked right now does not meet it."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except (OSError, GatewayError):
            pass
        time.sleep(0.05)
    raise AssertionError(f"after {seconds} s: {message}")

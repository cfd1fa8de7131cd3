"""The machine throws away what goes to a client or to another member, and no process ends by it.

Firewalls, ban lists and Kubernetes' networks add such routes. When a connection times out whose packets have no route, Linux
gives the route's error in place of the time-out, and that is EINVAL where they are thrown away without a word. It does so for
what was under way already, so the acknowledgements are lost first here. Everything happens in a network of its own.
"""

import json
import os
import shutil
import socket
import subprocess
import threading

import pytest
from harness import places
from harness.certificates import OwnCertificate
from harness.gateway import encode
from harness.http2 import Connection, field
from harness.namespaces import isolated
from harness.servers import Cluster, free_port, until
from torture.isolation import system

#: From where members and servers call, and another address.
HERE, CLIENT = "127.0.0.1", "127.0.0.2"
MEMBERS = ["127.0.0.11", "127.0.0.12", "127.0.0.13"]
own_network = isolated("unshare", "--map-root-user", "--net")


def prepare():
    """Rules come before the machine's own addresses, and a connection without a time-out of its own waits some seconds."""
    system("ip", "rule", "add", "pref", "100", "lookup", "local")
    system("ip", "rule", "del", "pref", "0")
    with open("/proc/sys/net/ipv4/tcp_retries2", "w") as file:
        file.write("3")


class Lost:
    """`with Lost(source, target):` what goes from there to there is thrown away."""

    def __init__(self, source, target):
        self.rule = ["pref", "10", "from", source, "to", target, "blackhole"]

    def __enter__(self):
        system("ip", "rule", "add", *self.rule)

    def __exit__(self, *_):
        system("ip", "rule", "del", *self.rule)


def unanswered(target):
    """The connections from here to there that have sent what nobody has acknowledged, as the links of their descriptors."""
    with open("/proc/net/tcp") as file:
        rows = [line.split() for line in file.readlines()[1:]]
    ends = [socket.inet_aton(address)[::-1].hex().upper() for address in (HERE, target)]
    established, resends = "01", "01:"
    return [f"socket:[{row[9]}]" for row in rows
            if [row[1][:8], row[2][:8]] == ends and row[3] == established and row[5].startswith(resends)]


def has(member, link):
    """Whether the process runs and has it open."""
    folder = f"/proc/{member.process.pid}/fd"
    return member.running and link in [os.readlink(os.path.join(folder, name)) for name in os.listdir(folder)]


def watch(member, key):
    """A client elsewhere that watches the key."""
    client = socket.create_connection((HERE, member.client_port), timeout=10, source_address=(CLIENT, 0))
    if member.cluster.encryption:
        client = member.cluster.encryption.context().wrap_socket(client)
    body = json.dumps({"create_request": {"key": encode(key)}}).encode()
    client.sendall(b"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))
    answer = b""
    while b'"created":true' not in answer:
        more = client.recv(65536)
        assert more, f"the watch ends: {answer}"
        answer += more
    return client


@pytest.mark.parametrize("encryption", [None, OwnCertificate()], ids=["plain", "tls"])
@own_network
def test_a_server_outlives_the_route_to_its_client(encryption):
    prepare()
    with Cluster("synod", encryption=encryption) as cluster:
        member = cluster.members[0]
        member.gateway.put("a", "0")
        with watch(member, "a"):
            with Lost(CLIENT, HERE):
                member.gateway.put("a", "1")
                connections = []
                until(10, lambda: connections.extend(unanswered(CLIENT)) or connections, "the event is not sent")
                with Lost(HERE, CLIENT):
                    until(20, lambda: not has(member, connections[0]), "the client is still served")
        assert member.running, f"the server has ended with {member.process.returncode}"
        member.gateway.put("a", "2")


class Program:
    """A member of a group by a `synod group` of its own."""

    def __init__(self, place):
        self.name, self.members = f"m{place}", 0
        self.port = free_port()
        self.log = os.path.join(places.scratch("group"), "log")
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [places.synod(), "group", "--listen", f"{HERE}:{self.port}"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until(20, lambda: "Serving" in self.says, "it does not serve")
        self.calls = Connection(HERE, self.port)
        self.events = Connection(HERE, self.port, timeout=60)
        seeds = b"".join(field(3, f"{member}:7000".encode()) for member in MEMBERS)
        self.join = self.events.begin(
            "/synod.group.v1.Group/Join",
            field(1, b"routes") + field(2, f"{MEMBERS[place]}:7000".encode()) + seeds + field(4, self.name.encode()))
        # `joined` has the membership first, whose length is a byte.
        joined = self.events.next_message(self.join)
        self.membership = joined[4 : 4 + joined[3]]
        threading.Thread(target=self.read, daemon=True).start()

    @property
    def says(self):
        with open(self.log, errors="replace") as file:
            return file.read()

    def read(self):
        try:
            while event := self.events.next_message(self.join):
                # A view, with the names of its members.
                if event[0] == field(2, b"")[0]:
                    self.members = event.count(field(2, b"m0")[:-1])
        except OSError:
            pass

    def multicast(self):
        self.calls.call("/synod.group.v1.Group/Multicast", field(1, self.membership) + field(2, b"x" * 1000))

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        shutil.rmtree(os.path.dirname(self.log), ignore_errors=True)


@own_network
def test_members_of_a_group_outlive_the_route_to_another():
    prepare()
    programs = []
    try:
        for place in range(len(MEMBERS)):
            programs.append(Program(place))
        until(20, lambda: all(program.members == 3 for program in programs), "the three do not find each other")
        lost = MEMBERS[2]
        with Lost(lost, HERE):
            for program in programs[:2]:
                program.multicast()
            until(10, lambda: len(unanswered(lost)) >= 2, "the others do not tell it")
            with Lost(HERE, lost):
                until(20, lambda: not unanswered(lost), "the others do not give it up")

        def codes():
            return [program.process.poll() for program in programs]

        until(30, lambda: codes() != [None] * 3 or all(program.members == 3 for program in programs),
              "the three do not find each other again")
        assert codes() == [None] * 3, f"exit codes {codes()}"
    finally:
        for program in programs:
            program.close()

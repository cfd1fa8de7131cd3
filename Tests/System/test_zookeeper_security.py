"""ZooKeeper's clients over TLS and with SASL: who is let in, who they are then, and who is not.

The server is started from a zoo.cfg, which an Apache ZooKeeper takes as well. The clients are kazoo, Java's zkCli and a
few bytes by hand.
"""

import contextlib
import os
import random
import tempfile
from unittest import mock

import pytest
from harness import zookeeper as servers
from harness.certificates import Authority
from harness.ensembles import KAZOO_WITH_SASL, KIND, find_kazoo, started
from harness.handshakes import disturb
from harness.options import seed
from harness.servers import free_port, until
from zookeeper.connection import Closed, Connection
from zookeeper.operations import decode_response
from zookeeper.tool import Tool

PROVIDERS = "org.apache.zookeeper.server.auth"
#: With what a name in a certificate may be hard to write down.
ODD = r"/C=DE/O=Acme, \"Inc\"/CN= Jörg #1"
ODD_NAME = r'CN=\ Jörg \#1,O=Acme\, \"Inc\",C=DE'
SASL_REQUIRED = -124


class Place:
    """A folder with certificates and logins, and servers that are told of them."""

    def __init__(self, folder, kind):
        self.folder, self.kind = folder, kind
        self.authority, self.stranger = Authority(folder), Authority(folder, "stranger")
        self.authority.sign("server")
        for name, subject in (("ann", None), ("bob", None), ("root", None), ("odd", ODD)):
            self.authority.sign(name, subject)
        self.authority.sign("old", days=-1)
        self.stranger.sign("eve")
        self.logins = self.write("logins", "Server {\n  " + f"{PROVIDERS}.DigestLoginModule required\n"
                                 '  user_ann="secret"  // who is in the tests\n  user_boss="mighty";\n};\n')

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, name, text):
        with open(self.path(name), "w") as file:
            file.write(text)
        return self.path(name)

    @contextlib.contextmanager
    def serve(self, **settings):
        """The member, with its `secure` address."""
        port = free_port()
        settings = {
            "secureClientPort": port, "secureClientPortAddress": "127.0.0.1",
            "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
            "ssl.keyStore.location": self.path("server.both.pem"), "ssl.trustStore.location": self.authority.path,
            "authProvider.x509": f"{PROVIDERS}.X509AuthenticationProvider",
            "authProvider.sasl": f"{PROVIDERS}.SASLAuthenticationProvider",
            "X509AuthenticationProvider.superUser": "CN=root", "superUser": "boss",
            **settings,
        }
        flags = [f"-Djava.security.auth.login.config={self.logins}"]
        with (mock.patch.dict(os.environ, SERVER_JVMFLAGS=" ".join(flags)),  # Synod reads there what the JVM is given.
              servers.start(self.kind, settings=settings, java_flags=flags, encrypts=True) as cluster):
            member = cluster.members[0]
            member.secure = f"127.0.0.1:{port}"
            yield member

    def context(self, name=None):
        return self.authority.context(name)

    def connect(self, address, name=None):
        """A connection by hand, encrypted but without a session."""
        connection = Connection(address)
        connection.socket = self.context(name).wrap_socket(connection.socket, server_hostname="localhost")
        return connection

    def kazoo(self, address, name=None, user=None, password=None):
        from kazoo.client import KazooClient

        options = {}
        if name:
            options = {"use_ssl": True, "ca": self.authority.path, "certfile": self.path(f"{name}.pem"),
                       "keyfile": self.path(f"{name}.key")}
        if user:
            options["sasl_options"] = {"mechanism": "DIGEST-MD5", "username": user, "password": password}
        return started(KazooClient(address, timeout=10, **options), 10)


@pytest.fixture(scope="module")
def place():
    find_kazoo(KAZOO_WITH_SASL)
    with tempfile.TemporaryDirectory(prefix="synod-security-") as folder:
        yield Place(folder, KIND)


@pytest.fixture(scope="module")
def member(place):
    with place.serve() as member:
        yield member


@pytest.fixture(autouse=True)
def server_logs(member):
    """pytest shows this output only for a test that fails."""
    yield
    member.cluster.print_logs()


def who(connection):
    """{scheme: id} as whom the server knows the client."""
    reply = connection.ask("whoAmI")
    assert reply.error == 0, f"whoAmI: {reply.error}"
    return {user["scheme"]: user["user"] for user in decode_response("whoAmI", reply.body)[0]["users"]}


def is_refused(connect):
    """Whether no session comes about. With TLS 1.3 a client hears only then that its certificate is not taken."""
    try:
        connect().handshake()
    except (OSError, Closed):
        return True
    return False


def test_a_certificate_identifies_the_client(place, member):
    from kazoo.exceptions import NoAuthError
    from kazoo.security import make_acl

    with place.kazoo(member.secure, "ann") as ann, place.kazoo(member.secure, "bob") as bob:
        ann.create("/ann", b"mine", [make_acl("x509", "CN=ann", all=True)])
        assert ann.get("/ann")[0] == b"mine", "who is named may read"
        with pytest.raises(NoAuthError):
            bob.get("/ann")
        # Longer than a record of TLS.
        ann.set("/ann", bytes(300_000))
        assert ann.get("/ann")[0] == bytes(300_000), "a long value comes back"
        with place.kazoo(member.secure, "root") as root:
            assert len(root.get("/ann")[0]) == 300_000, "the super user may read"
    odd = place.connect(member.secure, "odd")
    odd.handshake()
    assert who(odd).get("x509") == ODD_NAME, f"{who(odd)}"


def test_clients_without_a_valid_certificate_are_refused(place, member):
    for name, why in ((None, "no certificate"), ("eve", "a stranger's certificate"), ("old", "an expired certificate")):
        assert is_refused(lambda name=name: place.connect(member.secure, name)), f"{why} is refused"
    assert is_refused(lambda: Connection(member.secure)), "who is not encrypted is refused at the port for TLS"
    assert is_refused(lambda: place.connect(member.address, "ann")), "who is encrypted is refused at the other"
    place.connect(member.secure, "ann").handshake()


def test_renewed_certificates_apply_to_new_connections(place, member):
    """New certificates count for new connections, and open ones go on."""
    if place.kind == "apache":
        pytest.skip("Apache's server reads its files once")

    def serial():
        connection = place.connect(member.secure, "ann")
        # The first session sends no ping while a new RSA key is generated.
        connection.handshake(timeout=40_000)
        return connection.socket.getpeercert()["serialNumber"], connection

    first, early = serial()
    place.authority.sign("server")
    second, _ = serial()
    assert first != second, "the next connection has the new certificate"
    assert who(early)["x509"] == "CN=ann", "an open one goes on"
    with open(place.authority.path, "a") as trusted, open(place.stranger.path) as other:
        own = os.path.getsize(place.authority.path)
        trusted.write(other.read())
    eve = place.connect(member.secure, "eve")
    eve.handshake()
    assert who(eve)["x509"] == "CN=eve", "who was a stranger is trusted once its authority is"
    os.truncate(place.authority.path, own)
    assert is_refused(lambda: place.connect(member.secure, "eve")), "and not any more when it is not"


def test_a_sasl_password_identifies_the_client(place, member):
    from kazoo.client import KazooClient
    from kazoo.exceptions import NoAuthError
    from kazoo.protocol.states import KazooState
    from kazoo.security import make_acl

    with place.kazoo(member.address, user="ann", password="secret") as ann, place.kazoo(member.address) as other:
        ann.create("/sasl", b"mine", [make_acl("sasl", "ann", all=True)])
        assert ann.get("/sasl")[0] == b"mine", "who is named may read"
        with pytest.raises(NoAuthError):
            other.get("/sasl")
        with place.kazoo(member.address, user="boss", password="mighty") as boss:
            assert boss.get("/sasl")[0] == b"mine", "the super user may read"
    for user, password in (("ann", "wrong"), ("nobody", "secret")):
        # kazoo counts as connected only until the refusal arrives, so a blocking start could miss that moment.
        client = KazooClient(member.address, sasl_options={"mechanism": "DIGEST-MD5", "username": user, "password": password})
        states = []
        client.add_listener(states.append)
        try:
            client.start_async()
            # It tries again by itself after everything but a refusal.
            until(20, lambda states=states: KazooState.LOST in states, f"{user} with {password} is refused")
        finally:
            client.stop()
            client.close()


def test_zkcli_logs_in_with_a_password_and_a_certificate(place, member):
    """zkCli with a login, over TLS with a certificate."""
    login = place.write("client", f'Client {{\n  {PROVIDERS}.DigestLoginModule required\n  username="ann" password="secret";\n}};\n')
    secure = {"client.secure": "true", "clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
              "ssl.keyStore.location": place.path("ann.both.pem"), "ssl.trustStore.location": place.authority.path}
    flags = [f"-Dzookeeper.{name}={value}" for name, value in secure.items()]
    names = {}
    for address, more in ((member.address, []), (member.secure, flags)):
        command = ["java", "-Dfile.encoding=UTF-8", f"-Djava.security.auth.login.config={login}", *more, "-cp",
                   servers.class_path("zookeeper", "slf4j-nop", *servers.NETTY_JARS)]
        tool = Tool([*command, "org.apache.zookeeper.ZooKeeperMain", "-server", address], "", r"$|WATCHER::|\t")
        try:
            tool.wait_for("state:SaslAuthenticated")
            names[address] = tool.say("whoami")
            assert tool.say("get /sasl") == ["mine"], "the node is there"
        finally:
            tool.close()
    assert "sasl: ann" in names[member.address] and "x509: CN=ann" not in names[member.address], str(names)
    assert {"sasl: ann", "x509: CN=ann"} <= set(names[member.secure]), str(names)


def test_four_letter_commands_are_answered_over_tls(place, member):
    """Words are answered over TLS, and say how many speak it."""
    def ask_by_word(word):
        connection = place.connect(member.secure, "ann")
        connection.write(word)
        answer = b""
        while data := connection.socket.recv(65536):
            answer += data
        return answer.decode()

    port = member.secure.split(":")[1]
    assert f"secureClientPort={port}\n" in ask_by_word(b"conf"), "conf names the port"
    assert ask_by_word(b"ruok") == "imok", "ruok"
    if place.kind != "apache":
        connections = [place.connect(member.secure, "ann") for _ in range(3)]
        for connection in connections:
            connection.handshake()
        # With the one that asks, once the server has seen the end of those before.
        until(5, lambda: "zk_secure_connections\t4\n" in ask_by_word(b"mntr"), "mntr does not count them")


def test_one_port_serves_plain_and_tls_connections(place):
    """One port for both kinds of connection, where a certificate is welcome and a proof needed."""
    with place.serve(**{"client.portUnification": "true", "ssl.clientAuth": "want", "enforce.auth.enabled": "true",
                        "enforce.auth.schemes": "x509,sasl"}) as member:
        ann = place.connect(member.address, "ann")
        ann.handshake()
        assert who(ann)["x509"] == "CN=ann", f"{who(ann)}"
        for connection in (Connection(member.address), place.connect(member.address)):
            connection.handshake()
            assert connection.ask("getData", "/", False).error == SASL_REQUIRED, "who has proven nothing is refused"
            until_closed(connection)
        with place.kazoo(member.address, user="ann", password="secret") as client:
            assert "zookeeper" in client.get_children("/"), "who knows a password is served"
        # Who has to prove something and fails hears the same error.
        connection = Connection(member.address)
        connection.handshake()
        assert connection.ask("sasl", b"").error == 0, "a challenge"
        assert connection.ask("sasl", b"nonsense").error == SASL_REQUIRED, "the error"
        until_closed(connection)


def until_closed(connection):
    with pytest.raises((Closed, ConnectionError)):
        connection.receive()


def test_bad_handshakes_leave_the_server_as_it_was(place, member):
    """Handshakes with wrong bytes in them, or none any more, leave the server as it was."""
    chance = random.Random(seed())
    place.connect(member.secure, "ann").handshake()
    before = member.descriptors
    for _ in range(300):
        disturb(place.context("ann"), int(member.secure.split(":")[1]), chance)
        assert member.running, f"the server ended with {member.process.returncode}"
    place.connect(member.secure, "ann").handshake()
    until(20, lambda: member.descriptors <= before + 3, f"{before} descriptors before, and more stay")

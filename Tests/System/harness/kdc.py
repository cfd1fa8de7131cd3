"""MIT's KDC on loopback with two realms, and the ZooKeeper clients that use it."""

import contextlib
import importlib.machinery
import importlib.util
import os
import pathlib
import shutil
import socket
import subprocess
import sys

from . import zookeeper
from .commands import killed_afterward, run_program
from .ensembles import KAZOO_WITH_SASL, find_kazoo, started
from .report import Skip
from .servers import free_port, until
from .session import Session

REALM, OTHER_REALM = "SITE.TEST", "PARTNER.TEST"
SERVICE = "zookeeper/127.0.0.1"
PATIENCE = 90
CHEAP_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


def tool(name):
    path = shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin")
    if not path:
        raise Skip(f"{name} is not on this machine")
    return path


def run(name, *arguments, text=""):
    run_program(tool(name), *map(str, arguments), input=text, timeout=PATIENCE, code=0)


def find_python_clients():
    """Makes kazoo, pure-sasl and Debian's binding of GSSAPI importable."""
    binding = importlib.machinery.PathFinder.find_spec("kerberos", ["/usr/lib/python3/dist-packages"])
    if not binding:
        raise Skip("python3-kerberos is not on this machine")
    find_kazoo(KAZOO_WITH_SASL)
    sys.modules["kerberos"] = importlib.util.module_from_spec(binding)


class KDC:
    """Users of `OTHER_REALM` can get tickets for services of `REALM`. `patch` is pytest's, for the environment."""

    def __init__(self, folder, patch, principals):
        self.folder, self.port = folder, free_port()
        self.configuration, self.users, self.keytab = folder / "krb5.conf", folder / "users.keytab", folder / "zk.keytab"
        realms, address = (REALM, OTHER_REALM), f"127.0.0.1:{self.port}"
        self.configuration.write_text(
            f"[libdefaults]\ndefault_realm = {REALM}\ndns_lookup_kdc = false\ndns_lookup_realm = false\nrdns = false\n"
            # A client that adopts the KDC's time, which has whole seconds, can be off by a second.
            "kdc_timesync = 0\n"
            f"dns_canonicalize_hostname = false\nudp_preference_limit = 1\n[domain_realm]\n127.0.0.1 = {REALM}\n[realms]\n"
            + "".join(f"{realm} = {{\nkdc = {address}\n}}\n" for realm in realms))
        (folder / "kdc.conf").write_text(
            f"[kdcdefaults]\nkdc_listen = {address}\nkdc_tcp_listen = {address}\n"
            f"[logging]\ndefault = FILE:{folder}/kdc.log\n[realms]\n" + "".join(
                f"{realm} = {{\ndatabase_name = {folder}/{realm}\nkey_stash_file = {folder}/{realm}.stash\n}}\n"
                for realm in realms))
        for name, file in ("KRB5_CONFIG", "krb5.conf"), ("KRB5_KDC_PROFILE", "kdc.conf"), ("KRB5CCNAME", "tickets"):
            patch.setenv(name, str(folder / file))
        for realm in realms:
            run("kdb5_util", "-r", realm, "-P", "master", "create", "-s")
            own = [name for name in principals if name.endswith("@" + realm)]
            self.administer(f"addprinc -pw trust krbtgt/{REALM}@{OTHER_REALM}", *(
                f"addprinc -randkey {name}\nktadd -k {self.users} {name}" for name in own), realm=realm)
        self.administer(f"addprinc -randkey {SERVICE}", f"ktadd -k {self.keytab} {SERVICE}")
        self.start()

    def administer(self, *commands, realm=REALM):
        run("kadmin.local", "-r", realm, "-p", "admin", text="\n".join(commands) + "\n")

    def start(self):
        self.process = subprocess.Popen([tool("krb5kdc"), "-n", "-r", REALM, "-r", OTHER_REALM])
        until(PATIENCE, lambda: not socket.create_connection(("127.0.0.1", self.port)).close(), "the KDC does not start")

    def stop(self):
        self.process.kill()
        self.process.wait()

    def log_in(self, principal, *options):
        """Replaces the tickets of this process's clients."""
        run("kinit", "-k", "-t", self.users, *options, principal)

    def rotate_keytab(self):
        """Gives the service a new key. The new file keeps the earlier keys, for the tickets that clients still hold."""
        draft = shutil.copy(self.keytab, self.folder / "draft.keytab")
        self.administer(f"ktadd -k {draft} {SERVICE}")
        os.replace(draft, self.keytab)

    def section(self, name, principal=SERVICE, keytab=None):
        return (f'{name} {{\n  com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true\n'
                f'  keyTab="{keytab or self.keytab}" useTicketCache=false principal="{principal}";\n}};\n')

    def jvm_flags(self, path, *sections):
        path.write_text("".join(sections))
        return [*CHEAP_JVM, f"-Djava.security.auth.login.config={path}", f"-Djava.security.krb5.conf={self.configuration}"]


def sasl_client(**options):
    from puresasl.client import SASLClient

    return SASLClient("zk-sasl-md5" if options else "127.0.0.1", "zookeeper", **{"mechanism": "GSSAPI", **options})


def authenticate(session: Session, client):
    """Returns the request with the last token, which the caller sends."""
    token = client.process()
    while not client.complete:
        token = client.process(session.ask("sasl", token or b"")["token"])
    return session.connection.request("sasl", (token,))[1]


def kazoo(addresses):
    """It tries the addresses in their order, and records its `states`."""
    from kazoo.client import KazooClient

    client = KazooClient(addresses, timeout=40, randomize_hosts=False, sasl_options={"mechanism": "GSSAPI"},
                         connection_retry={"max_tries": -1, "delay": 0.05, "max_delay": 0.2},
                         command_retry={"max_tries": -1, "max_delay": 0.2, "deadline": PATIENCE})
    client.states = []
    client.add_listener(client.states.append)
    return started(client, PATIENCE)


@contextlib.contextmanager
def java_clients(kdc, principals):
    """Yields a function that runs one command of `KerberosClients.java` as a principal."""
    flags = kdc.jvm_flags(kdc.folder / "clients.jaas", *(
        kdc.section(f"Client{number}", name, kdc.users) for number, name in enumerate(principals)))
    command = ["java", *flags, f"-Dzookeeper.server.principal={SERVICE}@{REALM}", "-cp",
               zookeeper.class_path("zookeeper", "curator-framework", "curator-recipes", "slf4j-nop"),
               pathlib.Path(__file__).with_name("KerberosClients.java")]
    with killed_afterward(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)) as process:
        def ask(principal, *words):
            print(f"Client{principals.index(principal)}", *words, file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        yield ask

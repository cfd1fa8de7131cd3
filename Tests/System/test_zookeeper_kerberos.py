"""Secured ZooKeeper sites: Kerberos, JKS stores, `sslQuorum`, quorum SASL, and their live migration."""

import base64
import contextlib
import hashlib
import os
import pathlib
import shutil
import ssl
import time
import urllib.request

import pytest
from harness import kdc as kerberos
from harness import migration, zookeeper
from harness.certificates import Authority
from harness.commands import synod
from harness.kdc import CHEAP_JVM, OTHER_REALM, PATIENCE, REALM, SERVICE
from harness.servers import until
from harness.session import Session

long = pytest.mark.skipif(not os.environ.get("SYNOD_LONG_TESTS"), reason="set SYNOD_LONG_TESTS=1")

PRINCIPALS = ALICE, HBASE, NAMENODE, GUEST, BOSS = [
    f"alice@{REALM}", f"hbase/rs1.site.test@{REALM}", f"nn/m-1-a@{REALM}", f"alice@{OTHER_REALM}", f"boss@{REALM}"]
NO_HOST, NO_REALM = {"kerberos.removeHostFromPrincipal": "true"}, {"kerberos.removeRealmFromPrincipal": "true"}
SASL_STEPS = [f"quorum.auth.{name}" for name in ("enableSasl", "learnerRequireSasl", "serverRequireSasl")]
QUORUM_SASL = {**dict.fromkeys(SASL_STEPS, "true"), "quorum.auth.kerberos.servicePrincipal": "zookeeper/_HOST"}
SECRET = "s3cret-word"
DIGEST_MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required"
DIGEST_QUORUM = [f'QuorumServer {{ {DIGEST_MODULE} user_zk="{SECRET}"; }};',
                 f'QuorumLearner {{ {DIGEST_MODULE} username="zk" password="{SECRET}"; }};']


@pytest.fixture(scope="module")
def kdc(tmp_path_factory):
    kerberos.find_python_clients()
    with pytest.MonkeyPatch.context() as patch:
        server = kerberos.KDC(tmp_path_factory.mktemp("kdc"), patch, PRINCIPALS)
        yield server
        server.stop()


@pytest.fixture(scope="module")
def java(kdc):
    with kerberos.java_clients(kdc, PRINCIPALS) as ask:
        yield ask


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    """With `trust.jks`, `server.jks` for this machine, and `other.jks` for another host."""
    made = Authority(tmp_path_factory.mktemp("stores"))
    keytool = ["keytool", *(f"-J{flag}" for flag in CHEAP_JVM), "-noprompt", "-storetype", "JKS", "-storepass", SECRET]
    made.sign("server")
    made.sign("other", names="subjectAltName=DNS:other.test")
    for name in map(made.file, ("server", "other")):
        # These are the ciphers of Java 8.
        kerberos.run("openssl", "pkcs12", "-export", "-legacy", "-in", f"{name}.both.pem", "-certfile", made.path,
                     "-passout", f"pass:{SECRET}", "-out", f"{name}.p12")
        kerberos.run(*keytool, "-importkeystore", "-srckeystore", f"{name}.p12", "-srcstorepass", SECRET,
                     "-destkeystore", f"{name}.jks")
    kerberos.run(*keytool, "-importcert", "-file", made.path, "-keystore", made.file("trust.jks"))
    return made


def stores(authority, key="server.jks"):
    return {"ssl.quorum.keyStore.location": authority.file(key), "ssl.quorum.keyStore.password": SECRET,
            "ssl.quorum.trustStore.location": authority.file("trust.jks"), "ssl.quorum.trustStore.password": SECRET}


@pytest.fixture
def site(kdc, tmp_path, monkeypatch):
    """Makes clusters of either kind from the same files. Synod's servers start with the JVM flags of the last call."""
    def make(settings=(), size=1, kind="synod-cfg", sections=None, flags=()):
        sections = sections or map(kdc.section, ("Server", "QuorumServer", "QuorumLearner"))
        flags = [*kdc.jvm_flags(tmp_path / f"{kind}.jaas", *sections), *flags]
        monkeypatch.setenv("SERVER_JVMFLAGS", " ".join(flags))
        common = {"authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider", "preAllocSize": 64,
                  "admin.enableServer": "false", "fips-mode": "false", "syncLimit": 30}
        return zookeeper.start(kind, size, settings=common | dict(settings), java_flags=flags, encrypts=True)

    return make


def wait_for_log(member, text):
    log = pathlib.Path(member.log)
    until(PATIENCE, lambda: text in log.read_text(), f"the log of {member.name} lacks: {text}")
    assert SECRET not in log.read_text()


def restart(member):
    member.stop()
    member.start()


# Clients

RULES = (r"RULE:[2:$1;$2@$0]([nd]n;.*@\QSITE.TEST\E)s/^.*$/hdfs/RULE:[1:$1@$0](.*@PARTNER.TEST)s/(.*)@.*/guest-$1/"
         r"RULE:[2:$2](rs.*)s/\./_/gDEFAULT")


@pytest.mark.parametrize("kind", ["apache", "synod-cfg"])
@pytest.mark.parametrize("settings, rules, identities", [
    (NO_HOST | NO_REALM, "DEFAULT", ["alice", "hbase", "nn", GUEST, "boss"]),
    ({}, RULES, [ALICE, f"rs1_site_test/rs1.site.test@{REALM}", f"hdfs/m-1-a@{REALM}", f"guest-{GUEST}", BOSS]),
    pytest.param(NO_HOST, "RULE:[2:$2](m.*)s/-//DEFAULT", [ALICE, f"hbase@{REALM}", f"m1-a@{REALM}", GUEST, BOSS], marks=long),
    pytest.param(NO_REALM, "RULE:[2:$1@$0](nn.*)RULE:[1:$1]RULE:[2:$1](base)s/h/x/DEFAULT",
                 ["alice", "hbase/rs1.site.test", NAMENODE, "alice", "boss"], marks=long),
], ids=["short", "rules", "no-host", "no-realm"])
def test_principals_rules_and_acls_give_the_same_results_on_both_servers(kdc, java, site, kind, settings, rules, identities):
    names = sorted({*identities, *PRINCIPALS, "alice", "hbase"})
    flags = [f"-Dzookeeper.security.auth_to_local={rules}", f"-Dzookeeper.superUser={identities[-1]}"]
    with site(settings, kind=kind, flags=flags) as cluster:
        for index, (principal, identity) in enumerate(zip(PRINCIPALS, identities)):
            assert java(principal, "open", cluster.addresses) == "true"
            assert java(principal, "create", f"/own{index}") == "OK"
            assert java(principal, "owner", f"/own{index}") == identity
            assert java(principal, "create", "/invalid", "a/b/c@D") == "INVALIDACL"
            for number, name in enumerate(names):
                assert index or java(principal, "create", f"/{number}", name) == "OK"
                assert java(principal, "set", f"/{number}") == ("OK" if name == identity or principal == BOSS else "NOAUTH")
            java(principal, "close")
            kdc.log_in(principal)
            with kerberos.kazoo(cluster.addresses) as client:
                client.set(f"/own{index}", b"kazoo")


def test_a_request_behind_the_last_token_runs_as_the_principal_whatever_id_the_client_asks_for(kdc, site):
    kdc.log_in(GUEST)
    settings = {"sessionRequireClientSASLAuth": "true", "superUser.1": "boss"}
    with site(settings, sections=[kdc.section("Server", "*")]) as cluster, Session(cluster.addresses) as session:
        client, connection = kerberos.sasl_client(), session.connection
        client.authorization_id = "boss"
        connection.write(kerberos.authenticate(session, client) + connection.request("whoAmI", ())[1])
        assert connection.receive().error == 0
        identities = connection.receive().body
        assert GUEST.encode() in identities and b"boss" not in identities and b"super" not in identities


def refuse(member, token, cause, session=None):
    with contextlib.closing((session or Session(member.address)).connection) as connection:
        assert connection.ask("sasl", token).error == -115
    wait_for_log(member, cause)


def short_ticket(kdc, principal, use):
    """Calls `use` with a ticket that lasts a few seconds, or longer on a slow machine. Returns after its expiry."""
    for seconds in (3, 10, 60):
        try:
            kdc.log_in(principal, "-l", f"{seconds}s")
            expiry, result = time.time() + seconds, use()
        except Exception:
            if seconds == 60:
                raise
            continue
        # Kerberos compares whole seconds, and the server allows a skew of one more.
        time.sleep(max(0, expiry + 3 - time.time()))
        return result


def test_the_log_names_the_cause_of_a_failed_login(kdc, site, tmp_path):
    keytab = shutil.copy(kdc.keytab, tmp_path / "copy.keytab")
    both = kdc.section("Server", keytab=keytab).replace("\n};", f'\n{DIGEST_MODULE} user_ann="{SECRET}"; }};')
    strict = tmp_path / "krb5.conf"
    strict.write_text(kdc.configuration.read_text().replace("rdns", "clockskew = 1\nrdns"))
    with site(sections=[both]) as cluster:
        member = cluster.members[0]
        session = Session(member.address)
        client = kerberos.sasl_client(mechanism="DIGEST-MD5", username="ann", password=SECRET + "x")
        refuse(member, client.process(session.ask("sasl", b"")["token"]), "wrong password for the user ann", session)
        kdc.log_in(ALICE)
        used, stale = kerberos.sasl_client().process(), kerberos.sasl_client().process()
        with Session(member.address) as session:
            session.ask("sasl", used)
        refuse(member, used, "Request is a replay")
        refuse(member, used[:50], "the Kerberos token is malformed")
        refuse(member, used + bytes(128 << 10), "the token exceeds 131072 bytes")

        cluster.settings["java.security.krb5.conf"] = strict
        restart(member)
        expired = short_ticket(kdc, ALICE, lambda: kerberos.sasl_client().process())
        cluster.wait_ready()
        refuse(member, expired, "Ticket expired")
        refuse(member, stale, "Clock skew too great")
        kdc.rotate_keytab()
        kdc.log_in(ALICE)
        refuse(member, kerberos.sasl_client().process(), f"{SERVICE}@{REALM} kvno")


def test_a_server_with_unusable_credentials_names_the_cause_and_exits(kdc, authority, tmp_path):
    tls = {"sslQuorum": "true", **stores(authority)}
    (tmp_path / "cut.jks").write_bytes(pathlib.Path(authority.file("server.jks")).read_bytes()[:900])
    for section, settings, cause in [
        ({"principal": "zookeeper/other"}, {}, f"no entry for zookeeper/other@{REALM}, only for {SERVICE}@{REALM}"),
        ({"keytab": tmp_path / "none"}, {}, "cannot read the keytab"),
        ({}, {"security.auth_to_local": "RULE:[1:$2]"}, "may refer only to $0 to $1"),
        ({}, {"security.auth_to_local": "RULE:[1:$1]s/(a)/$2/"}, "may refer only to $0 to $1"),
        ({}, {"security.auth_to_local": "RULE:[1:$1]/L"}, 'invalid auth_to_local rule at "/L"'),
        ({}, QUORUM_SASL, "there is no section QuorumServer"),
        ({}, tls | {"ssl.quorum.crl": "true"}, "revocation is not checked"),
        ({}, tls | {"ssl.quorum.keyStore.password": SECRET + "x"}, "server.jks: the password is wrong"),
        ({}, tls | {"ssl.quorum.keyStore.location": "cut.jks"}, "truncated or damaged"),
        ({}, tls | {"ssl.quorum.trustStore.location": "none.jks"}, "cannot read none.jks"),
    ]:
        (tmp_path / "jaas").write_text(kdc.section("Server", **section))
        lines = {"dataDir": "data", "clientPort": 0, "java.security.auth.login.config": "jaas", **settings}
        (tmp_path / "zoo.cfg").write_text("".join(f"{name}={value}\n" for name, value in lines.items()))
        done = synod("zookeeper", "zoo.cfg", cwd=tmp_path, timeout=PATIENCE)
        assert done.returncode == 1 and cause in done.stderr and SECRET not in done.stderr, done


def test_a_server_without_kerberos_does_not_load_the_library_and_reads_kafkas_settings(site):
    section = f'Server {{ org.apache.kafka.common.security.plain.PlainLoginModule required user_kafka="{SECRET}"; }};'
    digest = base64.b64encode(hashlib.sha3_256(b"super:word").digest()).decode()
    settings = {"requireClientAuthScheme": "sasl", "DigestAuthenticationProvider.digestAlg": "SHA3-256",
                "DigestAuthenticationProvider.superDigest": f"super:{digest}"}
    with site(settings, sections=[section]) as cluster, Session(cluster.addresses) as session:
        session.ask("create", "/kafka", b"", [(31, ("sasl", "kafka"))], 0)
        session.ask("auth", 0, "digest", b"super:word")
        assert session.stat("/kafka")
        wait_for_log(cluster.members[0], "requireClientAuthScheme=sasl has no effect")
        assert "krb5" not in pathlib.Path(f"/proc/{cluster.members[0].process.pid}/maps").read_text()


def test_sessions_survive_new_tickets_a_new_keytab_a_stopped_kdc_and_the_loss_of_the_leader(kdc, java, site):
    with site(QUORUM_SASL | {"sessionRequireClientSASLAuth": "true"}, 3) as cluster, contextlib.ExitStack() as stack:
        leader = cluster.leader(PATIENCE)
        java(ALICE, "open", cluster.addresses)
        stack.callback(java, ALICE, "close")
        assert [java(ALICE, "create", "/private"), java(ALICE, "lock", "/lock")] == ["OK", "true"]

        def connect():
            client = stack.enter_context(kerberos.kazoo(f"{leader.address},{cluster.addresses}"))
            client.set("/private", b"")
            return client

        def check():
            client.retry(client.set, "/private", b"")
            assert java(ALICE, "set", "/private") == "OK"
            assert (client.client_id, java(ALICE, "session"), client.retry(client.get_children, "/lock")) == before

        client = short_ticket(kdc, ALICE, connect)
        before = client.client_id, java(ALICE, "session"), client.get_children("/lock")
        check()
        kdc.rotate_keytab()
        kdc.log_in(ALICE)
        leader.kill()
        check()
        assert "SUSPENDED" in client.states
        cluster.start(leader)
        kdc.stop()
        stack.callback(kdc.start)
        check()
        connect()


# Servers

def test_a_server_without_the_right_credentials_is_kept_out(kdc, site, authority, tmp_path):
    settings = QUORUM_SASL | {"sslQuorum": "true", **stores(authority)}
    with site(settings, 2) as cluster:
        member, stranger = cluster.members
        good = cluster.settings
        (tmp_path / "hbase").write_text(kdc.section("QuorumServer") + kdc.section("QuorumLearner", HBASE, kdc.users))
        for change, cause in [
            (stores(authority, "other.jks"), "its certificate is for DNS:other.test, not for its address"),
            ({"java.security.auth.login.config": tmp_path / "hbase"}, f"{HBASE} does not name the host of a server"),
            (dict.fromkeys(SASL_STEPS, "false"), "it does not use SASL"),
        ]:
            cluster.settings = good | change
            restart(stranger)
            wait_for_log(member, cause)
        assert not zookeeper.opens_sessions(stranger.address, timeout=1)


def test_reconfig_adds_a_server_with_the_quorum_password_and_a_wrong_one_is_named(site, tmp_path):
    cluster = site(QUORUM_SASL | {"reconfigEnabled": "true", "skipACL": "yes"}, 3, sections=DIGEST_QUORUM)
    new = cluster.members.pop()
    with cluster, Session(cluster.members[0].address) as session:
        cluster.members.append(new)
        new.is_observer = True
        session.ask("reconfig", new.line, None, None, -1)
        cluster.start(new)
        (tmp_path / "wrong").write_text("".join(DIGEST_QUORUM).replace(SECRET, SECRET + "x"))
        cluster.settings["java.security.auth.login.config"] = tmp_path / "wrong"
        restart(new)
        wait_for_log(cluster.members[0], "wrong password for the user zk")
        wait_for_log(new, "the server has rejected the user zk or its password")


@long
@pytest.mark.parametrize("order", [1, -1], ids=["tls-first", "sasl-first"])
def test_zookeepers_rolling_steps_secure_a_running_ensemble(site, authority, order):
    tls = [{"portUnification": "true"}, {"sslQuorum": "true"}, {"portUnification": "false"}]
    first, second = [tls, [{name: "true"} for name in SASL_STEPS]][::order]
    # With two servers, every session needs the connection between the old and the new settings.
    with site(stores(authority), 2, sections=DIGEST_QUORUM) as cluster:
        for step in first + second:
            cluster.settings |= step
            for member in cluster.members:
                restart(member)
                cluster.wait_ready()
        wait_for_log(member, "new peer URLs https://")


def test_the_admin_server_serves_https_and_reloads_its_store(site, authority):
    live = shutil.copy(authority.file("server.p12"), authority.file("live"))
    settings = dict.fromkeys(["admin.enableServer", "admin.forceHttps", "admin.needClientAuth"], "true")
    with site(settings | stores(authority, "live")) as cluster:
        def get(scheme="https", name="other"):
            url = f"{scheme}://127.0.0.1:{cluster.members[0].admin_port}/commands"
            with urllib.request.urlopen(url, context=authority.context(name), timeout=PATIENCE) as response:
                return response.read()

        assert b"/commands/snapshot" in get()
        for options in {"scheme": "http"}, {"name": None}:
            with pytest.raises(OSError):
                get(**options)
        shutil.copy(authority.file("other.jks"), live)
        with pytest.raises(OSError) as failure:
            get()
        assert isinstance(failure.value.reason, ssl.SSLCertVerificationError)
        shutil.copy(authority.file("server.jks"), live)
        assert get()


# Migration

@pytest.mark.parametrize("quorum", ["kerberos", pytest.param("digest", marks=long)])
def test_a_live_migration_keeps_sessions_locks_and_sasl_acls(kdc, java, site, authority, quorum):
    settings = QUORUM_SASL | NO_HOST | NO_REALM
    if quorum == "kerberos":
        old, new_sections = None, None
        settings |= {"sslQuorum": "true", **stores(authority)}
    else:
        old = [kdc.section("Server"), *DIGEST_QUORUM]
        new_sections = [*(text.replace(SECRET, "new") for text in old), old[2].replace("Quorum", "Migration")]
    with contextlib.ExitStack() as stack:
        source = stack.enter_context(site(settings, 3, "apache", old))
        target = stack.enter_context(site(settings, 2, sections=new_sections))
        new = target.members[0]
        kdc.log_in(ALICE)
        client = stack.enter_context(kerberos.kazoo(source.addresses))
        for principal in ALICE, HBASE:
            java(principal, "open", source.addresses)
        assert [java(ALICE, "create", "/private"), java(HBASE, "lock", "/lock")] == ["OK", "true"]
        assert client.Lock("/kazoo").acquire()

        def state():
            locks = [client.retry(client.get_children, path) for path in ("/lock", "/kazoo")]
            return locks, client.client_id, java(ALICE, "session"), java(HBASE, "session")

        before = state()
        migration.start(new, "zookeeper", ",".join(f"127.0.0.1:{member.peer_port}" for member in source.members))
        fence = stack.enter_context(migration.begin(new, "fence", f"--forward-to={target.addresses}"))
        stack.callback(fence.kill)
        until(PATIENCE, lambda: migration.migrate(new, "status", code=None).count("ready") >= 3, "the fence is not ready")
        migration.migrate(new, "cutover", "--yes")
        until(PATIENCE, lambda: not any(member.running for member in source.members), "ZooKeeper still runs")

        assert [java(principal, "set", "/private") for principal in (ALICE, HBASE)] == ["OK", "NOAUTH"]
        client.retry(client.set, "/private", b"")
        assert state() == before
        assert java(ALICE, "lock", "/lock") == "false"
        java(HBASE, "close")
        assert java(ALICE, "lock", "/lock") == "true"
        java(ALICE, "close")

"""A Synod cluster that follows another one, with all four APIs."""

import contextlib
import json
import shutil
import signal
import socket
import subprocess
import threading
import time
from pathlib import Path

import pytest
from harness import migration, places
from harness.admin import admin, findings, refusal
from harness.four_apis import APIS, Writers, client
from harness.gateway import GatewayError
from harness.migration import PATIENCE, migrate
from harness.secured import ETCD_PASSWORD, Mix, Secured, request
from harness.servers import until
from harness.zookeeper import opens_sessions
from test_joining import log, put, refused, wait_for_log
from test_scheduled_backups import synod
from test_store_repair import metric

REPLACED = "has been replaced by its promoted standby"
UNRELATED = "is not this cluster's primary, and it keeps running"
LISTENING_SECONDS = 3


class Standby(Secured):
    """Its first member is created from the primary, and the others join it."""

    def __init__(self, source, *options, size=1, flags=(), name=None):
        super().__init__(Mix(), size=size, flags=flags)
        first = self.members[0]
        first.name = name or first.name
        own = [f"--name={first.name}", f"--initial-advertise-peer-urls={first.peer_url}"]
        assert "created the standby" in migrate(first, "start", "--from=synod", f"--source={source}", *own, *options)
        first.told = own[1:]
        for member in self.members[1:]:
            member.told = [f"--join=127.0.0.1:{first.peer_port}"]

    def wait_ready(self, timeout=PATIENCE, members=None):
        for member in self.members:
            migration.wait_until_following(member)


def addresses(cluster):
    return ",".join(f"127.0.0.1:{member.ports['admin']}" for member in cluster.members)


def counters(member):
    found = {api: int(client(api, member).read("load")["key"]) for api in APIS if api != "chubby"}
    endpoint = f"--endpoints=127.0.0.1:{member.ports['chubby']}"
    return found | {"chubby": int(synod("chubby", "cat", endpoint, "/ls/local/load/key").stdout)}


def test_a_standby_follows_all_apis_and_takes_over_without_a_loss():
    with Secured(Mix(), size=3) as primary:
        old = primary.leader()
        with Writers(old) as writers, Standby(addresses(primary), size=3) as standby:
            new = standby.members[0]
            with pytest.raises(GatewayError, match="read-only"):
                new.gateway.put("own", "x")
            assert not opens_sessions(f"127.0.0.1:{new.ports['zookeeper']}")
            second = synod("migrate", "start", "--from=synod", f"--source={addresses(primary)}", f"--data-dir={new.directory}2")
            assert "already has a standby" in second.stderr

            leader = standby.leader()
            leader.kill()
            leader.start()
            standby.wait_ready()
            assert "no differences in the data of all APIs" in migrate(new, "verify")
            assert "all of its writes have arrived" in migrate(new, "cutover", "--yes")
            with pytest.raises(GatewayError, match="read-only"):
                old.gateway.put("late", "x")
            with pytest.raises(GatewayError, match="read-only"):
                old.gateway.range("stale")
            assert ("error", "standby") in findings(old)
            for member in primary.members:
                member.kill()
            last = {api: len(writers.acknowledged[api]) - 1 for api in APIS}
            found = counters(standby.leader())
            assert all(0 < last[api] <= found[api] <= last[api] + 1 for api in APIS), (last, found)
            assert new.gateway.put("own", "x")


def test_a_standby_is_promoted_without_its_primary_and_needs_no_password_of_it(tmp_path):
    (tmp_path / "password").write_text(ETCD_PASSWORD)
    with Secured(Mix(etcd="users")) as primary:
        old = primary.members[0]
        primary.enable_etcd_users(lambda path, body: primary.ask("etcd", "POST", path, body))
        with Standby(addresses(primary), "--source-user=root", f"--source-password-file={tmp_path}/password") as standby:
            new = standby.members[0]
            (tmp_path / "password").unlink()
            assert request(old.ports["admin"], "GET", "/admin/v1/standby/log", token="Standby guess")[0] == 403
            assert primary.ask("etcd", "POST", "/v3/kv/put", {"key": "YQ=="}, primary.etcd_token)[0] == 200
            migrate(new, "verify")
            old.signal(signal.SIGSTOP)
            until(PATIENCE, lambda: metric(new, "synod_migration_lag_seconds") >= 3, "the lag does not grow")
            assert "accepts writes after revision" in migrate(new, "cutover", "--yes", "--force")
            status, body, _ = standby.ask("etcd", "POST", "/v3/kv/put", {"key": "YQ=="}, primary.etcd_token)
            assert status == 200 and int(json.loads(body)["header"]["revision"]) > 10**12, "the revision has not jumped"


def test_a_standby_follows_the_tenant_limits_of_its_primary():
    def stored(member):
        rows = admin(member, "settings", "list")["settings"]
        return {row["name"]: row["value"] for row in rows if row["source"] == "cluster"}

    with Secured(Mix()) as primary:
        old = primary.members[0]
        admin(old, "settings", "set", "api-quota-bytes", "consul=100MB")
        with Standby(addresses(primary)) as standby:
            new = standby.members[0]
            admin(old, "settings", "set", "cluster-size", "3")
            admin(old, "settings", "reset", "api-quota-bytes")
            admin(old, "settings", "set", "prefix-quota-bytes", "etcd:/logs/=100MB")
            until(PATIENCE, lambda: stored(new) == {"prefix-quota-bytes": "etcd:/logs/=100MB"}, "the settings differ")
            assert "from its primary" in refusal(new, "settings", "reset", "prefix-quota-bytes")
            migrate(new, "cutover", "--yes")
            admin(new, "settings", "reset", "prefix-quota-bytes")
            assert stored(new) == {}


def test_a_primary_keeps_a_bounded_backlog_and_can_detach_its_standby():
    with Secured(Mix()) as primary, Standby(addresses(primary), "--backlog-bytes=1048576") as standby:
        old, new = primary.members[0], standby.members[0]
        new.kill()
        old.gateway.put("kept", "x" * 500_000)
        old.kill()
        old.start()
        primary.wait_ready()
        assert metric(old, "synod_standby_backlog_bytes") > 500_000
        new.start()
        until(PATIENCE, lambda: metric(old, "synod_standby_backlog_bytes") == 0, "the standby acknowledges nothing")
        assert new.gateway.range("kept", serializable=True)["count"] == "1"

        new.kill()
        for _ in range(3):
            old.gateway.put("dropped", "x" * 500_000)
        assert "standby lost" in migrate(old, "status", code=1) and metric(old, "synod_standby_backlog_bytes") == 0
        new.start()
        until(PATIENCE, lambda: "no longer has" in (migration.status(new).get("problem") or ""), "the loss is not reported")
        assert "no migration and no standby" in migrate(old, "abort", "--yes")
        assert "may have later writes" in migrate(new, "cutover", "--yes", "--force")
        wait_for_log(new, UNRELATED)
        old.gateway.put("detached", "x")


def test_a_forced_promotion_stops_the_primary_when_it_returns_but_not_a_restored_copy(tmp_path):
    with Secured(Mix(), size=3) as primary, Standby(addresses(primary)) as standby:
        new, (first, *others) = standby.members[0], primary.members
        backup = synod("admin", "backup", f"{tmp_path}/backup", f"--data-dir={first.directory}")
        assert backup.returncode == 0, backup.stderr
        # After a kill, the stores might lack the attachment until the members have a leader.
        for member in primary.members:
            member.stop()
        assert "primary will be stopped" in migrate(new, "cutover", "--force", code=2)
        migrate(new, "cutover", "--yes", "--force")
        new.kill()
        Path(new.log).write_text("")
        new.start()
        until(PATIENCE, lambda: log(new).count("does not take the order") == 3, "the calls end with a restart")

        # The first member returns without a quorum.
        for members in [first], others:
            for member in members:
                Path(member.log).write_text("")
                member.start()
            for member in members:
                refused(member, REPLACED)
                assert "serving clients" not in log(member)

        shutil.rmtree(first.directory)
        first.told = [f"--initial-cluster={first.name}={first.peer_url}", f"--initial-advertise-peer-urls={first.peer_url}"]
        restore = synod("restore", f"{tmp_path}/backup", f"--name={first.name}", f"--data-dir={first.directory}", *first.told)
        assert restore.returncode == 0, restore.stderr
        first.start()
        wait_for_log(new, UNRELATED)
        put(first)


def test_a_member_that_has_missed_the_detachment_of_a_standby_cannot_stop_its_cluster():
    with Secured(Mix(), size=3) as primary, Standby(addresses(primary)) as standby:
        new, (stale, *others) = standby.members[0], primary.members
        new.kill()
        stale.stop()
        put(others[0])
        migrate(others[0], "abort", "--yes")
        new.start()
        until(PATIENCE, lambda: "not attached" in (migration.status(new).get("problem") or ""), "the standby does not start")
        migrate(new, "cutover", "--yes", "--force")

        # The others get its announcement when they continue, and it gets no leader.
        for member in others:
            member.signal(signal.SIGSTOP)
        stale.start()
        wait_for_log(stale, REPLACED)
        for member in others:
            member.signal(signal.SIGCONT)
        refused(stale, REPLACED)
        for member in others:
            put(member)


def test_a_planned_cutover_leaves_the_primary_running_and_can_be_undone_there():
    with Secured(Mix()) as primary, Standby(addresses(primary)) as standby:
        old, new = primary.members[0], standby.members[0]
        migrate(new, "cutover", "--yes")
        old.kill()
        old.start()
        # A starting primary listens for a promoted standby first.
        until(PATIENCE, lambda: log(old).count("serving clients") == 2, "the fenced primary does not serve")
        assert "no migration and no standby" in migrate(old, "abort", "--yes")
        put(old)


def test_an_aborted_standby_detaches_itself():
    with Secured(Mix()) as primary, Standby(addresses(primary)) as standby:
        assert "run the command on its standby" in migrate(primary.members[0], "cutover", "--yes", code=1)
        assert "aborted" in migrate(standby.members[0], "abort", "--yes")
        assert "no migration and no standby" in migrate(primary.members[0], "status")


@contextlib.contextmanager
def relay_to(member, requests, alter):
    """The address of a relay to the admin port for so many requests. It sends `alter(number, response)` for each response."""

    def relay():
        with listener:
            for number in range(requests):
                with listener.accept()[0] as inward, socket.create_connection(("127.0.0.1", member.ports["admin"])) as outward:
                    with inward.makefile("rb") as lines:
                        outward.sendall(b"".join(iter(lines.readline, b"\r\n")) + b"\r\n")
                    with outward.makefile("rb") as stream:
                        response = stream.read()
                    inward.sendall(alter(number, response))

    listener = socket.create_server(("127.0.0.1", 0))
    listener.settimeout(PATIENCE)
    thread = threading.Thread(target=relay, daemon=True)
    address = f"127.0.0.1:{listener.getsockname()[1]}"
    thread.start()
    yield address
    thread.join(PATIENCE)


def failing_member(member, responses):
    """A relay that goes away after the request whose response is one too many."""
    return relay_to(member, responses + 1, lambda number, response: response if number < responses else b"")


@pytest.mark.parametrize(("responses", "has_other_member", "stays"), [(1, True, True), (2, True, False), (2, False, True)])
def test_a_failed_start_detaches_its_standby_or_says_that_it_could_not(tmp_path, responses, has_other_member, stays):
    with Secured(Mix()) as primary, failing_member(primary.members[0], responses) as failing:
        sources = [failing, addresses(primary)] if has_other_member else [failing]
        failed = synod("migrate", "start", "--from=synod", f"--source={','.join(sources)}", f"--data-dir={tmp_path}/standby")
        assert failed.returncode == 1
        assert ("run synod migrate abort on the source" in failed.stderr) == stays
        assert ("no migration and no standby" not in migrate(primary.members[0], "status")) == stays


@pytest.mark.parametrize("signals", [[signal.SIGINT], [signal.SIGTERM], [signal.SIGHUP] * 2], ids=["INT", "TERM", "HUP"])
def test_an_interrupted_start_detaches_its_standby_and_leaves_no_directory(tmp_path, signals):
    is_downloading, is_interrupted = threading.Event(), threading.Event()

    def delay_backup(request, response):
        if request == 2:
            is_downloading.set()
            is_interrupted.wait(PATIENCE)
        return response

    with Secured(Mix()) as primary, relay_to(primary.members[0], 3, delay_backup) as relay:
        words = ["migrate", "start", "--from=synod", f"--source={relay},{addresses(primary)}", f"--data-dir={tmp_path}/standby"]
        # A test run in the background of a shell ignores SIGINT, and the command would inherit that.
        with subprocess.Popen(["env", "--default-signal", places.synod(), *words], stderr=subprocess.PIPE, text=True) as start:
            assert is_downloading.wait(PATIENCE)
            notices = []
            for number in signals:
                start.send_signal(number)
                notices.append(start.stderr.readline())
            is_interrupted.set()
            assert all("Stopping" in notice for notice in notices)
            assert "no standby was created" in start.stderr.read()
        assert start.returncode == 1
        assert "no migration and no standby" in migrate(primary.members[0], "status")
        assert not (tmp_path / "standby").exists()


def test_a_primary_gives_up_the_backlog_before_it_refuses_writes():
    with Secured(Mix(), flags=[f"--quota-backend-bytes={16 << 20}"]) as primary, Standby(addresses(primary)) as standby:
        old = primary.members[0]
        standby.members[0].kill()
        for number in range(60):
            revision = old.gateway.put(f"key{number % 3}", "v" * 400_000)
            old.gateway.call("/v3/kv/compaction", {"revision": revision, "physical": True})
        assert metric(old, "synod_standby_lost") == 1 and ("error", "standby") in findings(old)


def test_a_promotion_keeps_the_term_and_the_consul_services_of_the_servers():
    with Secured(Mix()) as primary:
        old = primary.members[0]
        for _ in range(3):
            old.kill()
            old.start()
            primary.wait_ready()
        assert primary.ask("consul", "PUT", "/v1/agent/service/register", {"Name": "web"})[0] == 200
        term = int(old.gateway.status()["raftTerm"])
        with Standby(addresses(primary), name="other") as standby:
            new = standby.members[0]
            migrate(new, "cutover", "--yes")
            assert int(new.gateway.status()["raftTerm"]) > term

            def nodes(service):
                return [row["Node"] for row in json.loads(standby.ask("consul", "GET", f"/v1/catalog/service/{service}")[1])]

            until(PATIENCE, lambda: nodes("consul") == ["other"], "the standby's server does not replace the primary's")
            assert nodes("web") == [old.name]


def test_a_wiped_member_of_a_replaced_primary_opens_no_session_before_the_standby_could_call():
    with Secured(Mix(), size=3) as primary, Standby(addresses(primary)) as standby:
        new, wiped = standby.members[0], primary.members[0]
        for member in primary.members:
            member.stop()
        migrate(new, "cutover", "--yes", "--force")
        # Its call would stop the primary at some moment within the time for which the members listen.
        new.kill()
        shutil.rmtree(wiped.directory)
        started = time.monotonic()
        for member in primary.members:
            member.start()
        until(PATIENCE, lambda: opens_sessions(f"127.0.0.1:{wiped.ports['zookeeper']}"), "the member opens no session")
        assert time.monotonic() - started >= LISTENING_SECONDS

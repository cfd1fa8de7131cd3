"""`synod restore --to` recovers a destroyed cluster from its scheduled backups and its change archive.

SYNOD_TEST_S3_ENDPOINT names an S3 server with an empty bucket `bucket` and the keys of `harness.s3`, in place of the built-in one."""

import datetime
import os
import random
import re
import shutil
import time

import pytest
from harness import s3
from harness.admin import admin, findings
from harness.commands import synod
from harness.four_apis import APIS, Writers, client
from harness.gateway import decode
from harness.secured import Mix, Secured
from harness.servers import metric, until

ARCHIVED = "synod_archive_last_success_timestamp_seconds"
# The interval, and the time that an upload may take on a busy machine.
MAX_LOSS_SECONDS = 1 + 1.5


def restore(server, source, *flags, code=0):
    """Gives every member of a stopped cluster the restored data, and returns what the last command printed."""
    for member in server.members:
        shutil.rmtree(member.directory, ignore_errors=True)
        done = synod("restore", source, *flags, *member.restore_flags)
        assert done.returncode == code and os.path.exists(member.directory) == (code == 0), done
    return done.stdout + done.stderr


def counters(server):
    leader = server.leader()
    found = {api: int(client(api, leader).read("load")["key"]) for api in APIS if api != "chubby"}
    return found | {
        "chubby": int(synod("chubby", "cat", f"--endpoints=127.0.0.1:{leader.ports['chubby']}", "/ls/local/load/key").stdout)
    }


def wait_until_archived(member):
    due = time.time() + 1
    until(30, lambda: metric(member, ARCHIVED) >= due, "the changes are not archived")


def test_a_destroyed_cluster_comes_back_from_s3_at_its_latest_state_and_at_any_revision(monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", s3.ACCESS_KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", s3.SECRET_KEY)
    with s3.Bucket(page_size=1000) as bucket:
        source = ["s3://bucket/site", "--backup-s3-endpoint=" + os.environ.get("SYNOD_TEST_S3_ENDPOINT", bucket.url)]
        flags = [f"--backup-to={source[0]}", source[1], "--backup-interval=3s", "--archive-interval=1s"]
        with Secured(Mix(), size=3, flags=flags) as server:
            with Writers(server.leader()) as load:
                first = admin(server.members[0], "status")["revision"]
                end = time.time() + 7
                until(
                    60,
                    lambda: time.time() > end and all(len(each) > 100 for each in load.acknowledged.values()),
                    "there is no load",
                )
                # The revision of each acknowledged write, by the cluster's own record.
                revisions = {
                    api: sorted(
                        each["revision"]
                        for each in admin(
                            server.members[0],
                            "history",
                            f"--api={api}",
                            f"{load.clients[api].root}load/key",
                            "--limit=10000",
                        )["changes"]
                    )
                    for api in APIS
                }
                assert not load.errors
                destroyed = time.time()
                server.kill()
            server.flags = []
            said = restore(server, *source, "--to=latest")
            server.start()
            for api, number in counters(server).items():
                lost = load.acknowledged[api][number + 1 :]
                print(f"{api}: lost the writes of the last {destroyed - lost[0] if lost else 0:.2f} s")
                assert not lost or destroyed - lost[0] < MAX_LOSS_SECONDS
            last = min(int(re.search(r"revision (\d+)", said)[1]), *(each[-1] for each in revisions.values()))

        with Secured(Mix()) as single:
            for revision in random.Random(57).sample(range(first, last), 10):
                single.members[0].kill()
                assert f"revision {revision}," in restore(single, *source, f"--to={revision}")
                single.start(single.members[0])
                # The first write of each API stored -1.
                assert counters(single) == {api: sum(each <= revision for each in revisions[api]) - 2 for api in APIS}


def test_a_time_is_restored_and_a_torn_or_missing_segment_is_reported(tmp_path):
    with Secured(Mix(), flags=[f"--backup-to={tmp_path}", "--archive-interval=1s"]) as server:
        member, moments = server.members[0], []
        for number in range(3):
            wait_until_archived(member)
            moments.append(datetime.datetime.now(datetime.UTC))
            until(
                5,
                lambda: datetime.datetime.now(datetime.UTC) - moments[-1] > datetime.timedelta(milliseconds=2),
                "no time passes",
            )
            revision = member.gateway.put("key", str(number))
        # A stop archives what is left.
        assert member.stop() == 0
        server.flags = []
        assert f"revision {revision}," in restore(server, tmp_path, "--to=latest")
        assert f"revision {revision - 1}," in restore(server, tmp_path, f"--to={moments[2].isoformat()}")
        assert f"use --to={revision}" in restore(server, tmp_path, f"--to={revision + 1}", code=1)
        assert "add --to=latest" in restore(server, tmp_path, code=2)

        segment = next(
            each
            for each in sorted(tmp_path.glob("*.archive"))
            if f"up to revision {revision - 1} " in synod("backup", "verify", each).stdout
        )
        segment.write_bytes(segment.read_bytes()[:-3])
        assert synod("backup", "verify", segment).returncode == 1
        assert f"{segment.name} is damaged" in restore(server, tmp_path, "--to=latest", code=1)
        segment.unlink()
        said = restore(server, tmp_path, "--to=latest", code=1)
        assert "an archive segment is missing" in said and f"use --to={revision - 2}" in said


def test_a_gap_in_the_archive_is_closed_by_a_backup_and_failures_are_reported(tmp_path):
    folder = tmp_path / "backups"

    def point_folder_at(target):
        (tmp_path / "link").symlink_to(target)
        (tmp_path / "link").replace(folder)

    (tmp_path / "directory").mkdir()
    (tmp_path / "file").touch()
    point_folder_at("directory")
    flags = [f"--backup-to={folder}", "--archive-interval=1s"]
    with Secured(Mix(), flags=flags) as server:
        member = server.members[0]
        wait_until_archived(member)
        for settings in [], flags:
            server.flags = settings
            server.restart(member)
            revision = member.gateway.put("key", "value")
        until(30, lambda: list(folder.glob(f"*-r{revision}.backup")), "no backup follows the gap")

        # The server would create a missing directory again, so a file takes its place in one step.
        point_folder_at("file")
        revision = member.gateway.put("key", "later")
        until(30, lambda: ("error", "archive") in findings(member), "doctor does not report the failure")
        point_folder_at("directory")
        wait_until_archived(member)
        assert "archive" not in [check for _, check in findings(member)]
        member.kill()
        assert f"revision {revision}," in restore(server, folder, "--to=latest")


def test_a_revision_includes_the_commands_after_it_that_take_none(tmp_path):
    with Secured(Mix(), flags=[f"--backup-to={tmp_path}", "--archive-interval=1s", "--backup-interval=2s"]) as server:
        member = server.members[0]
        for api in APIS:
            client(api, member).create("app", {"key": "value"})
        revision = member.gateway.put("key", "value")
        until(30, lambda: list(tmp_path.glob(f"*-r{revision}.backup")), "there is no backup")
        member.gateway.call("/v3/auth/user/add", {"name": "ann", "password": "pw"})
        assert member.stop() == 0
        server.flags, clusters = [], set()
        for backup in sorted(tmp_path.glob("*.backup"), reverse=True):
            for target in "latest", revision:
                clusters.add(re.search(r"cluster ID (\w+)", restore(server, tmp_path, f"--to={target}"))[1])
            backup.unlink()
        assert len(clusters) == 1, "the state depends on the backup or on the form of the target"
        server.start(member)
        assert member.gateway.call("/v3/auth/user/list", {})["users"] == ["ann"]


def test_an_archive_of_release_0_4_restores(tmp_path):
    """That release has stored a backup, and then archived ten puts of `key` with the values 0 to 9, at the revisions 2 to 11."""
    shutil.unpack_archive(os.path.join(os.path.dirname(__file__), "released", "0.4.0-archive.tar.gz"), tmp_path)
    assert "is intact" in synod("backup", "verify", tmp_path).stdout
    with Secured(Mix()) as server:
        for target, value in ("latest", b"9"), ("5", b"3"):
            server.members[0].kill()
            restore(server, tmp_path, f"--to={target}")
            server.start(server.members[0])
            assert decode(server.members[0].gateway.range("key")["kvs"][0]["value"]) == value


def test_an_emptied_destination_gets_a_new_backup(tmp_path):
    with Secured(Mix(), flags=[f"--backup-to={tmp_path}", "--archive-interval=0"]):
        for _ in range(2):
            until(30, lambda: list(tmp_path.glob("*.backup")), "there is no backup")
            next(tmp_path.glob("*.backup")).unlink()


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["--to=soon"], "expected a revision"),
        (["--to=5"], "has no scheduled backup"),
        (["--from-cluster=ff"], "no effect without --to"),
    ],
)
def test_a_restore_says_what_it_cannot_use(flags, message, tmp_path):
    assert message in synod("restore", tmp_path, *flags, f"--data-dir={tmp_path / 'new'}").stderr

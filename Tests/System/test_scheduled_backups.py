"""Members take backups on a schedule, to a directory or to S3, and `synod backup verify` checks the files."""

import json
import os
import re
import subprocess

import pytest
from harness import s3
from harness.admin import admin, findings
from harness.commands import synod
from harness.consul import Client
from harness.secured import Mix, Secured
from harness.servers import Cluster, log, metric, until, wipe

LAST_SUCCESS = "synod_backup_last_success_timestamp_seconds"


def revision_of(name):
    return int(str(name).rsplit("-r", 1)[1].removesuffix(".backup"))


def test_backups_are_rotated_and_can_be_restored(tmp_path):
    folder = tmp_path / "new" / "backups"
    with Cluster("synod", 1, [f"--backup-to={folder}", "--backup-interval=1s", "--backup-keep=2"]) as cluster:
        member = cluster.members[0]
        until(20, lambda: list(folder.glob("*.backup")), "there is no backup")
        (folder / "notes.backup").write_text("not a scheduled backup")
        revision = member.gateway.put("greeting", "hello")
        until(20, lambda: [revision_of(each) for each in folder.glob("m1-*.backup")] == [revision] * 2, "there are not two")
        assert metric(member, LAST_SUCCESS) > 0 and "backup" not in [check for _, check in findings(member)]
        assert member.stop() == 0
    assert (folder / "notes.backup").exists()
    newest = max(folder.glob("m1-*.backup"))
    assert newest.stat().st_mode & 0o777 == 0o600
    assert json.loads(synod("backup", "verify", "--json", newest).stdout)["revision"] == revision
    assert f"revision {revision}" in synod("restore", newest, f"--data-dir={tmp_path / 'restored'}").stdout

    content = newest.read_bytes()
    for damaged in content[:-1], content[:50] + bytes([content[50] ^ 1]) + content[51:], b"":
        (tmp_path / "damaged").write_bytes(damaged)
        assert synod("backup", "verify", tmp_path / "damaged").returncode == 1


def test_a_restart_keeps_the_schedule(tmp_path):
    with Cluster("synod", 1, [f"--backup-to={tmp_path}"]) as cluster:
        member = cluster.members[0]
        until(20, lambda: metric(member, LAST_SUCCESS) > 0, "there is no backup")
        taken = metric(member, LAST_SUCCESS)
        member.gateway.put("a", "b")
        member.kill()
        member.start()
        until(20, lambda: metric(member, LAST_SUCCESS) > 0, "the earlier backup is not found")
        assert metric(member, LAST_SUCCESS) == taken and len(list(tmp_path.iterdir())) == 1


def test_a_cluster_that_starts_empty_keeps_the_backups_of_its_lost_data(tmp_path):
    with Cluster("synod", 1, [f"--backup-to={tmp_path}", "--backup-interval=1s", "--backup-keep=1"]) as cluster:
        member = cluster.members[0]

        def write_and_wait(count):
            revision = max(member.gateway.put("key", str(number)) for number in range(count))
            until(20, lambda: list(tmp_path.glob(f"*-r{revision}.backup")), "there is no backup")
            return revision

        lost = write_and_wait(5)
        wipe(member)
        member.start()
        until(20, lambda: "may have lost data" in log(member), "there is no warning")
        assert ("warning", "lost-data") in findings(member)
        replaced = write_and_wait(10)
        write_and_wait(1)
        until(20, lambda: not list(tmp_path.glob(f"*-r{replaced}.backup")), "old backups are not deleted")
        assert list(tmp_path.glob(f"*-r{lost}.backup"))


def test_a_member_without_a_quorum_keeps_its_backups_and_says_why(tmp_path):
    with Cluster("synod", 2, [f"--backup-to={tmp_path}", "--backup-interval=1s", "--backup-keep=1"]) as cluster:
        first, second = cluster.members
        until(20, lambda: list(tmp_path.glob("m1-*.backup")) and list(tmp_path.glob("m2-*.backup")), "there are no backups")
        second.kill()
        until(30, lambda: metric(first, "synod_backup_failures_total") > 0, "no backup fails")
        assert any("quorum" in each["problem"] for each in admin(first, "doctor", code=1)["findings"] if each["check"] == "backup")
        assert list(tmp_path.glob("m1-*.backup")) and list(tmp_path.glob("m2-*.backup"))


def test_s3_receives_small_and_multipart_backups_and_its_failures_are_reported(tmp_path, monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", s3.ACCESS_KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", s3.SECRET_KEY)
    flags = ["--backup-to=s3://bucket/a=b", "--backup-interval=1s", "--backup-keep=2"]
    with s3.Bucket() as bucket, Cluster("synod", 1, [*flags, f"--backup-s3-endpoint={bucket.url}/"]) as cluster:
        member = cluster.members[0]

        def revisions():
            return [revision_of(key) for key in list(bucket.objects)]

        until(20, lambda: len(revisions()) == 2, "there are no backups")
        bucket.secret = "rotated"
        until(20, lambda: "SignatureDoesNotMatch: Check your key." in log(member), "the refusal is not logged")
        revision = max(member.gateway.put(f"key{number}", os.urandom(500_000).hex()) for number in range(18))
        bucket.secret, bucket.fails_completions = s3.SECRET_KEY, True
        until(30, lambda: bucket.aborted and "InternalError" in log(member), "the failed upload is not aborted")
        assert revision not in revisions()
        bucket.fails_completions = False
        until(30, lambda: revisions() == [revision] * 2, "the old backups are not replaced")
        member.kill()
        assert all(key.startswith("a=b/m1-") for key in bucket.objects) and s3.SECRET_KEY not in log(member)
        (tmp_path / "file").write_bytes(bucket.objects[max(bucket.objects)])
    assert f"intact backup of revision {revision}" in synod("backup", "verify", tmp_path / "file").stdout


@pytest.mark.parametrize(("flags", "message"), [
    (["--backup-keep=3"], "no effect without --backup-to"),
    (["--backup-to=a", "--backup-s3-region=b"], "no effect without --backup-to=s3://"),
    (["--backup-to=a", "--backup-keep=0"], "from 1 to 10000"),
    (["--backup-to=a", "--backup-interval=0"], "at least 1s"),
    (["--backup-to=gs://a"], "a directory or s3://"),
    (["--backup-to=s3://a"], "AWS_ACCESS_KEY_ID"),
    (["--admin-ca-file=a"], "no effect without an address in --listen-admin"),
])
def test_a_setting_that_would_not_take_effect_stops_the_start(flags, message, tmp_path):
    done = synod("serve", *flags, cwd=tmp_path, env={})
    assert done.returncode == 1 and message in done.stderr


def test_an_etcd_snapshot_warns_of_the_data_that_it_leaves_out():
    with Secured(Mix()) as server:
        server.ask("etcd", "POST", "/v3/maintenance/snapshot", {})
        assert "leaves out" not in log(server.members[0])
        Client(server.ports["consul"]).put("kv/a", "b")
        server.ask("etcd", "POST", "/v3/maintenance/snapshot", {})
        until(10, lambda: "has data of consul" in server.log(), "there is no warning")


def test_an_etcd_snapshot_keeps_the_revision_that_other_apis_have_reached(tmp_path):
    with Secured(Mix()) as server:
        before = server.members[0].gateway.put("a", "b")
        for number in range(20):
            Client(server.ports["consul"]).put("kv/a", str(number))
        subprocess.run(["etcdctl", f"--endpoints=127.0.0.1:{server.ports['etcd']}", "snapshot", "save", tmp_path / "file"],
                       check=True, capture_output=True, timeout=60)
    said = synod("restore", tmp_path / "file", f"--data-dir={tmp_path / 'restored'}").stdout
    assert int(re.search(r"revision (\d+)", said)[1]) >= before + 20

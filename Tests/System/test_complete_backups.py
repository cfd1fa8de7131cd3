"""A backup or an archive that lacks an acknowledged write says so, and retention keeps what a restore needs."""

import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import s3
from harness.admin import admin
from harness.commands import synod
from harness.secured import Mix, Secured, request
from harness.servers import Cluster, free_port, log, metric, until
from test_point_in_time import wait_until_archived

needs_age = pytest.mark.skipif(not shutil.which("age-keygen"), reason="age is not installed")


def new_key(path):
    subprocess.run(["age-keygen", "-o", f"{path}.new"], check=True, capture_output=True)
    os.replace(f"{path}.new", path)


def test_a_member_without_a_quorum_gives_a_backup_only_as_a_stale_one(tmp_path):
    server, admin_server = Secured(Mix(), size=3), free_port()
    member, *others = server.members
    member.flags.append(f"--zookeeper-admin-address=127.0.0.1:{admin_server}")
    directory = f"--data-dir={member.directory}"
    commands = {
        "endpoint": ["backup", f"--endpoint={member.endpoint}"],
        "directory": ["backup", directory],
        "admin": ["admin", "backup", directory],
        "consul": ["consul", "snapshot", "save", f"-http-addr=127.0.0.1:{member.ports['consul']}"],
    }

    def save(name, *flags):
        return synod(*commands[name], *flags, tmp_path / name)

    with server, ThreadPoolExecutor(8) as pool:
        others[0].gateway.put("balance", "old-value")
        assert [save(name).stderr for name in commands] == [""] * len(commands)
        assert b"old-value" in (tmp_path / "directory").read_bytes()
        for name in commands:
            (tmp_path / name).unlink()
        assert member.stop() == 0
        server.wait_ready(members=others)
        others[0].gateway.put("balance", "new-value", timeout=20)
        stopped = save("directory")
        assert stopped.returncode == 1 and "--stale" in stopped.stderr
        assert save("directory", "--stale").returncode == 0
        (tmp_path / "directory").unlink()

        for other in others:
            other.kill()
        member.start()
        until(30, lambda: member.gateway.range("balance", serializable=True, timeout=2), "the member does not serve")
        until(30, lambda: save("consul", "-stale").returncode == 0, "Consul's API gives no stale snapshot")
        (tmp_path / "consul").unlink()
        etcdctl = ["etcdctl", f"--endpoints={member.endpoint}", "snapshot", "save", tmp_path / "etcd"]
        etcd = pool.submit(subprocess.run, etcdctl, capture_output=True, text=True, timeout=60)
        zookeeper = pool.submit(request, admin_server, "GET", "/commands/snapshot", token="digest any:body")
        for done in [*pool.map(save, commands), etcd.result()]:
            assert done.returncode != 0 and "-stale" in done.stderr, done
        assert zookeeper.result()[0] == 503 and b"--stale" in zookeeper.result()[1]
        assert not any((tmp_path / name).exists() for name in [*commands, "etcd"])
        for name in "endpoint", "directory", "admin":
            assert save(name, "--stale").returncode == 0 and b"old-value" in (tmp_path / name).read_bytes()
        assert server.ask("etcd", "GET", "/synod/backup?stale=maybe")[0] == 400


@pytest.mark.parametrize("place", ["directory", pytest.param("encrypted bucket", marks=needs_age)])
def test_missing_last_segments_are_reported_and_the_rest_can_be_restored(place, tmp_path, monkeypatch):
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", s3.ACCESS_KEY)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", s3.SECRET_KEY)
    folder = tmp_path / "backups"
    with s3.Bucket() as bucket:
        source, flags = folder, []
        if place != "directory":
            new_key(tmp_path / "key")
            source, flags = "s3://bucket", [f"--backup-s3-endpoint={bucket.url}", f"--backup-key-file={tmp_path / 'key'}"]

        def names(suffix):
            return {name for name in (list(bucket.objects) if flags else os.listdir(folder)) if name.endswith(suffix)}

        def restore(target):
            return synod("restore", source, *flags, f"--to={target}", f"--data-dir={tmp_path / 'restored'}")

        with Cluster("synod", 1, [f"--backup-to={source}", "--archive-interval=1s", *flags]) as cluster:
            [member] = cluster.members
            until(30, lambda: names(".backup"), "there is no backup")
            revision = member.gateway.put("balance", "old")
            wait_until_archived(member)
            early = names(".archive")
            member.gateway.put("balance", "new")
            assert member.stop() == 0
        assert synod("backup", "verify", source, *flags).returncode == 0
        for name in names(".archive") - early:
            bucket.objects.pop(name) if flags else (folder / name).unlink()
        verified, latest = synod("backup", "verify", source, *flags), restore("latest")
        assert verified.returncode == 1 and "the last segments of the archive are missing" in verified.stdout
        assert latest.returncode == 1 and f"use --to={revision}" in latest.stderr
        assert f"revision {revision}," in restore(revision).stdout


@needs_age
def test_backups_follow_the_key_file_and_stop_without_it(tmp_path):
    folder, key = tmp_path / "backups", tmp_path / "key"
    new_key(key)
    flags = [f"--backup-to={folder}", f"--backup-key-file={key}", "--archive-interval=1s", "--backup-verify-interval=1s"]
    with Cluster("synod", 1, flags) as cluster:
        [member] = cluster.members
        until(30, lambda: metric(member, "synod_backup_verify_last_success_timestamp_seconds"), "no trial succeeds")
        key.unlink()
        member.gateway.put("balance", "old")
        until(30, lambda: metric(member, "synod_archive_failures_total"), "the archive goes on without the key file")
        new_key(key)
        until(30, lambda: len(list(folder.glob("*.backup"))) > 1, "no backup follows the new key")
        revision = member.gateway.put("balance", "new")
        assert member.stop() == 0 and "has changed" in log(member)
    done = synod("restore", folder, "--to=latest", f"--backup-key-file={key}", f"--data-dir={tmp_path / 'restored'}")
    assert f"revision {revision}," in done.stdout, done


def test_the_files_of_a_member_expire_when_it_is_removed_but_not_while_it_is_down(tmp_path):
    flags = [f"--backup-to={tmp_path}", "--backup-interval=1s", "--backup-keep=2", "--archive-interval=1s"]
    with Cluster("synod", 3, flags) as cluster:
        first, second, third = cluster.members

        def files():
            return {path.name for path in tmp_path.glob(f"*{third.name}-*")}

        until(30, lambda: {".backup", ".archive"} <= {os.path.splitext(name)[1] for name in files()}, "there are no files")
        third.kill()
        left = files()
        cluster.wait_ready(members=[first, second])
        for _ in range(3):
            pattern = f"{first.name}-*-r{first.gateway.put('key', 'value', timeout=20)}.backup"
            until(30, lambda pattern=pattern: list(tmp_path.glob(pattern)), "there is no backup")
        assert files() == left
        admin(first, "member", "remove", third.name, "--yes")
        until(20, lambda: not files(), "the files of the removed member stay")
        assert first.stop() == 0 and second.stop() == 0
    assert synod("backup", "verify", tmp_path).returncode == 0

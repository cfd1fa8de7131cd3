"""Backups and the archive are encrypted in the format of age, and members test them with trial restores."""

import json
import re
import subprocess

import pytest
from harness.admin import admin, findings, run
from harness.commands import synod
from harness.four_apis import APIS, Writers
from harness.report import need
from harness.secured import Mix, Secured
from harness.servers import metric, until
from test_point_in_time import restore, wait_until_archived

TRIED = "synod_backup_verify_last_success_timestamp_seconds"


@pytest.fixture
def key(tmp_path):
    need("age-keygen")
    for name in "key", "other":
        subprocess.run(["age-keygen", "-o", tmp_path / name], check=True, capture_output=True)
    (tmp_path / "public").write_text(re.search(r"age1\w+", (tmp_path / "key").read_text())[0])
    return tmp_path / "key"


def test_age_and_synod_read_each_others_files(key, tmp_path):
    with Secured(Mix()) as server:
        member = server.members[0]
        revision = member.gateway.put("password", "hunter2" * 30_000)
        run("backup", str(tmp_path / "ours"), f"--backup-key-file={tmp_path / 'public'}", f"--data-dir={member.directory}")
    assert b"hunter2" not in (tmp_path / "ours").read_bytes()
    subprocess.run(["age", "-d", "-i", key, "-o", tmp_path / "plain", tmp_path / "ours"], check=True)
    subprocess.run(["age", "-R", tmp_path / "public", "-o", tmp_path / "theirs", tmp_path / "plain"], check=True)
    for name in "ours", "plain", "theirs":
        done = synod("restore", tmp_path / name, f"--backup-key-file={key}", f"--data-dir={tmp_path / name}.synod")
        assert f"revision {revision}," in done.stdout, done
    for flags, message in [([], "give its secret key"), ([f"--backup-key-file={tmp_path / 'other'}"], "no key in"),
                           ([f"--backup-key-file={tmp_path / 'public'}"], "only public keys")]:
        assert message in synod("backup", "verify", tmp_path / "ours", *flags).stderr
    (tmp_path / "ours").write_bytes((tmp_path / "ours").read_bytes()[:-1])
    assert "truncated or modified" in synod("backup", "verify", tmp_path / "ours", f"--backup-key-file={key}").stderr


def test_an_encrypted_archive_is_verified_and_restored_past_a_damaged_backup(key, tmp_path):
    folder, flag = tmp_path / "backups", f"--backup-key-file={key}"
    with Secured(Mix(), flags=[f"--backup-to={folder}", "--archive-interval=1s", "--backup-interval=3s", flag]) as server:
        member = server.members[0]
        for _ in range(4):
            revision = member.gateway.put("password", "hunter2")
            wait_until_archived(member)
        assert member.stop() == 0
        assert all(each.read_bytes().startswith(b"age-encryption.org/v1\n") for each in folder.iterdir())
        [timeline] = json.loads(synod("backup", "verify", folder, "--json", flag).stdout)["timelines"]
        assert timeline["problems"] == [] and timeline["revisions"][-1]["last"] == revision
        assert "give its secret key" in restore(server, folder, "--to=latest", code=1)

        latest = max(folder.glob("*.backup"))
        latest.write_bytes(latest.read_bytes()[:-1])
        done = synod("backup", "verify", folder, flag)
        assert done.returncode == 1 and f"{latest.name} is damaged" in done.stdout
        said = restore(server, folder, "--to=latest", flag)
        assert "looking for an earlier backup" in said and f"revision {revision}," in said


def test_a_member_with_only_a_public_key_must_do_without_trial_restores(key, tmp_path):
    done = synod("serve", "--backup-to=a", f"--backup-key-file={tmp_path / 'public'}", cwd=tmp_path)
    assert done.returncode == 1 and "--backup-verify-interval=0" in done.stderr


@pytest.mark.parametrize("archive", ["0", "1s"])
def test_trial_restores_succeed_under_load_and_find_a_damaged_backup(archive, tmp_path):
    flags = [f"--backup-to={tmp_path}", f"--archive-interval={archive}", "--backup-verify-interval=1s"]
    with Secured(Mix(), size=3, flags=flags) as server:
        with Writers(server.leader()) as load:
            until(20, lambda: all(load.acknowledged[api] for api in APIS), "there is no load")
            for member in server.members:
                for _ in range(2):
                    last = metric(member, TRIED)
                    until(60, lambda: metric(member, TRIED) > last, "no trial succeeds")  # noqa: B023
        assert not any("trial restore from " + str(tmp_path) in server.log(index) for index in range(3))
        assert any("last successful trial restore of m1" in note for note in admin(member, "doctor", code=None)["notes"])
        for backup in tmp_path.glob(f"{member.name}-*.backup"):
            backup.write_bytes(backup.read_bytes()[:-1])
        until(60, lambda: metric(member, "synod_backup_verify_failed") == 1, "no trial fails")
        assert ("error", "backup-verify") in findings(server.members[0])

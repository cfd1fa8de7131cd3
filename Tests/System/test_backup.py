"""`synod backup` and `synod restore`: what is taken under load is what a new cluster begins with.

A backup is taken from each member of a cluster under load, and restored to a cluster of one and to one of three. There
HashKV at the backup's revision, ranges at several revisions, versions and leases are those of the first cluster, and
revisions go on from there. What is torn, foreign or changed is refused, and nothing of it stays. A backup that its
client takes slowly costs the server no memory and the others no time, and one whose server goes says so.
"""

import os
import random
import re
import shutil
import signal
import socket
import subprocess
import time

import pytest
from harness import options, places
from harness.backups import CLEAN, fill, goes_on, leases, restore, restored, rows, run
from harness.put_load import Load
from harness.servers import Cluster, Unstarted, free_port, log, until


def backup(path, member, *flags):
    """Takes one, and returns the revision that it says it holds."""
    done = run("backup", path, *(flags or (f"--endpoint={member.endpoint}",)), code=0)
    return int(re.search(r"holds revision (\d+)", done.stdout).group(1))


def hash_at(member, revision):
    answer = member.gateway.call("/v3/maintenance/hashkv", {"revision": revision}, timeout=30)
    return answer["hash"], answer.get("compact_revision")


def compare(source, copies, revision, since):
    """Every member of `copies` shows at `revision` and before it what `source` does."""
    chance = random.Random(revision)
    looked = sorted({revision, since, *(chance.randint(since, revision) for _ in range(5))})
    for copy in copies:
        found, wanted = hash_at(copy, revision), hash_at(source, revision)
        assert found == wanted, f"HashKV of {copy.name} at {revision} is {found}, not {wanted}"
        for at in looked:
            assert rows(copy, at) == rows(source, at), f"what {copy.name} has at revision {at} differs"
        assert leases(copy) == leases(source), f"leases of {copy.name}: {leases(copy)}, not {leases(source)}"


def test_a_backup_taken_under_load_restores_every_revision_to_one_member_and_to_three(tmp_path):
    with Cluster("synod", 3) as source:
        since = fill(source)
        taken, slowest = [], 0.0
        with Load(source, 8, options.seed()) as load:
            load.wait_for(500, 60)
            for member in source.members:
                path = os.path.join(tmp_path, f"{member.name}.backup")
                began = time.monotonic()
                taken.append((path, backup(path, member)))
                load.wait_for(300, 60)
                slowest = max(
                    [slowest] + [put.answered - put.sent for put in load.acknowledged if put.sent > began])
        assert slowest < 2, f"a put took {slowest:.2f} s beside a backup"
        assert taken[0][1] < taken[1][1] < taken[2][1], f"no puts between the backups: {taken}"
        # Under its name there is a whole one, and nothing beside it.
        assert sorted(os.listdir(tmp_path)) == [f"m{n}.backup" for n in (1, 2, 3)], str(os.listdir(tmp_path))
        for (path, revision), size in zip(taken, (1, 3, 3)):
            with restored(path, size) as new:
                before = rows(new.members[0], revision)
                compare(source.members[0], new.members, revision, since)
                goes_on(new, revision, before)
                hashes = {hash_at(member, 0) for member in new.members}
                assert len(hashes) == 1, f"the members differ: {hashes}"
        revisions = ", ".join(str(revision) for _, revision in taken)
        print(f"revisions {revisions} restored to 1, 3 and 3 members; slowest put beside a backup {slowest * 1000:.0f} ms")


def test_a_stopped_directory_and_a_restored_cluster_give_the_same_backup(tmp_path):
    path, other = os.path.join(tmp_path, "one"), os.path.join(tmp_path, "two")
    with Cluster("synod", 1) as source:
        member = source.members[0]
        fill(source)
        revision = backup(path, member)
        assert backup(other, member, f"--data-dir={member.directory}") == revision, "another revision while it runs"
        assert member.stop() == 0, "it does not stop in order"
        assert backup(other, member, f"--data-dir={member.directory}") == revision, "another revision"
        source.start(member)
        with restored(other, 1) as new:
            compare(member, new.members, revision, revision)
            # It gives a backup as well, which may be restored in turn.
            again = os.path.join(tmp_path, "again")
            assert backup(again, new.members[0]) == revision, "another revision"
            with restored(again, 1) as third:
                compare(member, third.members, revision, revision)


def test_a_torn_changed_or_foreign_file_is_refused_and_leaves_nothing(tmp_path):
    path, data = os.path.join(tmp_path, "whole"), os.path.join(tmp_path, "data")
    with Cluster("synod", 1) as source:
        fill(source)
        backup(path, source.members[0])
        with open(path, "rb") as file:
            whole = file.read()
    chance = random.Random(options.seed())

    def refused(content, words):
        changed = os.path.join(tmp_path, "changed")
        with open(changed, "wb") as file:
            file.write(content)
        done = run("restore", changed, f"--data-dir={data}")
        assert done.returncode == 1 and re.search(words, done.stderr), f"exit code {done.returncode}: {done.stderr}"
        assert not os.path.exists(data), f"something stays: {os.path.exists(data) and os.listdir(data)}"

    for count in [5, 12, 13, 200, len(whole) // 2, len(whole) - 1]:
        refused(whole[:count], "truncated checkpoint that ends after")
    for _ in range(10):
        position = chance.randrange(12, len(whole))
        refused(whole[:position] + bytes([whole[position] ^ 1 << chance.randrange(8)]) + whole[position + 1:],
                "a (damaged |truncated )?checkpoint")
    refused(b"", "empty")
    refused(b"a file of somebody else's\n" * 100, "not a Synod backup or checkpoint")
    refused(whole + b"x", "after its end")
    refused(whole + whole, "after its end")
    # What the head says is under a check of its own.
    done = run("restore", path, f"--data-dir={tmp_path}")
    assert done.returncode == 1 and "is not empty" in done.stderr, done.stderr
    assert os.path.exists(path), "what was there is gone"
    done = run("restore", path, f"--data-dir={data}", "--name=a", "--initial-cluster=b=http://127.0.0.1:1")
    assert done.returncode == 1 and "couldn't find local name" in done.stderr, done.stderr
    assert run("restore", os.path.join(tmp_path, "nothing"), f"--data-dir={data}").returncode == 1, "no file"
    assert not os.path.exists(data), "something stays"
    for arguments in (["backup"], ["restore", "a", "b"], ["backup", "x", "--endpoint=a", "--data-dir=b"]):
        assert run(*arguments).returncode == 2, f"exit code of {arguments}"
    port = free_port()
    done = run("backup", os.path.join(tmp_path, "x"), f"--endpoint=http://127.0.0.1:{port}")
    assert done.returncode == 1 and "refused" in done.stderr, done.stderr
    assert sorted(os.listdir(tmp_path)) == ["changed", "whole"], str(os.listdir(tmp_path))


def test_the_directory_of_a_killed_member_gives_all_that_was_acknowledged(tmp_path) -> None:
    """What a member that was killed has in its log alone is in a backup too, and the member finds everything as it was."""
    path, wal = os.path.join(tmp_path, "killed"), os.path.join(tmp_path, "log")
    source = Cluster("synod", 3)
    for member in source.members:
        member.flags.append(f"--wal-dir={wal}-{member.name}")
    with source:
        fill(source)
        member = source.leader()
        # The two followers alone are a quorum. With one frozen, every acknowledged write is in the leader's WAL.
        frozen = next(other for other in source.members if other is not member)
        with frozen.suspended():
            revision = [member.gateway.put(f"late/{number}", "x") for number in range(300)][-1]
            member.kill()
        refused = run("backup", path, f"--data-dir={member.directory}")
        assert refused.returncode == 1 and "--wal-dir" in refused.stderr, f"without its log: {refused.stderr}"
        assert not os.path.exists(path), "there is a backup without the log"
        flags = f"--data-dir={member.directory}", f"--wal-dir={wal}-{member.name}", "--stale"
        assert backup(path, member, *flags) == revision, "it lacks what was acknowledged"
        assert backup(path, member, *flags) == revision, "it has changed by being read"
        # What the member had accepted is not in its store by that: others may choose something else.
        other = next(other for other in source.members if other is not member)
        later = other.gateway.put("later", "x")
        source.start(member)
        assert len({hash_at(member, later) for member in source.members}) == 1, "the members differ"
        with restored(path, 1) as new:
            compare(member, new.members, revision, revision)
    print(f"up to revision {revision}")


def large_store(cluster, count=240):
    value = "x" * (256 << 10)
    for number in range(count):
        cluster.members[0].gateway.put(f"large/{number}", value)
    return count * len(value)


def anonymous(member):
    """What it holds besides the store's pages, in bytes."""
    return member.reading("RssAnon") * 1024


@pytest.mark.release
def test_a_slow_client_costs_the_server_no_memory_and_others_no_time():
    with Cluster("synod", 1) as cluster:
        member = cluster.members[0]
        size = large_store(cluster)
        before, most, slowest, revisions = anonymous(member), 0, 0.0, []
        with socket.create_connection(("127.0.0.1", member.client_port)) as client:
            client.sendall(b"GET /synod/backup HTTP/1.0\r\nHost: localhost\r\n\r\n")
            taken = 0
            while True:
                began = time.monotonic()
                revisions.append(member.gateway.put("beside", "v"))
                slowest, most = max(slowest, time.monotonic() - began), max(most, anonymous(member))
                # A little at a time, so that the server always has more than its client takes.
                for _ in range(16):
                    chunk = client.recv(64 << 10)
                    taken += len(chunk)
                if not chunk:
                    break
        assert taken > size, f"{taken} bytes of a store of {size}"
        grown = most - before
        assert grown < 24 << 20, f"the server has grown by {grown >> 20} MiB"
        assert slowest < 1, f"a put took {slowest:.2f} s"
        print(f"{taken >> 20} MiB taken slowly: the server grew by {grown / (1 << 20):.1f} MiB, the slowest of "
              f"{len(revisions)} puts took {slowest * 1000:.0f} ms")


def test_a_server_that_stops_during_a_backup_is_noticed_and_does_not_wait_for_it():
    with Cluster("synod", 1) as cluster:
        member = cluster.members[0]
        large_store(cluster)
        for end in (signal.SIGKILL, signal.SIGTERM):
            # Nobody reads what it writes, so that it is in the middle.
            process = subprocess.Popen(
                [places.synod(), "backup", "-", f"--endpoint={member.endpoint}"], stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=CLEAN)
            assert len(process.stdout.read(1000)) == 1000, "no bytes"
            began = time.monotonic()
            member.signal(end)
            member.process.wait(20)
            took = time.monotonic() - began
            rest, errors = process.communicate(timeout=30)
            assert process.returncode == 1, f"exit code {process.returncode}: {errors}"
            assert b"without a complete response" in errors or b"reset" in errors, str(errors)
            member.gateway.close()
            cluster.start(member)
        print(f"with a backup under way SIGTERM ends the server in {took:.1f} s")


def test_a_member_of_a_restored_cluster_that_lost_its_disk_follows_by_a_checkpoint(tmp_path):
    path = os.path.join(tmp_path, "backup")
    with Cluster("synod", 1) as source:
        fill(source)
        revision = backup(path, source.members[0])
    with restored(path, 3) as new:
        wiped = new.members[2]
        wiped.stop()
        shutil.rmtree(wiped.directory)
        new.members[0].gateway.put("while/away", "v", timeout=20)
        wiped.start()
        new.wait_ready(members=[wiped])
        until(20, lambda: wiped.gateway.range("while/away", serializable=True, timeout=2).get("kvs"),
              f"{wiped.name} does not follow")
        assert rows(wiped, revision) == rows(new.members[0], revision), "it has not all that was restored"
        assert hash_at(wiped, 0) == hash_at(new.members[0], 0), "HashKV differs"


def test_restored_members_form_no_cluster_with_an_empty_one(tmp_path):
    path = os.path.join(tmp_path, "backup")
    with Cluster("synod", 1) as source:
        fill(source)
        backup(path, source.members[0])
    with Unstarted("synod", 3) as new:
        restore(path, new)
        shutil.rmtree(new.members[1].directory)
        for member in new.members:
            member.start()
        until(20, lambda: any("belongs to cluster" in log(member) for member in new.members), "nobody says what is wrong")
        assert not new.leader(timeout=2), "a cluster has formed of members that begin with different states"

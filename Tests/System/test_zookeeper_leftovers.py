"""A data directory from an earlier migration must not hide what ZooKeeper has written since."""

import shutil
from pathlib import Path

from harness import places, zookeeper
from harness.session import Session


def test_synod_starts_beside_copied_files_but_not_after_zookeeper_has_written_again():
    cluster = zookeeper.start("apache", settings={"admin.enableServer": "false", "preAllocSize": 64})
    [member], apache = cluster.members, cluster.command
    theirs, ours = Path(member.directory, "version-2"), Path(member.directory, "synod")

    def synod(path):
        return [places.synod(), "zookeeper", path]

    def restart(command):
        member.kill()
        cluster.command = command
        member.start()

    def create(path):
        cluster.wait_ready()
        with Session(member.address) as session:
            session.create(path)

    def expect_refusal():
        restart(synod)
        assert member.process.wait(60) == 1
        assert f"To migrate again, move {ours} aside" in member.log_tail(1)

    with cluster:
        create("/first")
        restart(synod)
        create("/first/imported")
        theirs.rename(theirs.with_name("original"))
        shutil.copytree(theirs.with_name("original"), theirs, copy_function=shutil.copy)
        restart(synod)
        create("/first/imported/kept")

        restart(apache)
        create("/second")
        expect_refusal()
        # Release 0.4 did not record the time of the import.
        record = (ours / "zookeeper-import").rename(ours.with_name("record"))
        expect_refusal()
        record.rename(ours / "zookeeper-import")
        (ours / "identity").touch()
        expect_refusal()

        shutil.rmtree(ours)
        restart(synod)
        create("/second/imported")

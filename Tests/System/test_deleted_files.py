"""A member whose files are deleted while it runs says so, and can still give a backup."""

import shutil
from pathlib import Path

import pytest
from harness.commands import synod
from harness.servers import Cluster, log, metric, until


@pytest.mark.parametrize("pattern", [None, "log/*", "store-*/data.mdb"])
def test_deletion_is_reported_and_the_data_can_be_saved(pattern, tmp_path):
    with Cluster("synod", 1) as cluster:
        [member] = cluster.members
        member.gateway.put("account", "the only copy")
        member.gateway.call("/v3/maintenance/defragment", {}, timeout=60)
        assert metric(member, "synod_healthy_voters") == 1
        if pattern:
            for path in Path(member.directory).glob(pattern):
                path.unlink()
        else:
            shutil.rmtree(member.directory, ignore_errors=True)
        until(30, lambda: metric(member, "synod_healthy_voters") == 0, "the member counts itself as healthy")
        assert "was deleted or moved" in log(member)
        synod("backup", tmp_path / "saved", f"--endpoint=http://{member.endpoint}", code=0)
        assert b"the only copy" in (tmp_path / "saved").read_bytes()

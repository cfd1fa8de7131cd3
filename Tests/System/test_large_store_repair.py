"""A store of 1 GiB or more starts without being read. Damage from the time of the stop must still never be served."""

from harness.gateway import decode
from harness.servers import Cluster, log, until
from test_store_repair import GOOD, balance, change_balance, data_file, wait_for_balance

MEBIBYTES = 1_100


def test_damage_at_rest_is_found_after_a_start_from_saved_checksums():
    with Cluster("synod", 3, ["--quota-backend-bytes=8000000000"]) as cluster:
        leader = cluster.leader()
        leader.gateway.put("account", GOOD)
        for number in range(MEBIBYTES):
            leader.gateway.put(f"filler/{number}", bytes([number % 256]) * (1 << 20), timeout=60)
        member = next(other for other in cluster.members if other is not leader)
        wait_for_balance(member)
        assert member.stop(120) == 0
        assert data_file(member).with_name("checksums").exists()

        change_balance(member)
        member.start()
        wait_for_balance(member)
        until(300, lambda: "repaired the store" in log(member), "the store is not repaired")

        cluster.wait_ready(120)
        assert balance(member) == GOOD
        assert decode(member.gateway.range("filler/7")["kvs"][0]["value"]) == bytes([7]) * (1 << 20)
        assert len({each.gateway.call("/v3/maintenance/hashkv", {}, 120)["hash"] for each in cluster.members}) == 1

"""Real Patroni and Curator, with their default settings, through a cutover."""

import glob
import os
import shutil
import subprocess
import time

import pytest
from harness import peers, places, zookeeper
from harness.servers import until
from harness.site import FAILURES, PATIENCE, Site, call

PATRONI = ["patroni[etcd3]==4.1.4", "psycopg2-binary"]
HOLDER = """
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.retry.ExponentialBackoffRetry;

public class Holder {
    public static void main(String[] words) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(words[0], new ExponentialBackoffRetry(1000, 3));
        client.getConnectionStateListenable().addListener((c, state) -> System.out.println("state " + state));
        client.start();
        LeaderLatch latch = new LeaderLatch(client, "/leader");
        latch.start();
        for (;; Thread.sleep(200))
            System.out.println("leads " + latch.hasLeadership() + " on " + client.getZookeeperClient().getCurrentConnectionString());
    }
}"""


def test_curator_keeps_its_latch():
    class_path = zookeeper.class_path("zookeeper", "curator-framework", "curator-recipes", "slf4j-nop")
    with Site() as site:
        servers = site.start_source("zookeeper")
        site.follow("zookeeper", servers)
        command = ["java", "-XX:TieredStopAtLevel=1", "-cp", class_path, site.write("Holder.java", HOLDER),
                   ",".join(f"{server.host}:2181" for server in servers)]
        holder, rival = (site.add(name, servers[0].host, command) for name in ("holder", "rival"))
        for client, line in ((holder, "leads true"), (rival, "leads false")):
            client.start()
            until(PATIENCE, lambda client=client, line=line: line in client.output() and "CONNECTED" in client.output(), "Curator does not start")
        assert "error (client-addresses)" in site.migrate("cutover", "--yes", code=1)

        site.fence(servers, site.forwarding("zookeeper"))
        site.migrate("cutover", "--yes")
        until(PATIENCE, lambda: all("RECONNECTED" in each.output() for each in (holder, rival)), "Curator does not reconnect")
        until(PATIENCE, lambda: "leads true" in holder.output().rpartition("RECONNECTED")[2], "the holder does not lead again")
        assert "LOST" not in holder.output() + rival.output() and "leads true" not in rival.output()
        holder.kill()
        until(PATIENCE, lambda: "leads true" in rival.output(), "the latch does not pass on")


@pytest.mark.parametrize("forwards", [True, False])
def test_patroni_keeps_its_primary(forwards):
    programs = sorted(glob.glob("/usr/lib/postgresql/*/bin"))
    environment = os.path.join(places.ROOT, ".build-python", "venv-patroni")
    if not programs or os.getuid() != 0 or not peers.ensure(PATRONI, environment, python="/usr/bin/python3"):
        pytest.skip("this needs root, PostgreSQL, and Patroni from PyPI")
    with Site() as site:
        servers = site.start_source("etcd")
        # Every real cluster has had elections.
        for _ in range(2):
            for server in servers:
                server.kill()
            for server in servers:
                server.start()
            site.follow("etcd", servers)
        host = f"{site.prefix}.90"
        hosts = ",".join(f"{each.host}:2379" for each in servers + ([] if forwards else site.target))
        os.chmod(site.folder, 0o755)
        shutil.chown(os.path.dirname(path := site.write("pg/patroni.yml", f"""
scope: demo
name: pg
restapi: {{listen: "{host}:8008", connect_address: "{host}:8008"}}
etcd3: {{hosts: "{hosts}"}}
bootstrap: {{dcs: {{}}}}
postgresql:
  listen: "{host}:5432"
  connect_address: "{host}:5432"
  data_dir: {site.folder}/pg/data
  bin_dir: {programs[-1]}
  pgpass: {site.folder}/pg/pgpass
  parameters: {{unix_socket_directories: {site.folder}/pg}}
  pg_hba: [local all all trust, host all all all trust]
  authentication: {{superuser: {{username: postgres}}, replication: {{username: postgres}}}}
""")), "postgres")
        patroni = site.add("patroni", host, [
            "setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", f"{environment}/bin/python3", "-m", "patroni", path])

        def is_primary():
            try:
                return call(host, 8008, "GET", "/primary")[0] == 200
            except FAILURES:
                return False

        patroni.start()
        try:
            until(PATIENCE, is_primary, "Patroni has no primary")
            site.fence(servers, *([site.forwarding("etcd")] if forwards else []))
            site.migrate("cutover", "--yes")
            start, cycles = time.monotonic(), patroni.output().count("the leader with the lock")
            # Four cycles are longer than the lease.
            while patroni.output().count("the leader with the lock") < cycles + 4:
                assert is_primary() and time.monotonic() < start + PATIENCE
                time.sleep(0.5)
            assert "demot" not in patroni.output().lower()
        finally:
            patroni.process.terminate()
            patroni.process.wait(PATIENCE)
            subprocess.run(["setpriv", "--reuid=postgres", f"{programs[-1]}/pg_ctl", "stop", "-m", "immediate", "-D", f"{site.folder}/pg/data"],
                           capture_output=True)

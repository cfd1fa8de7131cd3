"""Programs that elect their leader or keep their data in ZooKeeper, each unmodified, on three members whose leader is killed.

Flink's JobManager, Spark's standalone master and PostgreSQL under Patroni run in pairs: one leads before and after the kill,
and the other takes over when that one is killed too. ClickHouse reads and writes a KeeperMap before and after.
"""

import glob
import json
import os
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

import pytest
from harness import peers, places, programs, zookeeper
from harness.queries import ask, soon
from harness.servers import free_port
from patroni_pair import PatroniPair

pytestmark = pytest.mark.long

VENV = os.path.join(places.ROOT, ".build-python", "venv-zookeeper-programs")
PACKAGES = ["apache-flink-libraries==2.3.0", "pyspark==4.3.0", "chdb==4.5.1", "patroni[zookeeper,psycopg3]==4.1.5", "psycopg[binary]"]
# One line of an answer for each line of SQL.
CLICKHOUSE = """
import sys
from chdb.session import Session
session = Session(sys.argv[1])
for line in sys.stdin:
    try:
        print(str(session.query(line, "CSV")).strip(), flush=True)
    except RuntimeError as error:
        print(repr(error), flush=True)
"""


class Site(programs.Launcher):
    """An ensemble, and the programs that were started before it."""

    def __init__(self, cluster: zookeeper.Apache, folder: str, paths: dict[str, str]) -> None:
        super().__init__(folder, paths)
        self.cluster = cluster

    def java(self, jars: str, *arguments: str, **options: Any) -> subprocess.Popen[bytes]:
        [folder] = glob.glob(f"{VENV}/lib/*/site-packages/{jars}")
        return self.start("java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-cp", f"{folder}/*", *arguments, **options)

    def kill_leader(self) -> None:
        self.cluster.leader().kill()
        self.cluster.wait_ready(members=[member for member in self.cluster.members if member.running])


def page(port: int, path: str) -> dict[str, Any]:
    return json.loads(ask(f"http://127.0.0.1:{port}/{path}")[1])


def flink(site: Site) -> str:
    def manager() -> tuple[int, subprocess.Popen[bytes]]:
        port = free_port()
        os.mkdir(f"{site.folder}/{port}")
        site.write(f"{port}/config.yaml", json.dumps({
            "high-availability.type": "zookeeper", "high-availability.zookeeper.quorum": site.cluster.addresses,
            "high-availability.zookeeper.client.session-timeout": "10s", "high-availability.storageDir": f"file://{site.folder}/kept",
            "io.tmp.dirs": site.folder, "web.tmpdir": site.folder, "rest.port": port,
            **dict.fromkeys(("jobmanager.rpc.address", "jobmanager.bind-host", "rest.address", "rest.bind-address"), "127.0.0.1")}))
        entry = "org.apache.flink.runtime.entrypoint.StandaloneSessionClusterEntrypoint"
        process = site.java("pyflink/lib", entry, "--configDir", f"{site.folder}/{port}")
        serves(port, "a JobManager does not serve")
        return port, process

    def serves(port: int, what: str) -> float:
        # Whichever is asked has this page from the one that leads.
        return soon(120, lambda: page(port, "overview")["flink-version"], what)

    port, first = manager()
    site.kill_leader()
    serves(port, "it does not go on")
    port, _ = manager()
    assert first.poll() is None, "the first has ended"
    first.kill()
    first.wait()
    return f"the other takes over after {serves(port, 'nobody takes over'):.0f} s"


def spark(site: Site) -> str:
    masters = {
        port: site.java(
            "pyspark/jars", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED", "-Dspark.master.rest.enabled=false",
            "-Dspark.deploy.recoveryMode=ZOOKEEPER", f"-Dspark.deploy.zookeeper.url={site.cluster.addresses}",
            "org.apache.spark.deploy.master.Master", "--host", "127.0.0.1", "--port", str(free_port()), "--webui-port", str(port),
            env={**os.environ, "SPARK_LOCAL_IP": "127.0.0.1"})
        for port in (free_port(), free_port())}

    def which(status: str) -> list[int]:
        return [port for port, master in masters.items() if master.poll() is None and page(port, "json/")["status"] == status]

    soon(120, lambda: which("ALIVE") and which("STANDBY"), "they do not agree on who leads")
    [old] = which("ALIVE")
    site.kill_leader()
    # A leading master ends by itself when its connection breaks, as it does where it was the killed member's client.
    soon(120, lambda: len(which("ALIVE")) == 1, "none goes on")
    masters[old].kill()
    masters[old].wait()
    return f"the other takes over after {soon(120, lambda: which('ALIVE'), 'nobody takes over'):.0f} s"


def clickhouse(site: Site) -> str:
    # It is the leader's client, so that it has to go on with another.
    leader = site.cluster.leader()
    ordered = sorted(site.cluster.members, key=lambda member: member is not leader)
    nodes = "".join("<node><host>{}</host><port>{}</port></node>".format(*member.address.split(":")) for member in ordered)
    settings = site.write("clickhouse.xml", f"""<clickhouse><keeper_map_path_prefix>/maps</keeper_map_path_prefix>
        <zookeeper><zookeeper_load_balancing>in_order</zookeeper_load_balancing>{nodes}</zookeeper></clickhouse>""")
    command = [f"{VENV}/bin/python3", "-c", CLICKHOUSE, f"{site.folder}/data?config-file={settings}"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def query(text: str, wanted: str = "") -> None:
            print(text, file=process.stdin, flush=True)
            answer = process.stdout.readline()
            assert answer == wanted + "\n", f"{text}: {answer}"

        query("CREATE TABLE map (key UInt32, value UInt32) ENGINE = KeeperMap('/map') PRIMARY KEY key")
        query("INSERT INTO map SELECT number, 1 FROM numbers(1000)")
        site.kill_leader()
        query("INSERT INTO map SELECT number, 2 FROM numbers(500, 1000)")
        query("DELETE FROM map WHERE key < 100")
        query("SELECT count(), sum(value) FROM map", "1400,2400")
    return "1,400 rows"


def patroni(site: Site) -> str:
    pair = PatroniPair(site, {"zookeeper": {"hosts": site.cluster.addresses.split(",")}})
    soon(180, lambda: pair.which("primary") and pair.which("replica"), "they do not agree on who leads")
    [old] = pair.which("primary")
    site.kill_leader()
    killed = time.time()
    soon(60, lambda: pair.status(old)["dcs_last_seen"] > killed, "the primary does not come back to the ensemble")
    assert pair.which("primary") == [old] and pair.status(old)["timeline"] == 1, "the primary has stepped down"
    pair.kill(old)
    return f"the other takes over after {soon(120, lambda: pair.which('primary'), 'nobody takes over'):.0f} s"


USERS: dict[str, Callable[[Site], str]] = {user.__name__: user for user in (flink, spark, clickhouse, patroni)}


@pytest.mark.parametrize("name", USERS)
def test_the_program_goes_on_when_the_leader_is_killed(name: str) -> None:
    if not peers.ensure(PACKAGES, VENV, timeout=900, python="/usr/bin/python3"):
        pytest.skip("PyPI cannot be reached")
    paths = {**programs.ensure({"postgresql": "postgres"}), "patroni": f"{VENV}/bin/patroni", "java": "java"}
    with zookeeper.SynodFromFile(3) as cluster, tempfile.TemporaryDirectory(prefix=f"synod-{name}-", ignore_cleanup_errors=True) as folder:
        site = Site(cluster, folder, paths)
        try:
            print(USERS[name](site))
        except AssertionError:
            subprocess.run(["tail", "-n", "30", *glob.glob(f"{folder}/*.log")], stdin=subprocess.DEVNULL, check=False)
            raise
        finally:
            site.close()

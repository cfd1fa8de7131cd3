"""The command as an operator meets it: starting, refusing, stopping, and the name `etcd`."""

import difflib
import json
import os
import re
import signal
import socket
import subprocess
import tempfile
import time

import pytest
from harness import places
from harness.backups import CLEAN
from harness.commands import killed_afterward, run_program
from harness.gateway import Gateway, GatewayError
from harness.servers import Cluster, free_port, until


def run(*arguments, program=None, env=None, cwd=None, timeout=20):
    return run_program(program or places.synod(), *arguments, timeout=timeout, env={**CLEAN, **(env or {})}, cwd=cwd)


def refused(message, *arguments, code=1, env=None):
    done = run("serve", *arguments, env=env)
    assert done.returncode == code and message in done.stderr, f"exit code {done.returncode}: {done.stderr}"


def test_what_cannot_be_done_is_refused_by_name():
    refused("flag provided but not defined: -listen-client-url", "--listen-client-url=x", code=2)
    refused("--cert-file and --key-file must both be given", "--cert-file=x")
    refused("must be provided for https://127.0.0.1:1", "--listen-peer-urls=https://127.0.0.1:1")
    refused("--discovery=x: etcd's discovery service is not supported", "--discovery=x")
    refused("--advertise-client-urls is required", "--listen-client-urls=http://127.0.0.1:1")
    refused("is shadowed by corresponding command-line flag", "--name=a", env={"SYNOD_NAME": "b"})
    refused("should be at least as 5 times", "--heartbeat-interval=500")
    refused("couldn't find local name \"default\"", "--initial-cluster=a=http://127.0.0.1:1")


def serving(command, env, folder, look):
    """Starts a server, waits until it answers, looks at it, and expects SIGTERM to end it with 0."""
    with killed_afterward(subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
            env={**CLEAN, **env}, cwd=folder)) as process:
        look(process)
        process.send_signal(signal.SIGTERM)
        output, errors = process.communicate(timeout=20)
        assert process.returncode == 0, f"exit code {process.returncode}: {errors}"
        return output, errors


def ready(port):
    def look(process):
        gateway, deadline = Gateway("127.0.0.1", port, timeout=2), time.monotonic() + 20
        while True:
            try:
                gateway.range("x")
                gateway.close()
                return
            except (OSError, GatewayError) as error:
                if process.poll() is not None:
                    raise AssertionError(f"ended with {process.returncode}: {process.stderr.read()}") from error
                assert time.monotonic() < deadline, f"not ready: {error}"
                time.sleep(0.05)

    return look


def test_a_configuration_file_starts_a_server_with_pages_on_both_ports():
    client, peer, metrics = free_port(), free_port(), free_port()
    with tempfile.TemporaryDirectory() as folder:
        with open(os.path.join(folder, "c.yaml"), "w") as file:
            file.write(
                f"name: filed\nlisten-client-urls: http://127.0.0.1:{client}\n"
                f"advertise-client-urls: http://127.0.0.1:{client}\nlisten-peer-urls: http://127.0.0.1:{peer}\n"
                f"listen-metrics-urls: http://127.0.0.1:{metrics}\n")

        def look(process):
            ready(client)(process)
            for port in (client, metrics):
                pages = Gateway("127.0.0.1", port)
                assert pages.get("/health")[1].startswith('{"health":"true"'), "/health"
                assert "etcd_server_has_leader 1" in pages.get("/metrics")[1], "/metrics"
            Gateway("127.0.0.1", metrics).get("/version")
            member = Gateway("127.0.0.1", client).call("/v3/cluster/member/list", {})["members"][0]
            assert member["name"] == "filed", member

        output, errors = serving([places.synod(), "serve", "--config-file=c.yaml"], {}, folder, look)
        assert f"etcdctl --endpoints=http://127.0.0.1:{client} put" in output, f"one line to try: {output}"
        assert os.path.isdir(os.path.join(folder, "filed.synod")), "the data directory is named after the member"


def test_through_a_symlink_named_etcd_it_is_an_etcd():
    client, peer = free_port(), free_port()
    with tempfile.TemporaryDirectory() as folder:
        link = os.path.join(folder, "etcd")
        os.symlink(places.synod(), link)
        done = run("--version", program=link)
        assert done.stdout.startswith("etcd Version: 3.7.1\n"), done.stdout
        env = {
            "ETCD_NAME": "linked", "ETCD_LISTEN_CLIENT_URLS": f"http://127.0.0.1:{client}",
            "ETCD_ADVERTISE_CLIENT_URLS": f"http://127.0.0.1:{client}",
        }
        command = [link, "-listen-peer-urls", f"http://127.0.0.1:{peer}", "--logger=zap", "--snapshot-count", "5000"]
        serving(command, env, folder, ready(client))
        assert os.path.isdir(os.path.join(folder, "linked.etcd")), "the data directory is etcd's"


def test_acknowledged_writes_survive_sigterm_and_sigkill():
    """What was written is there after SIGTERM and after SIGKILL; two servers do not share a directory."""
    with Cluster("synod", 1) as cluster:
        member = cluster.members[0]
        member.gateway.put("kept", "1")
        cluster.restart(member)
        assert member.gateway.range("kept").get("count") == "1", "after SIGTERM"
        revision = member.gateway.put("kept", "2")
        member.kill()
        cluster.start(member)
        answer = member.gateway.range("kept")
        assert int(answer["kvs"][0]["mod_revision"]) == revision, "after SIGKILL"
        second = run(
            "serve", f"--name={member.name}", f"--data-dir={member.directory}",
            f"--listen-client-urls=http://127.0.0.1:{free_port()}", "--advertise-client-urls=http://127.0.0.1:1",
            f"--listen-peer-urls=http://127.0.0.1:{free_port()}", f"--initial-advertise-peer-urls={member.peer_url}",
            f"--initial-cluster-token={cluster.directory}")
        assert second.returncode == 1, f"a second server on the directory: {second.returncode} {second.stderr}"


def test_synod_cluster_starts_three_members_and_stops_them():
    base = free_port()
    while not all(is_free(base + 10 * n + m) for n in range(3) for m in (0, 1)):
        base = free_port()
    with tempfile.TemporaryDirectory() as folder:

        def look(process):
            for n in range(3):
                ready(base + 10 * n)(process)
            members = Gateway("127.0.0.1", base).call("/v3/cluster/member/list", {})["members"]
            assert len(members) == 3, members

        output, errors = serving(
            [places.synod(), "cluster", "--size", "3", "--base-port", str(base), "--data-dir", "c"], {}, folder, look)
        for n in range(3):
            assert f"s{n + 1} | " in errors, f"the log of s{n + 1} stands behind its name: {errors}"
        for line in errors.splitlines():
            assert re.match(r"s[123] \| \S", line), f"whose line is this: {line}"
        assert "connected to s" in errors and " again" not in errors, errors
        endpoints = ",".join(f"127.0.0.1:{base + 10 * n}" for n in range(3))
        assert f"etcdctl --endpoints={endpoints}" in output, output


def is_free(port):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


@pytest.mark.release
def test_synod_simulate_replays_a_seed():
    first, second = (run("simulate", "--seed", "7", timeout=120) for _ in range(2))
    assert first.returncode == 0, first.stdout + first.stderr
    assert re.search(r"seed 7: trace \S+", first.stdout), first.stdout
    assert first.stdout == second.stdout, "one seed gives one trace"
    assert run("simulate", "--seed", "x").returncode != 0, "a wrong number"


def commands():
    """The names that `synod help` lists, in its order."""
    return re.findall(r"^  ([a-z]+)  ", run("help").stdout, re.M)


# What has commands of its own.
NESTED = {
    "lab": ["list", "run", "run snapshot-bank", "flp", "flp valence", "flp adversary", "flp ben-or", "cos418"],
    "simulate": ["snapshots", "multicast", "migration", "gossip"],
    "admin": ["status", "member", "member add", "alarm clear"],
    "migrate": ["start", "cutover"],
    "backup": ["verify"],
    "check": ["paxos"],
    "snapshot": ["restore", "status"],
}


def test_every_command_and_subcommand_has_help():
    names = commands()
    known = ("serve admin migrate leave zookeeper agent consul chubby proxy cluster group backup restore snapshot check "
             "simulate lab linearizable completions man flags version")
    assert set(known.split()) == set(names), names
    assert "argument 2 is not valid UTF-8" in run("help", "caf\udce9").stderr, "invalid bytes are replaced"
    for asked in (["--help"], ["-h"], []):
        assert run(*asked).stdout == run("help").stdout, f"synod {asked}"
    for name in names:
        for deeper in [[]] + [nested.split() for nested in NESTED.get(name, [])]:
            for word in ("--help", "-h") + (() if deeper else ("help",)):
                done = run(name, *deeper, word)
                assert done.returncode == 0 and done.stdout.strip() and not done.stderr, f"{name} {deeper} {word}: {done}"
        assert run("help", name).stdout == run(name, "--help").stdout, f"help {name}"


WRONG = [
    ("clster", "did you mean cluster?"),
    ("serve --listen-client-url=x", "did you mean --listen-client-urls?"),
    ("serve --listen-client-urls", "needs an argument"),
    ("serve stray", "'stray' is not a valid flag"),
    ("zookeeper", "expected the path of a zoo.cfg"),
    ("zookeeper --name x", "expected the path of a zoo.cfg"),
    ("zookeeper no/such/zoo.cfg", "cannot read no/such/zoo.cfg"),
    ("cluster --sise 3", "--size"),
    ("cluster --size many", "many"),
    ("group --lisen x", "--listen"),
    ("group --listen x", "'x' is invalid"),
    ("group --max-message-bytes 1", "from 1024 to 33554432"),
    ("chubby cat", "<path>"),
    ("chubby ls --endpont x", "--endpoints"),
    ("chubby check x", "'x' is invalid"),
    ("proxy --listen x", "'x' is invalid"),
    ("serve --chubby-lease=1ms", "from 1s to 10m"),
    ("backup x --endpont=y", "did you mean --endpoint?"),
    ("backup", "expected one FILE"),
    ("restore x y", "expected one FILE"),
    ("snapshot sttus", "expected restore or status"),
    ("check paxs", "did you mean paxos?"),
    ("check paxos --ballot 3", "did you mean --ballots?"),
    ("check nothing-like-it", "there are"),
    ("simulate --sede 3", "did you mean --seed?"),
    ("simulate --seed x", "--seed must be a number"),
    ("simulate snapshots --run 3", "did you mean --runs?"),
    ("simulate multicast --knid causal", "did you mean --kind?"),
    ("simulate multicast --kind casual", "did you mean causal?"),
    ("lab", "list, run, steer, serve"),
    ("lab rum", "did you mean run?"),
    ("lab run snapshot-bnak", "did you mean snapshot-bank?"),
    ("lab run snapshot-bank --sede 3", "did you mean --seed?"),
    ("lab flp valance", "did you mean valence?"),
    ("lab flp valence --protocl paxos", "did you mean --protocol?"),
    ("lab flp valence --protocol paxo", "did you mean paxos?"),
    ("lab cos418 --topologie x", "did you mean --topology?"),
    ("linearizable --modle register x", "did you mean --model?"),
    ("version now", "this command takes none"),
]


@pytest.mark.parametrize(("line", "meant"), WRONG, ids=[line for line, _ in WRONG])
def test_a_wrong_parameter_gets_one_line_that_names_the_right_one(line, meant):
    done = run(*line.split())
    last = done.stderr.strip()
    assert done.returncode in (1, 2), done
    assert "\n" not in last and meant in last and not done.stdout, done


def test_the_data_of_a_real_etcd_is_refused_with_advice_that_works():
    """A link named etcd on the data of a real etcd refuses it, says what it found, and what it advises works."""
    if not (places.etcd_34() and places.etcdctls().get("3.4")):
        pytest.skip("no etcd")
    with Cluster("etcd-3.4") as old:
        member = old.members[0]
        for n in range(20):
            member.gateway.put(f"kept/{n}", str(n))
        with Cluster("synod") as new:
            mirror = subprocess.Popen(
                [places.etcdctls()["3.4"], f"--endpoints={member.endpoint}", "make-mirror", new.members[0].endpoint],
                env={**CLEAN, "ETCDCTL_API": "3"}, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
            with killed_afterward(mirror):
                until(20, lambda: new.members[0].gateway.range("kept/", "kept0").get("count") == "20",
                      "make-mirror does not copy the keys")
        # etcd ends by the signal itself.
        member.stop()
        with tempfile.TemporaryDirectory() as folder:
            link = os.path.join(folder, "etcd")
            os.symlink(places.synod(), link)
            before = sorted(os.listdir(member.directory))
            done = run(f"--data-dir={member.directory}", program=link)
            last = json.loads(done.stderr.strip().splitlines()[-1])
            assert done.returncode == 1 and last["level"] == "fatal", done
            for word in ("contains etcd data of cluster version 3.4.0", "member/wal", "--skip-hash-check"):
                assert word in last["msg"], last["msg"]
            assert sorted(os.listdir(member.directory)) == before, "nothing is written there"
            new = Cluster("synod", directory=folder)
            heir = new.members[0]
            advised = re.search(r"synod (restore \S+ \S+)", last["msg"])[1].split()
            done = run(*advised, f"--data-dir={heir.directory}", f"--name={heir.name}", f"--initial-cluster={heir.name}={heir.peer_url}")
            assert done.returncode == 0, done
            with new:
                assert heir.gateway.range("kept/19")["kvs"][0]["mod_revision"] == "21", "the revisions are others"


def test_the_log_has_the_format_levels_and_outputs_of_etcd():
    """JSON as etcd has it through the link; several outputs; levels; the version first; no \"again\" at the first time."""
    client, peer = free_port(), free_port()
    with tempfile.TemporaryDirectory() as folder:
        link = os.path.join(folder, "etcd")
        os.symlink(places.synod(), link)
        flags = [
            f"--listen-client-urls=http://127.0.0.1:{client}", f"--advertise-client-urls=http://127.0.0.1:{client}",
            f"--listen-peer-urls=http://127.0.0.1:{peer}"]
        _, errors = serving([link, *flags, "--log-outputs=stderr,a.log,b.log"], {}, folder, ready(client))
        lines = [json.loads(line) for line in errors.splitlines()]
        assert re.search(r"synod \d+\.\d+\.\d+", lines[0]["msg"]), lines[0]
        for line in lines:
            assert list(line)[:4] == ["level", "ts", "caller", "msg"], line
            assert line["level"] in ("debug", "info", "warn", "error"), line
            assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z", line["ts"]), line
            assert re.fullmatch(r"\w+/[\w+]+\.swift:\d+", line["caller"]), line
            assert " again" not in line["msg"], line
        for name in ("a.log", "b.log"):
            with open(os.path.join(folder, name)) as file:
                differences = "".join(difflib.unified_diff(errors.splitlines(True), file.readlines(), "stderr", name))
            assert not differences, differences
        seen = {}
        for level in ("debug", "info", "warn", "error"):
            _, errors = serving([link, *flags, f"--log-level={level}", "--pre-vote=false"], {}, folder, ready(client))
            seen[level] = {json.loads(line)["level"] for line in errors.splitlines()}
        assert seen["info"] == {"info", "warn"}, seen
        assert seen["warn"] == {"warn"} and not seen["error"], seen


def test_the_sample_configuration_of_etcd_starts_it():
    """etcd's sample file, copied as it is but for the addresses."""
    client, peer = free_port(), free_port()
    url, peers = f"http://127.0.0.1:{client}", f"http://127.0.0.1:{peer}"
    with tempfile.TemporaryDirectory() as folder:
        with open(os.path.join(folder, "etcd.conf.yml"), "w") as file:
            file.write(
                f"name: 'default'\ndata-dir:\nwal-dir:\nlisten-peer-urls: {peers}\nlisten-client-urls: {url},unix://socket:1\n"
                f"initial-advertise-peer-urls: {peers}\nadvertise-client-urls: {url}\ninitial-cluster:\nenable-v2: true\n"
                "discovery-fallback: 'proxy'\nproxy: 'off'\nproxy-read-timeout: 0\nself-signed-cert-validity: 1\n"
                "client-transport-security:\n  cert-file:\n  auto-tls: false\nlogger: zap\nlog-outputs: [stderr]\n"
                "cipher-suites: [\n  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256\n]\ntls-min-version: 'TLS1.2'\n"
                "watch-progress-notify-interval: 0\nfeature-gates: CompactHashCheck=true\n")

        def look(process):
            ready(client)(process)
            with socket.socket(socket.AF_UNIX) as door:
                door.connect(os.path.join(folder, "socket:1"))
                door.sendall(b"GET /version HTTP/1.0\r\n\r\n")
                assert b"etcdserver" in door.makefile("rb").read(), "/version on the socket file"

        _, errors = serving([places.synod(), "serve", "--config-file=etcd.conf.yml"], {}, folder, look)
        assert "--enable-v2=true has no effect: etcd's v2 API is not supported" in errors, errors


def test_other_initial_flags_are_ignored_once_there_is_data():
    """With data there, other initial flags are passed over with a notice."""
    with Cluster("synod", 1) as cluster:
        member = cluster.members[0]
        member.gateway.put("kept", "1")
        assert member.stop() == 0, "exit code"

        def look(process):
            ready(member.client_port)(process)
            assert member.gateway.range("kept").get("count") == "1", "what was there"
            member.gateway.close()

        _, errors = serving([
            places.synod(), "serve", "--name=other", f"--data-dir={member.directory}", "--initial-cluster-token=other",
            f"--listen-client-urls=http://{member.endpoint}", f"--advertise-client-urls=http://{member.endpoint}",
            f"--listen-peer-urls={member.peer_url}", "--initial-cluster=x=http://127.0.0.1:1"], {}, cluster.directory, look)
        assert "ignoring the different settings" in errors, errors


def test_synod_linearizable_tells_independent_registers_apart():
    """As Jepsen writes them: each value has its key in front."""
    with tempfile.TemporaryDirectory() as folder:
        for last, code in (("[7 4]", 0), ("[7 9]", 1)):
            steps = [("write", "[7 3]"), ("write", "[8 9]"), ("cas", "[7 [3 4]]"), ("read", last)]
            with open(os.path.join(folder, "history.edn"), "w") as file:
                file.writelines(f"{{:process 0 :type :{kind} :f :{call} :value {value}}}\n" for call, value in steps for kind in ("invoke", "ok"))
            done = run("linearizable", "--model", "cas-register", "history.edn", cwd=folder)
            assert done.returncode == code, done


def test_version_and_help():
    assert run("--version").stdout == run("version").stdout, "synod --version"
    assert re.match(r"synod \d+\.\d+\.\d+ ", run("version").stdout), "synod version"
    assert "synod serve" in run("help").stdout or "serve" in run("help").stdout, "synod help"
    for flag in ("--help", "-h"):
        assert "--initial-cluster-state" in run("serve", flag).stdout, f"synod serve {flag}"

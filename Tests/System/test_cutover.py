"""What clients and operators see around a cutover: fences, checks, leases, terms, and several sources in one cluster."""

import contextlib
import os
import signal
import subprocess
import time

from harness import consul
from harness.gateway import encode
from harness.servers import until
from harness.site import CLIENT_PORTS, PATIENCE, Client, Load, Site, call
from harness.zookeeper import four_letters


def etcd(server, path, **body):
    return call(server.host, 2379, "POST", f"/v3/{path}", body, timeout=10)


def has_key(server, key):
    return "kvs" in etcd(server, "kv/range", key=encode(key))[1]


def test_three_sources_move_into_one_cluster_under_load_while_the_earlier_ones_keep_serving():
    with Site() as site, contextlib.ExitStack() as loads:
        moved = {}
        for kind in CLIENT_PORTS:
            servers = site.start_source(kind)
            # These clients never learn Synod's addresses.
            load = loads.enter_context(Load(kind, servers, pause=0.05))
            failures = {earlier: each.failures for earlier, each in moved.items()}
            site.follow(kind, servers)
            assert not Client(kind, site.target[0].host).put("early")
            site.fence(servers, site.forwarding(kind))
            assert "no differences" in site.migrate("verify")
            assert "all of its writes have arrived" in site.migrate("cutover", "--yes")
            until(PATIENCE, lambda servers=servers: not any(each.running for each in servers), "a server still runs")
            for server in servers:
                client = Client(kind, server.host)
                until(PATIENCE, lambda client=client: client.put(f"late-{time.monotonic()}"), "the old address is not forwarded")
            until(PATIENCE, lambda: site.status()["heldLeases"] is None, "the source is not retired")
            assert load.goes_on(30) and {earlier: each.failures for earlier, each in moved.items()} == failures
            moved[kind] = load
            if kind == "etcd":
                cluster_id = etcd(site.target[0], "kv/range", key=encode("x"))[1]["header"]["cluster_id"]
        loads.close()
        for kind, load in moved.items():
            assert {name for name, _, _ in load.acknowledged} <= Client(kind, site.target[1].host).names()
        assert etcd(site.target[0], "kv/range", key=encode("x"))[1]["header"]["cluster_id"] == cluster_id
        assert "already holds data" in site.migrate("start", "--from=zookeeper", "--source=127.0.0.1:1", "--accept=source", code=1)


def test_leases_are_held_while_the_fenced_etcd_renews_them_and_late_users_are_carried_over():
    with Site(1) as site:
        (old,), (new,) = site.start_source("etcd", 1), site.target
        site.follow("etcd", [old])
        assert etcd(new, "kv/range", key=encode("x"))[0] == etcd(new, "lease/timetolive", ID=1)[0] == 503
        assert etcd(new, "kv/range", key=encode("x"), serializable=True)[0] == 200
        for lease, name in enumerate(["renewed", "abandoned", "moved"], 1):
            etcd(old, "lease/grant", ID=lease, TTL=8)
            etcd(old, "kv/put", key=encode(name), lease=lease)

        def renewing(renewals, condition):
            def step():
                assert all(etcd(server, "lease/keepalive", ID=lease)[1]["result"]["TTL"] == "8" for server, lease in renewals)
                return condition()
            until(PATIENCE, step, "the leases do not end as they should")

        cutover = subprocess.Popen(site.command("cutover", "--yes"), stdin=subprocess.DEVNULL)
        renewing([(old, 1), (old, 2), (old, 3)], lambda: cutover.poll() is not None)
        assert cutover.returncode == 0
        terms = [int(etcd(each, "kv/range", key=encode("x"))[1]["header"]["raft_term"]) for each in (old, new)]
        assert terms[0] < terms[1]
        assert etcd(old, "auth/role/add", name="late")[0] == 200
        renewing([(old, 1), (old, 3)], lambda: not has_key(new, "abandoned") and etcd(new, "auth/role/get", role="late")[0] == 200)
        assert has_key(new, "renewed")

        # Now nothing tells whether etcd still renews leases.
        old.signal(signal.SIGSTOP)
        renewing([(new, 3)], lambda: "1 lease cannot expire" in (site.status()["problem"] or ""))
        until(PATIENCE, lambda: not has_key(new, "moved"), "a lease whose holder has moved does not expire")
        assert has_key(new, "renewed")
        assert "synod migrate retire" in site.migrate("start", "--from=consul", "--source=127.0.0.1:1", "--accept=source", code=1)
        site.migrate("retire", "--yes")
        until(PATIENCE, lambda: not has_key(new, "renewed"), "the lease does not expire")


def test_the_check_names_what_would_break_and_a_refused_cutover_stops_nothing():
    with Site(1, ("--consul-max-body-bytes=100000", "--quota-backend-bytes=30000000")) as site:
        servers = site.start_source("consul")
        call(servers[0].host, 8500, "PUT", "/v1/kv/large", "x" * 200_000)
        session = call(servers[0].host, 8500, "PUT", "/v1/session/create", {"TTL": "600s"})[1]["ID"]
        sources = f"--source={servers[0].host}:8500,{site.prefix}.99:8500"
        text = site.migrate("check", "--from=consul", sources)
        assert 'warning (size): Clients could not update "large"' in text and "--consul-max-body-bytes=200000" in text
        assert f"warning (ports): {site.prefix}.99:8500" in text and "1 session" in text
        assert "error (source)" in site.migrate("start", "--from=consul", f"--source={site.prefix}.99:8500", code=1)
        assert not site.status()

        site.follow("consul", servers)
        # An early client must not hear that its session is gone.
        assert call(site.target[0].host, 8500, "PUT", f"/v1/session/renew/{session}")[0] == 500
        assert call(site.target[0].host, 8500, "GET", "/v1/kv/large")[0] == 500
        endpoint = f"--endpoint={site.target[0].host}:2383"

        def cutover(*flags):
            done = subprocess.run([*site.command("cutover", "--yes", *flags)[:-1], endpoint], capture_output=True, text=True)
            assert done.returncode == 1 and all(server.running for server in servers), done
            return done.stdout + done.stderr

        assert "error (fence)" in (text := cutover()) and "error (size)" in text
        assert "run synod migrate fence for" in cutover("--accept=size,fence", "--timeout=1")
        assert "no server" in cutover("--dead=nonesuch")
        site.fence(servers[1:])
        assert "considers it alive" in cutover("--accept=size", f"--dead={servers[0].name}")

        # The target has no gossip port, so a client agent would be left without servers.
        host = f"{site.prefix}.98"
        site.write("agent.json", '{"disable_update_check": true, "retry_interval": "1s"}')
        agent = site.add("agent", host, [consul.program(), "agent", "-config-file=agent.json", "-node=agent", "-data-dir=agent",
                                         f"-bind={host}", f"-client={host}", f"-retry-join={servers[0].host}"])

        def has_joined():
            agent.start()
            return all(len(call(each.host, 8500, "GET", "/v1/agent/members")[1]) == 4 for each in servers)

        until(PATIENCE, has_joined, "the client agent does not join")
        assert "error (clients)" in (text := cutover("--accept=size", f"--dead={servers[0].name}")) and "nothing was changed" in text
        assert "considers it alive" in cutover("--accept=size,clients", f"--dead={servers[0].name}")

        for number in range(40):
            call(servers[0].host, 8500, "PUT", f"/v1/kv/bulk/{number}", "x" * 400_000)
        assert "error (quota)" in site.migrate("check", code=1)


def test_a_server_that_has_lost_its_disk_does_not_count_and_a_wrong_forwarding_address_is_refused():
    with Site(1) as site:
        servers = site.start_source("zookeeper")
        site.follow("zookeeper", servers)
        refusal = site.migrate("fence", f"--server={servers[0].name}", f"--forward-to={site.target[0].host}:1", code=None)
        assert "no address in --forward-to accepts connections" in refusal
        wiped, other = [each for each in servers if "Mode: follower" in four_letters(f"{each.host}:2181", "srvr", PATIENCE)]
        site.fence([wiped, other])
        wiped.kill()
        with open(f"{wiped.directory}/version-2/currentEpoch", "w") as file:
            file.write("0")
        command = [*site.command("cutover", "--yes", "--timeout=10", "--accept=client-addresses")[:-1], f"--endpoint={site.target[0].host}:2383"]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE)
        assert done.returncode == 1 and "has never synchronized" in done.stdout + done.stderr


def test_a_fence_outlasts_the_cutover_command_and_is_lifted_when_the_cutover_fails():
    with Site(1) as site:
        servers = site.start_source("zookeeper")
        site.follow("zookeeper", servers)
        # The servers are on this machine, so the cutover fences them itself, and asks for the followers to be stopped.
        cutover = subprocess.Popen(site.command("cutover", "--yes", "--timeout=15", "--accept=client-addresses"), stdin=subprocess.DEVNULL)
        until(PATIENCE, lambda: "stop 2 of" in (site.status()["problem"] or ""), "the cutover asks for nothing")
        follower = next(each for each in servers if each.name in site.status()["problem"])
        follower.kill()
        until(PATIENCE, lambda: "stop 1 of" in (site.status()["problem"] or ""), "the server is not fenced")
        cutover.kill()
        follower.start()
        assert follower.process.wait(PATIENCE) != 0 and os.path.isfile(f"{follower.directory}/version-2")
        until(PATIENCE, lambda: site.status()["phase"] == "following", "the cutover does not time out")
        assert "run synod migrate fence there" in site.migrate("status", code=None)

        site.fence([follower])
        follower.start()
        client = Client("zookeeper", follower.host)
        until(PATIENCE, lambda: client.put(f"again-{time.monotonic()}"), "the server does not rejoin")

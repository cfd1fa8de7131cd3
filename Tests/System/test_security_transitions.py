"""`encrypt` and TLS are turned on, and the key is rotated, by rolling restarts. Afterward nothing weaker is accepted.

The clusters have two members, so a write shows that the old and the new settings work together.
"""

import base64
import os
from pathlib import Path

import pytest
from harness.certificates import Authority
from harness.consul_site import Site, wait_until_settled
from harness.servers import Cluster, Member, until

KEY, NEW_KEY = (base64.b64encode(os.urandom(32)).decode() for _ in range(2))


def start_site(site):
    listed = [site.address(0), site.address(1)]
    servers = [site.server(f"s{number}", bootstrap_expect=2, retry_join=listed).start() for number in range(2)]
    wait_until_settled(servers)
    return [servers[0], site.client().start().registered(), servers[1]]


def roll(agents, **changes):
    for agent in agents:
        agent.stop()
        agent.configure(**changes).start()
        for each in agents:
            each.wait_for_write()


def expect_refusal(site, server, name, **settings):
    since = len(server.log.lines)
    stranger = site.server(name, retry_join=[server.address], **settings).start()
    stranger.log.wait("cannot reach", seconds=60)
    server.log.wait("TLS handshake", since)
    stranger.kill()
    assert name not in server.nodes()


def certificate_files(folder):
    authority = Authority(str(folder))
    certificate, key = authority.sign("server", names="subjectAltName=DNS:server.dc1.consul")
    return {"ca_file": authority.path, "cert_file": certificate, "key_file": key}


def test_encrypt_is_turned_on_and_its_key_is_rotated(tmp_path):
    with Site(tmp_path) as site:
        agents = start_site(site)
        roll(agents, encrypt=KEY, encrypt_verify_incoming=False, encrypt_verify_outgoing=False)
        roll(agents, encrypt_verify_outgoing=True)
        roll(agents, encrypt_verify_incoming=True, encrypt_secondary_keys=[NEW_KEY])
        expect_refusal(site, agents[0], "plain")
        roll(agents, encrypt=NEW_KEY, encrypt_secondary_keys=[KEY])
        roll(agents, encrypt_secondary_keys=[])
        # It trusts the new key, so it is the cluster that refuses.
        expect_refusal(site, agents[0], "old", encrypt=KEY, encrypt_secondary_keys=[NEW_KEY])
        site.client("keyless").start().log.wait("refused this agent: set its encrypt key")


@pytest.mark.parametrize("key", [None, KEY], ids=["plain", "encrypt"])
def test_certificates_are_added_to_consuls_files(tmp_path, key):
    with Site(tmp_path, encrypt=key) as site:
        agents = start_site(site)
        roll(agents, **certificate_files(tmp_path))
        roll(agents, verify_outgoing=True, verify_incoming=True, verify_server_hostname=True)
        expect_refusal(site, agents[0], "uncertified")


def test_a_cluster_that_has_always_had_certificates_accepts_no_plaintext(tmp_path):
    files = certificate_files(tmp_path)
    with Site(tmp_path, **files) as site:
        agents = start_site(site)
        roll(agents[:1])
        expect_refusal(site, agents[0], "plain", **dict.fromkeys(files))


def test_flags_lead_from_plaintext_to_self_signed_and_on_to_verified_certificates():
    with Cluster("synod", 2, ["--apis=etcd"]) as cluster:
        authority = Authority(cluster.directory, signs=["member"])
        first, second = cluster.members
        cluster.peer_scheme = "https"
        for flags, weaker, scheme in (["--peer-auto-tls"], [], "http"), (authority.peer_flags, ["--peer-auto-tls"], "https"):
            for transition in ["--peer-tls-transition"], []:
                for member in first, second:
                    member.stop()
                    member.flags = flags + transition
                    member.start()
                    until(90, lambda member=member: member.gateway.put("a", "b"), f"no quorum with {member.flags}")
            until(90, lambda: sorted(each["peerURLs"][0] for each in first.gateway.call("/v3/cluster/member/list", {})["members"])
                  == sorted([first.peer_url, second.peer_url]), "the https URLs are not recorded")
            stranger = Member(cluster, 2, scheme)
            stranger.told = [f"--join=127.0.0.1:{first.peer_port}", f"--listen-peer-urls={scheme}://127.0.0.1:{stranger.peer_port}"]
            stranger.flags = weaker
            stranger.start()
            try:
                until(60, lambda log=stranger.log: "cannot reach" in Path(log).read_text(), "the stranger is not refused")
            finally:
                stranger.kill()

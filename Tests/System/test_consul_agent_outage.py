"""What a client agent keeps serving without its servers: last known answers, its certificate and its log."""

import contextlib
import http.client
import json
import re
import signal
import ssl
import subprocess
import time

import pytest
from harness import places
from harness.certificates import Authority
from harness.configured_agent import ROOT_TOKEN
from harness.consul import Client
from harness.consul_site import Site
from harness.servers import free_port, until
from harness.terminal import Terminal
from harness.web import exchange

ACL = {"enabled": True, "default_policy": "deny", "tokens": {"initial_management": ROOT_TOKEN}}
CLIENT_ACL = {"tokens": {"agent": ROOT_TOKEN, "dns": ROOT_TOKEN}}
WEB = "health/service/web?cached"


def get(agent, path, token=ROOT_TOKEN, control=""):
    return exchange(agent.port, "GET", f"/v1/{path}", headers={"X-Consul-Token": token, "Cache-Control": control}, timeout=60)


def dig(agent, *words):
    port = str(agent.settings["ports"]["dns"])
    return subprocess.check_output(["dig", "@127.0.0.1", "-p", port, "+time=30", *words], text=True)


def addresses(agent, *words):
    return set(dig(agent, "+short", *words).split())


def test_last_known_answers_are_served_only_during_an_outage(tmp_path):
    with Site(tmp_path) as site:
        server = site.server(acl=ACL).start().ready()
        client = site.client(acl=CLIENT_ACL, ports={"dns": free_port()}, dns_config={"service_ttl": {"*": "1h"}}).start()
        strict = site.client("strict", acl=CLIENT_ACL, ports={"dns": free_port()}, dns_config={"max_stale": "1ms"},
                             http_config={"use_cache": False}).start()
        web = {f"192.0.2.{number}" for number in range(40)}
        for address in web:
            server.api.put("catalog/register", {"Node": "n", "Address": "192.0.2.1",
                                                "Service": {"ID": address, "Service": "web", "Address": address}})
        server.api.put("kv/lock", "held")
        for agent in strict.registered(), client.registered():
            assert addresses(agent, "web.service.consul") == web
            _, body, headers = get(agent, WEB)
        assert headers["X-Cache"] == "MISS" and get(client, "kv/lock?cached")[0] == 200
        assert "Stale" not in dig(client, "absent.service.consul")
        service_records = addresses(client, "consul.service.consul", "SRV")
        revoked = server.api.put("acl/token", {})
        assert get(client, WEB, revoked["SecretID"])[0] == 200
        server.api.ask("DELETE", f"acl/token/{revoked['AccessorID']}")
        assert get(client, WEB, revoked["SecretID"])[0] == 403

        for ending in signal.SIGSTOP, signal.SIGKILL:
            server.log.process.send_signal(ending)
            until(30, lambda: "Stale Answer" in dig(client, "web.service.consul"), "no stale answer")
            status, cached, headers = get(client, WEB)
            assert (status, cached, headers["X-Cache"]) == (200, body, "HIT") and int(headers["Age"]) >= 1
        assert re.search(r"age \d+s.*WEB.service.consul.\s+30\s", dig(client, "WEB.service.consul"), re.DOTALL)
        assert set() < addresses(client, "+noedns", "+ignore", "web.service.consul") < web
        assert addresses(client, "+noedns", "web.service.consul") == web
        assert addresses(client, "consul.service.consul", "SRV") == service_records
        assert "Stale NXDOMAIN" in dig(client, "absent.service.consul")
        assert "SERVFAIL" in dig(client, "new.service.consul") and "SERVFAIL" in dig(strict, "web.service.consul")
        refused = [get(strict, WEB), get(client, WEB, ""), get(client, WEB, revoked["SecretID"]), get(client, WEB + "&passing"),
                   get(client, WEB, control="max-age=1"), get(client, "kv/lock?cached"), get(client, "health/service/web")]
        assert [each[0] for each in refused] == [500] * 7
        assert get(client, WEB, control="max-age=1, stale-if-error=3600")[0] == 200
        start = time.monotonic()
        assert get(client, f"{WEB}&index={headers['X-Consul-Index']}&wait=500ms")[1] == body
        assert time.monotonic() - start >= 0.5

        server.kill()
        server.start().ready().api.put("catalog/deregister", {"Node": "n"})
        until(60, lambda: json.loads(get(client, WEB)[1]) == [], "the cached response stays")
        until(60, lambda: not addresses(client, "web.service.consul"), "the stale answer stays")

        assert (get(client, "agent/monitor", "")[0], get(client, "agent/monitor?loglevel=loud")[0]) == (403, 400)
        flags = [f"-http-addr=127.0.0.1:{client.port}", f"-token={ROOT_TOKEN}", "-log-json"]
        with Terminal(None, places.synod(), "consul", "monitor", *flags) as monitor:
            until(60, lambda: client.reload() and monitor.lines, "the log is not streamed")
            assert json.loads(monitor.lines[0])["msg"]


def test_auto_encrypt_issues_a_certificate_that_outlasts_the_servers(tmp_path):
    authority = Authority(str(tmp_path))
    certificate, key = authority.sign("server", names="subjectAltName=DNS:server.dc1.consul")
    with Site(tmp_path, ca_file=authority.path, verify_server_hostname=True) as site:
        server = site.server(acl=ACL, cert_file=certificate, key_file=key, verify_incoming=True).start().ready()
        signer = Client(server.port)

        def sign(names, token=ROOT_TOKEN):
            request = subprocess.check_output(
                ["openssl", "req", "-new", "-key", key, "-subj", "/CN=a", "-addext", f"subjectAltName={names}"], text=True)
            signer.headers = {"X-Synod-Agent": "app", "X-Synod-Agent-Token": token}
            return signer.ask("PUT", "internal/agent/certificate", {"CSR": request})

        assert "allow_tls" in sign("DNS:app")[1]
        server.kill()
        server.configure(auto_encrypt={"allow_tls": True}).start().ready()
        port = free_port()
        client = site.client(acl=CLIENT_ACL, ports={"https": port},
                             auto_encrypt={"tls": True, "dns_san": ["app.test"], "ip_san": ["192.0.2.7"]}).start()
        client.ready().log.wait("received a certificate", seconds=60)
        roots = client.api.get("agent/connect/ca/roots")
        identity = "URI:spiffe://any/agent/client/dc/dc1/id/"
        assert sign(identity + "app")[1]["ConnectCARoots"] == roots and "PRIVATE" not in str(roots)
        assert sign("DNS:app", "anonymous")[0] == 403
        for names in identity + "other", "DNS:Server.dc1.consul", "DNS:*.dc1.consul", "DNS:a b", "email:a@app.test":
            assert sign(names)[0] == 400

        def certified_names(context):
            with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=60)) as link:
                link.connect()
                return {name for _, name in link.sock.getpeercert()["subjectAltName"]}

        trusting = ssl.create_default_context(cadata=roots["Roots"][0]["RootCert"])
        assert certified_names(trusting) > {"localhost", "app.test", "192.0.2.7"}
        server.kill()
        client.kill()
        client.start().ready()
        assert "app.test" in certified_names(trusting)
        with pytest.raises(ssl.SSLCertVerificationError):
            certified_names(authority.context())

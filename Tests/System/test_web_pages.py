"""A web page in a real browser cannot use the HTTP ports of a server with default settings, and other clients can."""

import contextlib
import json
import os
import socket
import subprocess

import pytest
from harness import http2, places
from harness.browser import Browser
from harness.certificates import Authority
from harness.configured_agent import Agent
from harness.console import b64, with_console
from harness.report import need
from harness.secured import Mix, Secured, client_context
from harness.servers import free_port, until
from harness.terminal import Terminal
from harness.web import Website, exchange

SECRET = "not-for-web-pages"
#: A request that each port serves to other clients.
REQUESTS = {
    "etcd": "GET /synod/backup",
    "metrics": "GET /metrics",
    "consul": "GET /v1/kv/secret?raw",
    "AdminServer": "GET /commands/stat_reset",
    "chubby": "POST /v1/write/ls/local/file",
    "admin": "GET /admin/v1/backup",
    "console": "GET /",
}


def send(port, request, body=None, context=None, **headers):
    return exchange(port, *request.split(), body, headers, context=context)[:2]


@pytest.fixture(scope="module")
def origin():
    """The origin of another site."""
    with Website("<!doctype html><title>Another site</title><body>", {"Content-Type": "text/html"}) as site:
        yield f"http://page.example:{site.server_port}"


@pytest.fixture(scope="module")
def browser():
    rules = "MAP page.example 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"
    with contextlib.closing(Browser(need("chromium"), [f"--host-resolver-rules={rules}", "--no-proxy-server"])) as page:
        yield page


@pytest.fixture(scope="module")
def ports():
    port = free_port()
    server = with_console(flags=[f"--zookeeper-admin-address=127.0.0.1:{port}", "--consul-ui"])
    server.members[0].flags.append("--advertise-client-urls=http://advertised.example:2379")
    with server:
        until(30, lambda: send(server.ports["consul"], "PUT /v1/kv/secret", SECRET)[0] == 200, "Consul's API takes no write")
        yield {**server.ports, "AdminServer": port}


def fetch(browser, url, **options):
    """The status and text that the page gets, or None if the browser hides them."""
    return browser.evaluate(
        f"fetch({url!r}, {json.dumps(options)}).then(async reply => [reply.status, await reply.text()], () => null)")


def opens_web_socket(browser, port):
    return browser.evaluate(f"""new Promise(done => Object.assign(new WebSocket('ws://127.0.0.1:{port}/v3/watch'),
        {{onopen: () => done(true), onerror: () => done(false)}}))""")


def put(key):
    return json.dumps({"key": b64(key), "value": b64(SECRET)})


def etcd_has(port, key):
    return b"kvs" in send(port, "POST /v3/kv/range", json.dumps({"key": b64(key)}))[1]


def test_a_page_of_another_site_reads_and_changes_nothing(browser, origin, ports):
    urls = {name: f"http://127.0.0.1:{port}" for name, port in ports.items()}
    browser.open(origin)
    assert fetch(browser, f"{origin}/")[0] == 200
    assert fetch(browser, f"{urls['etcd']}/version") is None
    assert not opens_web_socket(browser, ports["etcd"])
    # The browser sends these without asking, and hides only the responses. Without a referrer, the origin is `null`.
    for policy in ("origin", "no-referrer"):
        for url, body in [(f"{urls['etcd']}/v3/kv/put", put("planted")), (f"{urls['chubby']}/v1/write/ls/local/planted", "1"),
                          (f"{urls['consul']}/v1/query", '{"Name": "planted", "Service": {"Service": "a"}}')]:
            assert fetch(browser, url, method="POST", mode="no-cors", body=body, referrerPolicy=policy) == [0, ""]
    assert not etcd_has(ports["etcd"], "planted")
    assert send(ports["chubby"], "POST /v1/read/ls/local/planted")[0] == 404
    assert b"planted" not in send(ports["consul"], "GET /v1/query")[1]
    # This GET has an effect, and no Origin header.
    assert fetch(browser, f"{urls['AdminServer']}/commands/set_trace_mask?traceMask=4242", mode="no-cors") == [0, ""]
    assert json.loads(send(ports["AdminServer"], "GET /commands/get_trace_mask")[1])["tracemask"] != 4242


def test_a_page_whose_name_points_to_loopback_is_refused(browser, ports):
    for name, request in REQUESTS.items():
        method, path = request.split()
        # Any document of this origin can do what the page can do once its name is rebound.
        browser.open(f"http://page.example:{ports[name]}/{'ui/' if name == 'consul' else 'nothing'}")
        response = fetch(browser, path, method=method)
        assert response and response[0] == 421 and "--host-whitelist" in response[1], name


def test_another_site_can_link_to_the_console_but_not_to_the_api(browser, origin, ports):
    for port, path, is_shown in [("console", "/", True), ("consul", "/ui/", True), ("consul", "/v1/catalog/nodes", False)]:
        browser.open(origin)
        browser.events.clear()
        browser.evaluate(f"location.href = 'http://127.0.0.1:{ports[port]}{path}'")
        browser.loaded()
        assert browser.evaluate("document.body.textContent.includes('may not use this port')") != is_shown, path
        if is_shown:
            assert fetch(browser, "api/logout", method="POST", headers={"X-Synod-Console": "1"})[0] == 200


def test_a_listed_origin_and_a_listed_name_are_served(browser, origin):
    with Secured(Mix(), flags=[f"--cors={origin}", "--host-whitelist=proxy.example,127.0.0.1"]) as server:
        port = server.ports["etcd"]
        browser.open(origin)
        headers = {"Content-Type": "application/json"}
        assert fetch(browser, f"http://127.0.0.1:{port}/v3/kv/put", method="POST", body=put("a"), headers=headers)[0] == 200
        assert opens_web_socket(browser, port)
        assert fetch(browser, f"http://127.0.0.1:{port}/synod/backup") is None
        assert send(server.ports["consul"], "GET /v1/status/leader", Origin=origin)[0] == 403
        assert send(server.ports["consul"], "GET /v1/status/leader", Host="proxy.example")[0] == 200


def test_other_clients_are_served_under_the_names_of_the_server(ports):
    for name, request in REQUESTS.items():
        for host in ("127.0.0.1", "[::1]:1", "localhost:1", socket.gethostname(), "advertised.example:2379"):
            assert send(ports[name], request, Host=host)[0] == 200, (name, host)
    with contextlib.closing(http2.Connection("127.0.0.1", ports["etcd"])) as connection:
        connection.authority = b"any.example"
        connection.call("/etcdserverpb.KV/Put", http2.field(1, b"over gRPC"))
    assert etcd_has(ports["etcd"], "over gRPC")
    # Some WebSocket libraries name the server itself as the origin.
    assert send(ports["etcd"], "GET /version", Origin=f"http://127.0.0.1:{ports['etcd']}")[0] == 200


def test_http2_follows_the_same_rule(ports):
    need("curl")
    for header, status in [("Accept: */*", "200"), ("Origin: null", "403"), ("Host: page.example", "421")]:
        done = subprocess.run(["curl", "-s", "--http2-prior-knowledge", "-o", os.devnull, "-w", "%{http_code}", "-H", header,
                               f"http://127.0.0.1:{ports['etcd']}/version"], capture_output=True, text=True, timeout=30)
        assert done.stdout == status, header


def test_any_name_is_served_with_tls_and_on_a_unix_socket(tmp_path):
    authority = Authority(str(tmp_path), signs=["server", "client"])
    server = Secured(Mix("certificates", consul="certificates", chubby="certificates"), authority)
    server.members[0].flags.append(f"--listen-client-urls=https://{server.members[0].endpoint},unix://{tmp_path}/http")
    with server:
        context = client_context(authority, "client")
        for name, request in [("etcd", "GET /version"), ("consul", "GET /v1/status/leader"),
                              ("chubby", "POST /synod.chubby.v1.Cell/Locate")]:
            assert send(server.ports[name], request, "{}", context, Host="any.example")[0] == 200, name
            assert send(server.ports[name], request, "{}", context, Origin="https://page.example")[0] == 403, name
        with socket.socket(socket.AF_UNIX) as link:
            link.connect(f"{tmp_path}/http")
            link.sendall(b"GET /version HTTP/1.1\r\nHost: any.example\r\n\r\n")
            assert link.recv(100).startswith(b"HTTP/1.1 200")


def test_consul_agents_follow_their_own_settings(tmp_path, monkeypatch):
    def allowing(origin):
        return {"response_headers": {"Access-Control-Allow-Origin": origin}}

    server = Agent(tmp_path / "server", server=True, bootstrap_expect=1, http_config=allowing("https://server.example"))
    client = Agent(tmp_path / "client", retry_join=[f"http://127.0.0.1:{server.port}"],
                   http_config=allowing("https://client.example"))
    with contextlib.ExitStack() as stack:
        for agent in (server, client):
            monkeypatch.setenv("SYNOD_HOST_WHITELIST", f"{agent.folder.name}.example")
            stack.enter_context(agent.running())
        for agent in (server, client):
            # A client agent forwards the first request, and answers the second by itself.
            for request in ("GET /v1/catalog/nodes", "GET /v1/agent/services"):
                for name in ("server", "client"):
                    statuses = [send(agent.port, request, **header)[0]
                                for header in ({"Origin": f"https://{name}.example"}, {"Host": f"{name}.example"})]
                    assert statuses == ([200, 200] if name == agent.folder.name else [403, 421]), (agent.folder.name, request)


@pytest.mark.parametrize(("command", "announcement", "path"), [
    (["group", "--listen=127.0.0.1:0", "--listen-metrics=127.0.0.1:0"], "^Serving metrics", "/metrics"),
    (["lab", "serve", "--listen", "127.0.0.1:0"], "is open at", "/"),
])
def test_the_other_commands_follow_the_same_rule(command, announcement, path, tmp_path):
    with Terminal(str(tmp_path), places.synod(), *command) as process:
        port = int(process.wait(announcement).rpartition(":")[2].partition("/")[0])
        statuses = [send(port, f"GET {path}", **header)[0] for header in ({}, {"Origin": "null"}, {"Host": "page.example"})]
        assert statuses == [200, 403, 421]

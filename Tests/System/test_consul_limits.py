"""Consul health checks leak no descriptors or credentials, and costly requests run on the pool within its limits."""

import concurrent.futures
import http.server
import threading
import urllib.parse
from typing import Any

import pytest
from harness.consul import Agents, Client
from harness.servers import until

SECRETS = {"Authorization": "Bearer secret", "Cookie": "session=secret", "Host": "service.example"}


class Target(http.server.ThreadingHTTPServer):
    """Records requests, and redirects the paths in `redirects`."""

    def __init__(self, host: str) -> None:
        self.redirects: dict[str, tuple[int, str]] = {}
        self.requests: dict[str, tuple[str, dict[str, str], bytes]] = {}
        super().__init__((host, 0), Handler)
        self.url = f"http://{host}:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Handler(http.server.BaseHTTPRequestHandler):
    server: Target

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests[self.path] = (self.command, dict(self.headers), body)
        status, location = self.server.redirects.get(self.path, (200, ""))
        self.send_response(status)
        if location:
            self.send_header("Location", location)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_POST(self) -> None:
        self.do_GET()

    def log_message(self, *arguments: Any) -> None:
        pass


def run_check(client: Client, name: str, **fields: Any) -> str:
    """Registers a check, expects its first result to be passing, and returns its output."""
    client.put("agent/check/register", {"Name": name, "Interval": "1h", **fields})
    until(20, lambda: client.get("agent/checks")[name]["Output"], f"check {name} has no result")
    check = client.get("agent/checks")[name]
    assert check["Status"] == "passing", f"check {name}: {check['Output']}"
    return check["Output"]


@pytest.fixture(scope="module")
def client(request):
    with Agents(1, getattr(request, "param", "--consul-script-checks=on")) as cluster:
        yield cluster.ready_client()


def test_a_script_inherits_no_descriptor(client: Client) -> None:
    # The trailing command keeps the shell from replacing itself with ls, which has the directory open.
    output = run_check(client, "descriptors", Args=["/bin/sh", "-c", "ls /proc/$$/fd; true"])
    assert output.split() == ["0", "1", "2"], f"the script has the descriptors {output.split()}"


def test_a_redirect_to_another_host_drops_credentials(client: Client) -> None:
    with Target("127.0.0.1") as first, Target("127.0.0.2") as second:
        first.redirects = {"/start": (302, "/same"), "/same": (302, second.url + "/other")}
        second.redirects = {"/other": (302, first.url + "/back")}
        headers = {name: [value] for name, value in {**SECRETS, "X-Trace": "1"}.items()}
        run_check(client, "credentials", HTTP=first.url + "/start", Header=headers)
        for target, path, expected in (first, "/same", list(SECRETS)), (second, "/other", []), (first, "/back", []):
            received = target.requests[path][1]
            sent = [name for name, value in SECRETS.items() if received.get(name) == value]
            assert sent == expected and received.get("X-Trace") == "1", f"{path} received {received}"


def test_relative_redirects_are_followed_with_the_right_method(client: Client) -> None:
    with Target("127.0.0.1") as target:
        target.redirects = {
            "/a/b/start": (307, "../next?x=1#part"), "/a/next?x=1": (308, "?x=2"),
            "/a/next?x=2": (303, target.url.removeprefix("http:") + "/end")}
        run_check(client, "forms", HTTP=target.url + "/a/b/start", Method="POST", Body="body",
                  Timeout="9223372036s")
        seen = [(method, body) for method, _, body in target.requests.values()]
        assert seen == [("POST", b"body")] * 3 + [("GET", b"")], f"the requests were {seen}"
        target.redirects = {"/cached": (304, "/elsewhere")}
        client.put("agent/check/register", {"Name": "cached", "Interval": "1h", "HTTP": target.url + "/cached"})
        until(20, lambda: "304 Not Modified" in client.get("agent/checks")["cached"]["Output"], "304 is followed")


def counter(client: Client, name: str) -> int:
    return sum(each["Count"] for each in client.get("agent/metrics")["Counters"] if each["Name"] == name)


@pytest.mark.parametrize("client", ["--consul-max-request-work=10000"], indirect=True)
def test_costly_requests_run_on_the_pool_within_its_limit(client: Client) -> None:
    """Concurrent handlers on real worker threads, and the work limit with its metric."""
    def register(number: int) -> int:
        checks = [{"TTL": "1h", "Status": "passing", "Notes": "n" * 400}] * 50
        client.put("agent/service/register", {"Name": f"s{number}", "Checks": checks})
        return sum(check["ServiceID"] == f"s{number}" for check in client.get("agent/checks").values())

    with concurrent.futures.ThreadPoolExecutor(6) as executor:
        assert list(executor.map(register, range(6))) == [50] * 6, "a registration lost checks"
    assert counter(client, "consul.pool.started") >= 12, "the requests did not run on the pool"
    costly = urllib.parse.quote('Notes matches ".{0,200}x"')
    status, text, _ = client.ask("GET", "agent/checks?filter=" + costly)
    assert status == 422 and "--consul-max-request-work" in text, f"{status} {text}"
    assert counter(client, "consul.pool.refused.work") == 1, "the refusal is not counted"

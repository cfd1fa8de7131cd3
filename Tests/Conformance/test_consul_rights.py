"""What a token may do, held against a real Consul: each right at each endpoint, over HTTP and DNS, with either default.

Both servers hold the same nodes, services, keys and queries, and are asked the same in the same order. What may differ
stands in `consul/rights.txt` with a reason. Skipped where there is no Consul to run.
"""

import http.client
import json
import os
import re
import struct
import time
from typing import Any

import pytest
from harness import consul
from harness.limited import dns_over_udp
from harness.servers import free_port

HERE = os.path.dirname(os.path.abspath(__file__))
SUBJECTS = ("key", "service", "node", "session", "agent", "event", "query")
RIGHTS = {
    "nothing": "", "key a": 'key "a" { policy = "write" }', "keys a/ read": 'key_prefix "a/" { policy = "read" }',
    "keys list": 'key_prefix "" { policy = "list" }', "keys but one": 'key_prefix "" { policy = "write" } key "a/1" { policy = "deny" }',
    "service web": 'service "web" { policy = "write" }', "node ext": 'node "ext" { policy = "read" } service "web" { policy = "read" }',
    **{f"{subject} {policy}": f'{subject}_prefix "" {{ policy = "{policy}" }}' for subject in SUBJECTS for policy in ("read", "write", "deny")},
    **{f"{subject} {policy}": f'{subject} = "{policy}"' for subject in ("operator", "acl", "keyring") for policy in ("read", "write")},
}
# Those that change something are asked after everything has been put right.
QUESTIONS: tuple[tuple[str, str, Any], ...] = (
    ("GET", "kv/a", None), ("GET", "kv/a/1", None), ("GET", "kv/a/?recurse", None), ("GET", "kv/?keys", None),
    ("PUT", "kv/a", "x"), ("PUT", "kv/b", "x"), ("DELETE", "kv/a", None), ("DELETE", "kv/a/?recurse", None),
    ("PUT", "txn", [{"KV": {"Verb": "get", "Key": "a"}}]), ("PUT", "txn", [{"KV": {"Verb": "set", "Key": "a", "Value": "eA=="}}]),
    ("GET", "catalog/nodes", None), ("GET", "catalog/services", None), ("GET", "catalog/service/web", None),
    ("GET", "catalog/node/ext", None), ("GET", "health/node/ext", None), ("GET", "health/service/web", None),
    ("GET", "health/checks/web", None), ("GET", "health/state/any", None),
    ("PUT", "catalog/register", {"Node": "other", "Address": "10.0.0.9"}),
    ("PUT", "catalog/register", {"Node": "ext", "Address": "10.0.0.1", "Service": {"Service": "web", "Port": 81}}),
    ("PUT", "catalog/deregister", {"Node": "ext", "ServiceID": "web"}), ("PUT", "catalog/deregister", {"Node": "ext"}),
    ("GET", "session/list", None), ("GET", "session/node/ext", None), ("PUT", "session/create", {"Node": "ext", "Checks": []}),
    ("GET", "agent/members", None), ("GET", "agent/self", None), ("GET", "agent/services", None), ("GET", "agent/checks", None),
    ("GET", "agent/metrics", None), ("PUT", "agent/service/register", {"Name": "web", "ID": "own"}),
    ("PUT", "agent/service/deregister/own", None), ("PUT", "agent/maintenance?enable=false", None),
    ("PUT", "event/fire/deploy", None), ("GET", "event/list", None),
    ("GET", "query", None), ("GET", "query/web-now/execute", None), ("POST", "query", {"Name": "mine", "Service": {"Service": "web"}}),
    ("GET", "coordinate/nodes", None), ("GET", "operator/raft/configuration", None), ("GET", "operator/autopilot/configuration", None),
    ("GET", "acl/tokens", None), ("GET", "acl/policies", None), ("GET", "acl/roles", None), ("GET", "acl/token/self", None),
    ("PUT", "acl/policy", {"Name": "made"}), ("GET", "snapshot", None), ("GET", "status/leader", None),
)
# Gossip brings their rows in its own time, at HashiCorp's.
GROWING = ("coordinate/nodes", "event/list")
NAMES = ("web.service.consul", "ext.node.consul", "web-now.query.consul")


class Judged:
    """A server with access lists, a first token, and one for each row of rights."""

    def __init__(self, client: consul.Client, names: int) -> None:
        self.names = names
        self.link = http.client.HTTPConnection("127.0.0.1", client.port, timeout=30)
        deadline = time.monotonic() + 30
        while (made := self.ask("PUT", "acl/bootstrap", None, ""))[0] != 200:
            # The lists are there a moment after the leader.
            assert time.monotonic() < deadline, f"no first token: {made}"
            time.sleep(0.1)
        self.root = made[1]["SecretID"]
        self.tokens = {}
        for number, (right, rules) in enumerate(RIGHTS.items()):
            self.must("PUT", "acl/policy", {"Name": f"p{number}", "Rules": rules})
            self.tokens[right] = self.must("PUT", "acl/token", {"Policies": [{"Name": f"p{number}"}]})["SecretID"]
        self.must("POST", "query", {"Name": "web-now", "Service": {"Service": "web"}})

    def ask(self, method: str, path: str, body: Any, token: str) -> tuple[int, Any]:
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        self.link.request(method, f"/v1/{path}", text, {"X-Consul-Token": token} if token else {})
        reply = self.link.getresponse()
        content = reply.read()
        try:
            return reply.status, json.loads(content)
        except ValueError:
            return reply.status, None

    def must(self, method: str, path: str, body: Any) -> Any:
        status, answer = self.ask(method, path, body, self.root)
        assert status == 200, f"{method} {path}: {status} {answer}"
        return answer

    def put_right(self) -> None:
        self.must("PUT", "txn", [{"KV": {"Verb": "set", "Key": key, "Value": "eA=="}} for key in ("a", "a/1", "a/2")]
                  + [{"KV": {"Verb": "delete", "Key": "b"}}])
        self.must("PUT", "catalog/register", {
            "Node": "ext", "Address": "10.0.0.1", "Service": {"Service": "web", "Port": 80},
            "Check": {"CheckID": "c", "Name": "c", "Status": "passing", "ServiceID": "web"}})
        self.must("PUT", "catalog/deregister", {"Node": "other"})
        for session in self.must("GET", "session/list", None) or []:
            self.must("PUT", f"session/destroy/{session['ID']}", None)
        self.must("PUT", "agent/service/register", {"Name": "web", "ID": "own"})
        for query in self.must("GET", "query", None):
            if query["Name"] == "mine":
                self.must("DELETE", f"query/{query['ID']}", None)
        for policy in self.must("GET", "acl/policies", None):
            if policy["Name"] == "made":
                self.must("DELETE", f"acl/policy/{policy['ID']}", None)

    def cells(self) -> dict[str, str]:
        """What came of each right at each endpoint: the status, and how much was shown."""
        found = {}
        for right, token in [*self.tokens.items(), ("nobody", ""), ("everything", self.root)]:
            self.put_right()
            for number, (method, path, body) in enumerate(QUESTIONS):
                if method != "GET" and number > 0:
                    self.put_right()
                status, answer = self.ask(method, path, body, token)
                # How many fields an object has is a matter of its version.
                is_list = isinstance(answer, list) or path in ("catalog/services", "agent/services", "agent/checks")
                shown = f" {len(answer or [])}" if is_list and status == 200 else ""
                if path in GROWING:
                    shown = " some" if answer and path == "event/list" else ""
                found[f"{right}: {method} {path}{'' if body is None else ' ' + json.dumps(body)}"] = f"{status}{shown}"
            self.must("PUT", "agent/token/default", {"Token": token})
            for name in NAMES:
                found[f"{right}: DNS {name}"] = self.look_up(name)
            self.must("PUT", "agent/token/default", {"Token": ""})
        return found

    def look_up(self, name: str) -> str:
        """The code and the number of answers."""
        answer = dns_over_udp(self.names, name, 10)
        return f"code {answer[3] & 15}, {struct.unpack('>H', answer[6:8])[0]}"


@pytest.mark.parametrize("default", ["deny", "allow"])
def test_each_token_may_do_what_it_may_on_consul(default: str) -> None:
    names = free_port()
    acl = {"enabled": True, "default_policy": default, "enable_token_persistence": False}
    with consul.Consul(1, acl=acl) as theirs:
        real = Judged(theirs.members[0].client, theirs.members[0].names_port).cells()
    with consul.Agents(1, f"--consul-acl={default}", f"--listen-consul-dns=127.0.0.1:{names}") as ours:
        own = Judged(ours.of(ours.members[0]), names).cells()
    with open(os.path.join(HERE, "consul", "rights.txt"), encoding="utf-8") as file:
        known = [re.split(r"\s{2,}", line.strip()) for line in file if line.strip() and not line.startswith("#")]
    permitted = [re.compile(row[0]) for row in known]
    differing = {cell: f"{answer} there, {own[cell]} here" for cell, answer in real.items() if own[cell] != answer}
    unexpected = [f"{default}: {cell}: {how}" for cell, how in differing.items() if not any(row.search(f"{default}: {cell}") for row in permitted)]
    assert not unexpected, f"{len(unexpected)} of {len(real)} cells differ:\n" + "\n".join(unexpected)
    print(f"{len(real) - len(differing)} of {len(real)} cells as there, {len(differing)} as listed")

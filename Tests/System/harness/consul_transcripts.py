"""Asks a client agent the recorded HTTP and DNS questions of `test_consul_recorded.py`, and compares two sites."""

import difflib
import os
import re
import subprocess
import sys
from pathlib import Path

from . import places
from .configured_agent import ROOT_TOKEN
from .consul_site import Node

RECORDER = Path(os.environ.get("SYNOD_SHARED_DATA") or Path(places.ROOT).parent / "shared/data") / "consul/record.py"
NOISE = [(r"(rpc error making call: )+", ""), (r", held \d+ s", ""), (r"Lastcontact: .*", ""), (r"reset index: \d+", ""),
         # Synod responds as Consul 1.10 does.
         (r"(raft )?apply failed: ", ""), ("Master Token", "Initial Management Token"), (r'"Index": 0', '"Index": 1'),
         (r"1\.7\.3", "1.10.11"), (r' *"(non_voter|read_replica)": "false",\n', "")]
# These answers have a random order, or depend on the leader or on how far a follower lags. Consul's servers sometimes
# reset the connection when they refuse a snapshot.
UNSTABLE = re.compile(
    r"/status/|/snapshot|/agent/members|/raft/|/autopilot/health|[?&](stale|max_stale|cached)|^(queries [567]|others [78]):")
# A section and the numbers of its questions, with the reason why their answers differ.
PERMITTED = {
    "acl 81 124 167 210": "intentions belong to the service mesh",
    "others 11 12 13 14 15 16 17 18": "the service mesh and configuration entries",
    "acl 199 201": "an index is that of the last change to what was read",
    "locks 12 14 17 27 29 43": "LockIndex never falls, so that it fences",
    "events 3 5": "Consul's leader announces itself with an event, which advances LTime",
    "txn 6": "get-or-empty exists, as from Consul 1.16 on",
    "catalog 48 49": "as in Consul 1.10",
    "acl 45": "other words for the same error",
    "sessions 14 36": "other words for the same error",
    "catalog 24": "other words for the same error",
}


def record(agent: Node, sections: str = ".*") -> dict[str, str]:
    """Asks the sections that match the pattern. After those about ACLs, the agent's default token is the root token."""
    transcript = ""
    for name in "acl", "requests", "dns":
        parts = RECORDER.with_name(f"{name}.txt").read_text().split("\n== ")[1:]
        questions = "".join("\n== " + part for part in parts if re.fullmatch(sections, part.split()[0]))
        # The site has its first token already, and the default token must stay valid.
        questions = questions.replace("PUT /v1/acl/bootstrap\n  =", f"GET /v1/acl/token/self?token={ROOT_TOKEN}\n  =")
        (agent.folder / name).write_text(questions.replace('{"Token": "x"}', f'{{"Token": "{ROOT_TOKEN}"}}'))
        transcript += subprocess.check_output(
            [sys.executable, RECORDER, "--http", f"127.0.0.1:{agent.port}", "--dns", f"127.0.0.1:{agent.settings['ports']['dns']}",
             agent.folder / name], text=True, timeout=600)
        agent.write("token", {"acl": {"tokens": {"default": ROOT_TOKEN}}})
        agent.api.put("agent/token/default", {"Token": ROOT_TOKEN})
    (agent.folder / "transcript").write_text(transcript)
    return answers(transcript)


def answers(transcript: str) -> dict[str, str]:
    """By question, without what depends on timing or on the server that the agent has chosen."""
    for pattern, replacement in NOISE:
        transcript = re.sub(pattern, replacement, transcript)
    found: dict[str, str] = {}
    for part in transcript.strip().split("\n\n"):
        name = part.partition(":")[0]
        if not UNSTABLE.search(part):
            found[name] = found.get(name, "") + part + "\n"
    return found


def compare(expected: dict[str, str], found: dict[str, str]) -> str:
    """The differences that `PERMITTED` does not explain."""
    permitted = {f"{names.split()[0]} {number}" for names in PERMITTED for number in names.split()[1:]}
    return "".join(
        "".join(difflib.unified_diff(text.splitlines(True), found.get(name, "").splitlines(True), text.splitlines()[0], n=0))
        for name, text in expected.items() if name not in permitted)

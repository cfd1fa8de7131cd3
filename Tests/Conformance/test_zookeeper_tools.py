"""Apache's command line clients, the four-letter words and the admin server, on Apache ZooKeeper and on a server.

`zookeeper/zkCli.txt` and `zookeeper/cli_mt.txt` have every command of the two clients. What these print must be the
same on both servers but for times, ids and addresses, or stand in `differences.txt` with a reason.
"""

import os
import re

import pytest
from harness import zookeeper as servers
from harness.client_suites import allowed
from harness.options import SERVER
from zookeeper import admin, words
from zookeeper.comparison import compare
from zookeeper.tool import Tool

HERE = os.path.dirname(os.path.abspath(__file__))
C_CLIENT = "/usr/lib/zookeeper/bin/cli_mt"
#: Events that follow a command at a time of their own. Each connection prints its events in order on a thread of its
#: own, so the last one is awaited wherever a later command could hide or overtake it: before `printwatches off`, and
#: where a connection begins or ends.
AWAITED = {
    "removewatches /w -d": "type:DataWatchRemoved",
    "close": "state:Closed",
    "connect": "state:SyncConnected type:None",
    "addauth nonsense x": "state:AuthFailed",
}


def start_java(address):
    """An unknown command is a mark: the tool answers it by itself, also when it has no connection, and with a list
    of all commands."""
    command = ["java", "-Dfile.encoding=UTF-8", "-cp", servers.class_path("zookeeper", "slf4j-nop")]
    tool = Tool([*command, "org.apache.zookeeper.ZooKeeperMain", "-server", address], "", r"$|WATCHER::|\t")
    tool.wait_for("state:SyncConnected")
    return tool


def start_c(address):
    """A sync is a mark, as it is answered behind all that was asked before."""
    if not os.path.exists(C_CLIENT):
        pytest.skip(f"{C_CLIENT} is not on this machine (Debian: zookeeper-bin)")
    tool = Tool(["stdbuf", "-oL", "-eL", C_CLIENT, "-h", address], "sync /", r"$|\d{4}-\d\d-\d\d .*ZOO_")
    tool.wait_for("new session id")
    return tool


def converse(name, start, address):
    """{step: what the tool said} for the tool's script, and its events at the end."""
    tool, steps = start(address), {}
    try:
        with open(os.path.join(HERE, "zookeeper", f"{name}.txt")) as script:
            for line in script:
                command = line.strip()
                if command and not command.startswith("#"):
                    key = step = f"{name}/" + re.sub(r"\s+", "_", command)
                    count = 1
                    while key in steps:
                        count += 1
                        key = f"{step}#{count}"
                    steps[key] = "\n    ".join([command, *tool.say(command, AWAITED.get(command))])
        steps[f"{name}/events"] = "\n    ".join(["events", *tool.events])
    finally:
        tool.close()
    return steps


TOOLS = {
    "zkCli": lambda cluster: converse("zkCli", start_java, cluster.addresses),
    "cli_mt": lambda cluster: converse("cli_mt", start_c, cluster.addresses),
    "words": lambda cluster: words.ask(cluster.addresses),
    "admin": admin.ask,
    "members": admin.ask_members,
}


@pytest.mark.parametrize("name", TOOLS)
def test_the_tool_prints_what_it_prints_on_apache_zookeeper(name):
    said = {}
    for role, kind in (("theirs", "apache"), ("ours", SERVER)):
        with servers.start(kind, 3 if name == "members" else 1, admin=name in ("admin", "members")) as cluster:
            said[role] = TOOLS[name](cluster)
    reasons = allowed("zookeeper-tools") if SERVER != "apache" else {}
    print(compare(SERVER, said["ours"], said["theirs"], reasons))

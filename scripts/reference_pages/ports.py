"""docs/reference/ports.md: every listener of the server, the client agent, the Chubby proxy and `synod group`."""

import re
from typing import NamedTuple

from .inputs import Binary, Flags, OutOfDate, find, sources
from .markdown import document, table


class Listener(NamedTuple):
    flag: str
    purpose: str
    protocol: str
    security: str
    # For a command other than `synod serve`: the source file with the default address, and a pattern that finds it.
    default: tuple[str, str] | None = None


UNSECURED = "Nothing. Keep it on loopback or a trusted network."

SERVER = [
    Listener(
        "listen-peer-urls",
        "Peers",
        "Synod's peer protocol over TCP",
        "An `https` URL, with `--peer-secret-file` or with `--peer-cert-file`, `--peer-key-file` and `--peer-trusted-ca-file`",
    ),
    Listener(
        "listen-client-urls",
        "etcd",
        "gRPC, HTTP and WebSocket",
        "TLS: an `https` URL, `--cert-file` and `--key-file`. mTLS: `--trusted-ca-file`. Users: `etcdctl auth enable`",
    ),
    Listener(
        "listen-client-http-urls",
        "etcd over HTTP only",
        "HTTP and WebSocket",
        "The same as for etcd",
    ),
    Listener("listen-metrics-urls", "Metrics and health checks", "HTTP", "TLS: an `https` URL"),
    Listener(
        "listen-zookeeper",
        "ZooKeeper",
        "ZooKeeper's client protocol and four-letter commands",
        "ACLs and SASL. TLS on the same port: `--zookeeper-port-unification`",
    ),
    Listener(
        "listen-zookeeper-secure",
        "ZooKeeper over TLS",
        "ZooKeeper's client protocol over TLS",
        "mTLS: `--zookeeper-key-store` and `--zookeeper-trust-store`. ACLs and SASL",
    ),
    Listener(
        "zookeeper-admin-address",
        "ZooKeeper AdminServer",
        "HTTP",
        "HTTPS needs a `zoo.cfg`, and statistics and settings need no user.",
    ),
    Listener("zookeeper-metrics-address", "ZooKeeper metrics", "HTTP", UNSECURED),
    Listener("listen-consul", "Consul", "HTTP", "ACLs: `--consul-acl`"),
    Listener(
        "listen-consul-https",
        "Consul over TLS",
        "HTTPS",
        "TLS: `--consul-cert-file` and `--consul-key-file`. mTLS: `--consul-ca-file`. ACLs: `--consul-acl`",
    ),
    Listener("listen-consul-dns", "Consul DNS", "DNS over UDP and TCP", "ACLs, through the `dns` or default token. No TLS"),
    Listener(
        "listen-chubby",
        "Chubby",
        "gRPC and HTTP",
        "TLS: `--chubby-cert-file` and `--chubby-key-file`. mTLS and ACLs: `--chubby-ca-file`",
    ),
    Listener(
        "listen-admin",
        "Admin API",
        "HTTP",
        "An administrator of a secured API. TLS: `--admin-cert-file` and `--admin-key-file`. mTLS: `--admin-ca-file`",
    ),
    Listener(
        "listen-console",
        "Web console",
        "HTTP",
        "A login to a secured API. TLS: `--console-cert-file` and `--console-key-file`. mTLS: `--console-ca-file`",
    ),
]

AGENT_PLAN = "Server/ConsulAgent/Client/AgentPlan.swift"
LISTEN_OPTION = r'var listen: \w+Address = "([^"]+)"'
METRICS = Listener("listen-metrics", "Metrics", "HTTP", UNSECURED)
COMMANDS = {
    "agent": [
        Listener("listen", "Consul", "HTTP", "The servers' ACLs. No TLS", (AGENT_PLAN, r'text\("listen", "([^"]+)"\)')),
        Listener(
            "listen-dns",
            "Consul DNS",
            "DNS over UDP and TCP",
            "ACLs, through `--client-token` or the servers' default token. No TLS",
            (AGENT_PLAN, r'text\("listen-dns", "([^"]+)"\)'),
        ),
        METRICS,
    ],
    "proxy": [
        Listener(
            "listen",
            "Chubby",
            "gRPC and HTTP",
            "Nothing. Every client acts as the proxy's principal.",
            ("CommandLine/ChubbyProxy/ProxyCommand.swift", LISTEN_OPTION),
        ),
        METRICS,
    ],
    "group": [
        Listener(
            "listen",
            "Process groups",
            "gRPC",
            "Nothing. Every client can join a group.",
            ("Programs/SynodGroup/GroupCommand.swift", LISTEN_OPTION),
        ),
        METRICS,
    ],
}
HEADER = ["Listener", "Default address", "Protocol", "Flag", "Secured by"]


def row(listener: Listener, address: str) -> list[str]:
    shown = f"`{address}`" if address else "closed"
    return [listener.purpose, shown, listener.protocol, f"`--{listener.flag}`", listener.security.removesuffix(".") + "."]


def check_complete(command: str, found: set[str], listed: set[str]) -> None:
    if found != listed:
        flags = ", ".join(f"--{name}" for name in sorted(found ^ listed))
        raise OutOfDate(f"`synod {command}` and scripts/reference_pages/ports.py disagree about {flags}")


def server_table(flags: Flags) -> str:
    found = {name for name in flags.by_name if name.startswith("listen-")}
    # Each API declares its listen flags, and not all of them begin with "listen-".
    for names in re.findall(r"listenFlags:\s*\[([^]]*)\]", "".join(sources("Server/ServerHost"))):
        found.update(re.findall(r'"([\w-]+)"', names))
    check_complete("serve", found, {listener.flag for listener in SERVER})
    text = table(HEADER, [row(listener, flags[listener.flag].default) for listener in SERVER])
    flags.check_mentions(text)
    return text


def command_table(binary: Binary, command: str) -> str:
    listeners = COMMANDS[command]
    found = set(re.findall(r"(?m)^ {1,4}--(listen[\w-]*)", binary.output(command, "--help")))
    check_complete(command, found, {listener.flag for listener in listeners})
    return table(HEADER, [row(listener, find(*listener.default) if listener.default else "") for listener in listeners])


def page(binary: Binary, flags: Flags) -> str:
    return document(
        "Ports",
        "ports",
        "By default, every listener is on loopback and has neither TLS nor authentication. [TLS](../operations/tls.md) and\n"
        "[Authentication](../operations/authentication.md) have the steps that secure each one, and\n"
        "[Security](../operations/security.md#listeners) says what an anonymous client can do until then.",
        "## Server",
        "These are the listeners of `synod serve`. The members must reach each other's peer port, and so must client agents that run from Consul's files.\n"
        "An API that you leave out of `--apis` opens no port. [Flags](flags.md) gives the form of each address.",
        server_table(flags),
        "The server also has an abstract Unix socket for [`synod admin`](../operations/admin.md). A server that you start from a\n"
        "[`zoo.cfg`](../operations/zookeeper.md) or a [Consul configuration](consul.md#agent-configuration) takes its\n"
        "addresses from there, with the defaults of that system. "
        "The latter also gossips on UDP and TCP port 8301, which only `encrypt` secures.",
        "## Consul client agent",
        "These are the listeners of `synod agent`. It connects to the servers' Consul port. A\n"
        "[client agent](../guides/consul-agents.md) that runs from Consul's configuration connects to their peer port, 8300.",
        command_table(binary, "agent"),
        "## Chubby proxy",
        "These are the listeners of `synod proxy`. A [proxy](../guides/chubby.md) connects to the servers' Chubby port.",
        command_table(binary, "proxy"),
        "## Process groups",
        "These are the listeners of `synod group`. In addition, each [group member](../guides/groups.md) "
        "listens for the other\n"
        "members on the address that its program gives when it joins.",
        command_table(binary, "group"),
    )

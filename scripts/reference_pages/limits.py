"""docs/reference/limits.md: the limits on input and resources, with values from flag defaults and Swift constants."""

import math
from typing import NamedTuple

from .inputs import Flags, constant, literal
from .markdown import document, table

COORDINATION = "Cluster/Coordination/"
CONSUL = "Frontends/ConsulDialect/"
TRANSACTION_COST = "Frontends/EtcdDialect/Wire/TransactionCost.swift"
ZOOKEEPER = "Frontends/ZooKeeperDialect/"
CHUBBY_MASTER = COORDINATION + "Chubby/Master/"
CHUBBY_MESSAGES = "Protocols/ChubbyProtocol/CallMessages.swift"
GRPC = "Network/GRPC/GRPCSettings.swift"
RESOURCES = "Network/Listening/Limits/ResourceLimits.swift"
SERVE_SETTINGS = "Server/ServerHost/Settings/ServeSettings.swift"


class Limit(NamedTuple):
    description: str
    value: str
    flag: str = ""


def count(value: float) -> str:
    return f"{int(value):,}"


def size(value: float) -> str:
    for unit, shift in (("GiB", 30), ("MiB", 20), ("KiB", 10)):
        if value >= 1 << shift and value % (1 << (shift - 1)) == 0:
            return f"{value / (1 << shift):g} {unit}"
    return f"{count(value)} bytes"


def duration(seconds: float) -> str:
    for unit, length in (("h", 3600), ("min", 60)):
        if seconds > length and seconds % length == 0:
            return f"{count(seconds / length)} {unit}"
    return f"{seconds:g} s"


def share_of_descriptors(name: str, path: str = RESOURCES) -> str:
    """Describes `name = min(MOST, max(LEAST, descriptors / SHARE))` in that file."""
    start = rf"\b{name}(?:: Int)? = (?:chosen\([\w.]+, or: )?min\("
    most = literal(path, start + "#")
    least = literal(path, start + r"\w+, max\(#")
    share = literal(path, start + r"\w+, max\(\w+, descriptors / #")
    return f"1/{count(share)} of the limit on open files, from {count(least)} to {count(most)}"


def listeners(flags: Flags) -> list[Limit]:
    share = literal(RESOURCES, "connections - connections / #")
    memory, least_memory = literal(RESOURCES, "memoryBytes / #"), literal(RESOURCES, r"max\(#, memoryBytes")
    return [
        Limit(
            "Client connections",
            "The file descriptors that are [not reserved](../operations/limits.md#serve-more-clients)",
            "max-connections",
        ),
        Limit(
            "Connections from one IP address to one listener",
            f"{count(share - 1)}/{count(share)} of the client connections",
            "max-connections-per-address",
        ),
        Limit("Connections to the peer port", share_of_descriptors("peerConnections"), "max-peer-connections"),
        Limit("File descriptors reserved for files and outgoing connections", share_of_descriptors("files")),
        Limit(
            "File descriptors reserved for connections that are being refused", count(constant(RESOURCES, "pendingRefusals"))
        ),
        Limit(
            "Buffered requests and unread responses of all connections",
            f"1/{count(memory)} of the memory of the cgroup or machine, at least {size(least_memory)}",
            "max-buffered-bytes",
        ),
        Limit(
            "Time that a new connection may stay silent, or a request may stall",
            duration(flags.seconds("request-read-timeout")),
            "request-read-timeout",
        ),
        Limit(
            "Progress that an incomplete request must make in that time",
            size(constant("Network/Listening/Limits/ConnectionMeter.swift", "progressBytes")),
        ),
        Limit("TLS handshake", duration(constant("Network/TLS/HandshakeHandler.swift", "patience"))),
    ]


def storage(flags: Flags) -> list[Limit]:
    base, elections = literal(SERVE_SETTINGS, r"\(# \+ \d \* election\)"), literal(SERVE_SETTINGS, r"\+ # \* election\)")
    timeout = (base + elections * flags.number("election-timeout")) / 1000
    return [
        Limit(
            "Storage quota, for all APIs together", size(literal(SERVE_SETTINGS, r"quota == 0 \? #")), "quota-backend-bytes"
        ),
        Limit(
            "Storage quota of one API",
            "None",
            "api-quota-bytes",
        ),
        Limit(
            "One command in the replicated log",
            f"{size(constant(COORDINATION + 'CoordinationService.swift', 'commandBytes'))}, or twice the largest "
            "request size if that is more",
        ),
        Limit(
            "Time that `synod backup --data-dir` waits for a silent member",
            duration(constant("Cluster/Runtime/Backup/LocalBackups.swift", "silenceLimitSeconds")),
        ),
        Limit("Writes that wait for the WAL's disk", size(constant("Cluster/Member/Store/LogBacklog.swift", "limitBytes"))),
        Limit(
            "Log that the leader keeps for a [lagging follower](../operations/membership.md#let-a-member-catch-up)",
            "1/8 of the memory of the cgroup or machine, at most 4 GiB",
            "max-follower-log-bytes",
        ),
        Limit(
            "Time that a request waits for the cluster",
            f"{duration(timeout)}: {duration(base / 1000)} plus {count(elections)} election timeouts",
            "election-timeout",
        ),
        Limit(
            "Further time that a committed write waits to be applied",
            duration(constant("Cluster/Member/Requests/MemberCore+Proposals.swift", "applyTimeout")),
        ),
        Limit(
            "Least watch history that is kept for each API except etcd",
            size(constant(COORDINATION + "Ledger/HistoryWindow.swift", "least")),
        ),
        Limit(
            "Audit log lines for refused administrative operations, for failed logins and for ACL changes, each per second",
            count(constant("Frontends/Endpoints/Administration/AuditLog.swift", "entriesPerSecond")),
        ),
        Limit(
            "Lines queued for one blocked log output; further lines are dropped",
            size(constant("Base/FileAccess/Output/OutputQueue.swift", "capacityBytes")),
        ),
        Limit(
            "Wait at exit for blocked log outputs",
            duration(constant("Base/FileAccess/Output/OutputQueue+Process.swift", "exitWaitSeconds")),
        ),
        Limit("Undos and previews at once on one member", count(constant("Frontends/AdminAPI/History/AdminServer+Undo.swift", "maxUndos"))),
        Limit("Keys in a `--backup-key-file`", count(constant("Base/AgeEncryption/AgeKeys.swift", "maxKeys") - 1)),
        Limit(
            "Principal that the change history records",
            size(constant(COORDINATION + "Journal/ChangeOrigin.swift", "maxPrincipalBytes")),
        ),
    ]


def transaction_results() -> str:
    budget = COORDINATION + "Ledger/ResponseBudget.swift"
    overhead = size(constant(budget, "overheadBytesPerResult"))
    return f"{size(constant(budget, 'defaultLimitBytes'))}, where each result counts its key, its value and {overhead}"


def etcd(flags: Flags) -> list[Limit]:
    overhead = literal("Server/ServerHost/Frontends/Etcd/EtcdFrontend.swift", r"requestBytes \+ \(#\)")
    elections = literal(SERVE_SETTINGS, r"minimumLeaseSeconds = Int64\(\(# \* election \+ 1_999\) / 2_000") / 2
    largest_response = 2 ** (literal("Frontends/EtcdDialect/Wire/EtcdFault.swift", r"answerBytes > Int\(Int#\.max\)") - 1)
    return [
        Limit(
            "Request size, which also bounds a key and its value",
            size(flags.number("max-request-bytes")),
            "max-request-bytes",
        ),
        Limit("gRPC request message", f"The request size plus {size(overhead)}", "max-request-bytes"),
        Limit("Operations in a transaction", count(flags.number("max-txn-ops")), "max-txn-ops"),
        Limit(
            "Nesting depth of transactions", count(constant(COORDINATION + "Etcd/Wire/Operation+Wire.swift", "maximumDepth"))
        ),
        Limit(
            "Ranges in a writing transaction that cover the same key",
            f"{count(constant(TRANSACTION_COST, 'freeScans'))}, or {size(constant(TRANSACTION_COST, 'scannedBytesLimit'))} "
            "divided by the store's size if that is more",
        ),
        Limit("Response to a transaction, or to a delete with `prev_kv`", transaction_results()),
        Limit("Response to a range request", size(largest_response)),
        Limit(
            "Shortest lease TTL; a lower one is raised to it",
            f"{duration(math.ceil(elections * flags.number('election-timeout') / 1000))}: {elections:g} election timeouts, "
            "rounded up",
            "election-timeout",
        ),
        Limit(
            "Longest lease TTL", f"{count(constant(COORDINATION + 'Ledger/Ledger+Leases.swift', 'longestLeaseSeconds'))} s"
        ),
        Limit("Time until an unused `simple` token expires", duration(flags.number("auth-token-ttl")), "auth-token-ttl"),
        Limit("gRPC streams on one connection", count(flags.number("max-concurrent-streams")), "max-concurrent-streams"),
        Limit(
            "One gRPC metadata field; a larger one is dropped",
            size(constant("Network/GRPC/HeaderBlockFilter.swift", "longestString")),
        ),
        Limit("All metadata of one gRPC call", size(constant(GRPC, "maxHeaderListBytes"))),
        Limit("Incomplete gRPC messages on one connection", size(constant(GRPC, "maxUnfinishedBytes"))),
        Limit(
            "Unread gRPC responses on one connection, above which new calls are refused",
            size(constant(GRPC, "maxQueuedBytes")),
        ),
        Limit(
            "Streams that a client may reset on one connection",
            f"{count(constant(GRPC, 'resetBurst'))} at once, then {count(constant(GRPC, 'resetsPerSecond'))} per second",
        ),
        Limit(
            "Shortest interval between a client's pings",
            duration(flags.seconds("grpc-keepalive-min-time")),
            "grpc-keepalive-min-time",
        ),
        Limit(
            "Idle time before the server pings a client",
            duration(flags.seconds("grpc-keepalive-interval")),
            "grpc-keepalive-interval",
        ),
        Limit(
            "Time for a client to acknowledge a ping",
            duration(flags.seconds("grpc-keepalive-timeout")),
            "grpc-keepalive-timeout",
        ),
    ]


def zookeeper(flags: Flags) -> list[Limit]:
    settings = ZOOKEEPER + "Session/ZooKeeperSettings.swift"
    tick = flags.number("zookeeper-tick-time") / 1000
    ticks = {end: literal(settings, rf"{end}SessionTimeout \?\? # \* tickTime") for end in ("min", "max")}
    timeouts = {end: f"{duration(number * tick)}: {count(number)} ticks" for end, number in ticks.items()}
    zoo_cfg = "Server/ServerConfiguration/ZooKeeper/ZooConfiguration.swift"
    file_tick = literal(zoo_cfg, r'number\("tickTime"\) \?\? #') / 1000
    file_connections = literal(zoo_cfg, r'"zookeeper-max-client-connections"\] = "#"')
    response, connections = flags.number("zookeeper-max-answer-bytes"), flags.number("zookeeper-max-client-connections")
    return [
        Limit(
            "Request size (`jute.maxbuffer`), which also bounds a znode's path and data",
            size(flags.number("zookeeper-max-request-bytes")),
            "zookeeper-max-request-bytes",
        ),
        Limit("Response size", size(response) if response else "None", "zookeeper-max-answer-bytes"),
        Limit(
            "Results of a read-only `multi`",
            size(constant(ZOOKEEPER + "Session/ClientConnection+Reading.swift", "multiReadBytes")),
        ),
        Limit(
            "Changes that one `multi` records",
            size(constant(COORDINATION + "ZooKeeper/Change/TreeExecution.swift", "mostRecordedBytes")),
        ),
        Limit("ACL of one znode", size(constant(COORDINATION + "ZooKeeper/Access/AccessRules.swift", "mostAccessBytes"))),
        Limit(
            "Authenticated identities of one connection",
            size(constant(ZOOKEEPER + "Session/ClientConnection+Identity.swift", "identityBytes")),
        ),
        Limit("Longest TTL of a znode", f"{count(constant(ZOOKEEPER + 'Wire/WantedChange.swift', 'longestLifetime'))} ms"),
        Limit("Tick", f"{duration(tick)}; {duration(file_tick)} with a `zoo.cfg`", "zookeeper-tick-time"),
        Limit("Shortest session timeout", timeouts["min"], "zookeeper-min-session-timeout"),
        Limit("Longest session timeout", timeouts["max"], "zookeeper-max-session-timeout"),
        Limit("Time for a new connection to request a session", duration(constant(settings, "introductionTime") / 1000)),
        Limit(
            "Connections from one IP address (`maxClientCnxns`)",
            f"{count(connections) if connections else 'None'}; {count(file_connections)} with a `zoo.cfg`",
            "zookeeper-max-client-connections",
        ),
        Limit(
            "Requests of one connection that await a response, above which the server stops reading",
            size(constant(ZOOKEEPER + "Handler/UnansweredFrames.swift", "mostBytes")),
        ),
    ]


def consul_gossip() -> list[Limit]:
    wire = "Network/Serf/Wire/"
    return [
        Limit("Datagram, decompressed", size(constant(wire + "GossipPacket.swift", "maxBytes"))),
        Limit("TCP message, decompressed", size(constant(wire + "StreamMessage.swift", "maxBytes"))),
        Limit("Members", count(constant(wire + "StreamMessage.swift", "maxMembers"))),
        Limit("Encoded event", size(constant("Network/Serf/Node/SerfSettings.swift", "maxBytes"))),
        Limit("Keys", count(constant(wire + "Keyring.swift", "maxKeys"))),
    ]


def consul_rpc() -> list[Limit]:
    rpc, decoder = "Frontends/ConsulRPC/", "Base/MessagePack/MessagePackDecoder.swift"
    streaming, selector = rpc + "Streaming/SubscriptionService.swift", rpc + "Handler/ProtocolSelector.swift"
    return [
        Limit("Request, beyond the largest HTTP body", size(constant(rpc + "Wire/RPCRequestReader.swift", "overheadBytes"))),
        Limit("Nesting depth of MessagePack", count(constant(decoder, "maxDepth"))),
        Limit("Values in a request", count(constant(decoder, "defaultMaxElements"))),
        Limit("Streams per connection", count(constant(rpc + "Wire/YamuxSession.swift", "maxStreams"))),
        Limit("Stream window", size(constant(rpc + "Wire/YamuxSession.swift", "windowBytes"))),
        Limit("Subscriptions per connection", count(constant(streaming, "maxSubscriptions"))),
        Limit("Subscription request", size(constant(streaming, "maxRequestBytes"))),
        Limit("Silent connection", duration(constant(selector, "idleTimeout"))),
        Limit("Refused or `auto_encrypt` connection", duration(constant(selector, "unauthenticatedTimeout"))),
    ]


def consul_requests(flags: Flags) -> list[Limit]:
    call, budget = CONSUL + "Call/ConsulRequest.swift", CONSUL + "Budget/RequestBudget.swift"
    router, admission = CONSUL + "Call/RequestRouter.swift", CONSUL + "Call/RequestAdmission.swift"
    body_range = "Server/ConsulAgent/AgentSecurity.swift", r"bodyBytesRange: ClosedRange<Int> = "
    least, most = literal(body_range[0], body_range[1] + "#"), literal(body_range[0], body_range[1] + r"\w+\.\.\.\(#")
    return [
        Limit(
            "Request body, which also bounds a KV value and a transaction",
            f"{size(flags.number('consul-max-body-bytes'))}; the flag accepts {size(least)} to {size(most)}",
            "consul-max-body-bytes",
        ),
        Limit(
            "Request body that is buffered before the ACL token is checked",
            size(constant(CONSUL + "Connections/RequestBody.swift", "maxUnauthorizedBytes")),
        ),
        Limit(
            "Snapshot to save or restore, uncompressed",
            "1/8 of the memory, from 256 MiB to " + size(constant(CONSUL + "Wire/SnapshotArchive.swift", "largestBytes")),
        ),
        Limit("Operations in a transaction", count(constant(CONSUL + "Handlers/TransactionHandler.swift", "mostOperations"))),
        Limit("Results of a transaction", transaction_results()),
        Limit(
            "Data that one request loads, and its response",
            size(flags.number("consul-max-response-bytes")),
            "consul-max-response-bytes",
        ),
        Limit("Work of one request", f"{count(flags.number('consul-max-request-work'))} units", "consul-max-request-work"),
        Limit(
            "One unit of work",
            f"One row of the store, {size(constant(budget, 'bytesPerUnit'))} of it, or "
            f"{count(constant(budget, 'stepsPerUnit'))} steps of a filter or regular expression",
        ),
        Limit("Work on the event loop, for each step of an HTTP request", f"{count(constant(router, 'handlerUnits'))} units"),
        Limit("Request target that is handled on the event loop", size(literal(call, r"maxEventLoopBytes:[^=]+= \(#"))),
        Limit("JSON body that is handled on the event loop", size(literal(call, r"maxEventLoopBytes:[^=]+= \([^,]+, #"))),
        Limit(
            "Reads that wait for a worker thread",
            count(flags.number("consul-max-queued-requests")),
            "consul-max-queued-requests",
        ),
        Limit("Query parameters", count(constant(admission, "maxQueryParameters"))),
        Limit("JWKS size", size(constant(CONSUL + "Access/WebKeySet.swift", "maxBytes"))),
        Limit("JWKS keys", count(constant(CONSUL + "Access/WebKeySet.swift", "maxKeys"))),
        Limit("JWKS fetch", duration(constant(CONSUL + "Access/RemoteKeySets.swift", "timeout"))),
        Limit("CSR size", size(constant("Network/TLS/CertificateRequest.swift", "maxBytes"))),
        Limit("CSR names", count(constant("Network/TLS/CertificateRequest.swift", "maxNames"))),
        Limit("Client agent's HTTP or DNS cache", size(constant("Server/ConsulAgent/Client/ResponseCache.swift", "maxBytes"))),
        Limit("Cached response", size(constant("Server/ConsulAgent/Client/ResponseCache.swift", "maxBodyBytes"))),
        Limit("Nesting depth of JSON", count(constant("Base/TextForms/JSON/JSONReader.swift", "deepest"))),
        Limit("Nesting depth of HCL", count(constant("Base/TextForms/HCLReader.swift", "deepest"))),
        Limit("Nesting depth of a filter", count(constant(CONSUL + "Wire/FilterParser.swift", "deepest"))),
        Limit("Memory of a regular expression", size(constant(CONSUL + "Wire/Pattern.swift", "maxMemoryBytes"))),
        Limit(
            "Work to compile a regular expression",
            f"{count(constant(CONSUL + 'Wire/Pattern.swift', 'maxCompilationUnits'))} units",
        ),
        Limit(
            "Compiled size of all regular expressions in a filter",
            f"{count(constant(CONSUL + 'Wire/FilterParser.swift', 'maxPatternSteps'))} steps, of which each "
            f"counts at least {count(constant(CONSUL + 'Wire/Pattern.swift', 'minStepCount'))}",
        ),
    ]


def consul_state() -> list[Limit]:
    options, sessions = CONSUL + "Session/ReadOptions.swift", CONSUL + "Handlers/SessionHandler.swift"
    shortest, longest = literal(sessions, r"\(#\.\.\.\w+\)\.contains"), literal(sessions, r"\.\.\.#\)\.contains")
    deletions = constant(COORDINATION + "Consul/TombstoneWriter.swift", "limit")
    return [
        Limit(
            "Wait of a blocking query, without jitter",
            f"{duration(constant(options, 'usualWait'))} by default, at most {duration(constant(options, 'longestWait'))}",
        ),
        Limit("Services and checks of one agent", count(constant("Frontends/ConsulNode/State/LocalState.swift", "maxItems"))),
        Limit("Their definitions together", size(constant("Frontends/ConsulNode/State/LocalState.swift", "maxBytes"))),
        Limit("Output of a TTL check", size(constant(CONSUL + "Agent/API/AgentEvaluation+Changes.swift", "maxOutputBytes"))),
        Limit("Script checks that an agent runs at once", share_of_descriptors("maxThreads", "Frontends/ConsulNode/Checks/ScriptThreads.swift")),
        Limit("Records in a snapshot of Consul", count(constant(CONSUL + "Import/ConsulStateImport.swift", "maxRecords"))),
        Limit("Values in one of those records", count(constant(CONSUL + "Import/MessagePackReader.swift", "maxElements"))),
        Limit("Deleted keys that are remembered for blocking queries", f"{count(deletions / 2)} to {count(deletions)}"),
        Limit("Session TTL", f"{duration(shortest / 1e9)} to {duration(longest / 1e9)}"),
        Limit("Lock-delay", duration(constant(COORDINATION + "Consul/CatalogRecords.swift", "longestDelay") / 1000)),
        Limit("Size of a user event's payload", size(constant(CONSUL + "Handlers/EventHandler.swift", "mostPayload"))),
        Limit("User events that are kept", count(constant(COORDINATION + "Consul/CatalogEvent.swift", "mostKept"))),
    ]


def consul_checks() -> list[Limit]:
    probe, http = "Frontends/ConsulNode/Checks/Probe.swift", "Frontends/ConsulNode/Checks/HTTPProbe.swift"
    return [
        Limit("Default timeout of a script check", duration(constant(probe, "usualScriptTimeout"))),
        Limit("Default timeout of other checks", duration(constant(probe, "usualTimeout"))),
        Limit("Output that a script check keeps", size(constant("Frontends/ConsulNode/Checks/ScriptProbe.swift", "mostBytes"))),
        Limit("Response body that an HTTP check keeps", size(constant(http, "mostBytes"))),
        Limit(
            "Shortest `DeregisterCriticalServiceAfter`",
            duration(constant("Frontends/ConsulNode/RequestFields+Registrations.swift", "minDeregisterMilliseconds") / 1000),
        ),
        Limit("Redirects that an HTTP check follows", count(constant(http, "mostMoves"))),
    ]


def consul_dns(flags: Flags) -> list[Limit]:
    handlers = CONSUL + "Names/NameHandlers.swift"
    return [
        Limit(
            "Queries in progress on one UDP address; one client may have half",
            count(flags.number("max-dns-queries")),
            "max-dns-queries",
        ),
        Limit(
            "Queries in progress on one TCP connection; further ones wait", count(constant(handlers, "concurrentQueries"))
        ),
        Limit("Idle time of a TCP connection", duration(constant(handlers, "patience"))),
        Limit("Queries that are being forwarded", share_of_descriptors("recursorQueries"), "max-dns-recursor-queries"),
        Limit("Time for a recursor to respond", duration(constant(CONSUL + "Names/DNSSettings.swift", "recursorTimeout"))),
        Limit(
            "Work on the event loop, for each query",
            f"{count(constant(CONSUL + 'Names/ConsulServer+Names.swift', 'eventLoopUnits'))} units",
        ),
    ]


def chubby(flags: Flags) -> list[Limit]:
    sessions = constant(CHUBBY_MASTER + "MasterVocabulary.swift", "sessionsPerStep")
    return [
        Limit("Request size", size(constant("Frontends/ChubbyDialect/CellListener.swift", "mostRequestBytes"))),
        Limit("File size", size(constant(CHUBBY_MESSAGES, "mostContentBytes"))),
        Limit("Path length", size(constant("Protocols/ChubbyProtocol/CellPath.swift", "mostBytes"))),
        Limit("Principal name", size(constant(CHUBBY_MASTER + "Tenure+Sessions.swift", "mostPrincipalBytes"))),
        Limit("Nodes created by one principal", count(flags.number("chubby-quota-nodes")), "chubby-quota-nodes"),
        Limit(
            "Total size of the files created by one principal",
            size(flags.number("chubby-quota-bytes")),
            "chubby-quota-bytes",
        ),
        Limit("Open handles of one session", count(constant(CHUBBY_MASTER + "HandleTable.swift", "mostOfSession"))),
        Limit("Cached entries of one session", count(constant(CHUBBY_MASTER + "SessionTable.swift", "mostCached"))),
        Limit(
            "Unread messages of one session's stream",
            size(constant("Frontends/ChubbyDialect/CellService.swift", "mostQueuedBytes")),
        ),
        Limit(
            "Session lease",
            f"{duration(flags.seconds('chubby-lease'))}, and "
            f"[longer](../guides/chubby.md#limits) from {count(sessions)} sessions on",
            "chubby-lease",
        ),
        Limit("Lock-delay", duration(constant(CHUBBY_MESSAGES, "longestLockDelayMillis") / 1000)),
    ]


def groups() -> list[Limit]:
    settings = "Groups/Hosting/HostSettings.swift"
    monitoring = "Protocols/GroupCommunication/MonitoredGroupMember.swift"
    return [
        Limit("Payload of a multicast or message (`HostSettings.payloadLimit`)", size(constant(settings, "payloadLimit"))),
        Limit("Role and tags of a member", size(constant(settings, "aboutLimit"))),
        Limit("Messages and calls in flight", size(constant("Groups/Hosting/Group/PostDesk.swift", "limit"))),
        Limit("Time without progress (`Monitoring.progressTimeout`)", duration(constant(monitoring, "progressTimeout"))),
        Limit("Time to provide the state (`Monitoring.stateTimeout`)", duration(constant(monitoring, "stateTimeout"))),
        Limit(
            "Messages that a process with a state directory keeps for an absent one",
            size(constant("Protocols/RollbackRecovery/Resuming/ResumableChannels.swift", "retentionLimit")),
        ),
        Limit(
            "Request to `synod group`",
            size(constant("Groups/GroupService/GroupServer.swift", "maxMessageBytes")),
            "max-message-bytes",
        ),
        Limit(
            "Name of a group or member in `synod group`", size(constant("Groups/GroupService/JoinPlan.swift", "nameLimit"))
        ),
    ]


def rows(limits: list[Limit]) -> str:
    cells = [[limit.description, limit.value, f"`--{limit.flag}`" if limit.flag else ""] for limit in limits]
    return table(["Limit", "Value", "Flag"], cells)


def page(flags: Flags) -> str:
    server = [
        "## All listeners",
        "[Resource limits](../operations/limits.md) explains how to size these, and what clients see when they reach one.",
        rows(listeners(flags)),
        "## Storage and replication",
        "[Disk space and quotas](../operations/quotas.md) explains how to raise a quota and how to recover from one.",
        rows(storage(flags)),
        "## etcd",
        rows(etcd(flags)),
        "## ZooKeeper",
        rows(zookeeper(flags)),
        "## Consul",
        "[Limits on Consul requests](../operations/limits.md#limits-on-consul-requests) explains the limits on work, queues and "
        "request bodies.",
        "### Requests",
        rows(consul_requests(flags)),
        "### Blocking queries, sessions and events",
        rows(consul_state()),
        "### Gossip",
        rows(consul_gossip()),
        "### Server RPC",
        rows(consul_rpc()),
        "### Health checks",
        rows(consul_checks()),
        "### DNS",
        rows(consul_dns(flags)),
        "## Chubby",
        rows(chubby(flags)),
    ]
    flags.check_mentions("".join(server))
    return document(
        "Limits",
        "limits",
        "A value is a maximum unless its row says otherwise. In a row with a [flag](flags.md), the value is the default.",
        *server,
        "## Process groups",
        "[The guide](../guides/groups.md#slow-members-and-backpressure) also lists the conditions under "
        "which a sender waits.",
        rows(groups()),
    )

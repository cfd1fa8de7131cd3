"""Who is served by each route of a server on which all four APIs are secured.

A request names the object `classified` if it names any. That belongs to the administrators, and the application has
permissions only for `app`. `test_every_route.py` sends the requests, and fails if a route of the sources has no row here.
"""

#: Served without credentials. A response must still show nothing that is classified.
ANYBODY = "anybody"
#: Refused without credentials, and served to the application.
USERS = "users"
#: Refused without credentials and to the application.
ADMINS = "administrators"
#: As `ANYBODY`, and the response to an administrator must show something that is classified.
FILTERED = "filtered"

FROM_CONSULS_FILES = "consul agent"
#: A row of docs/reference/ports.md: [(routes, site, port)]. A test is marked with the routes, and a site is a fixture.
LISTENERS = {
    # `test_peer_access.py` checks who may join and fetch a checkpoint.
    "serve --listen-peer-urls": [("no HTTP", "serve", "peers"), ("no HTTP", "split", "peers")],
    "serve --listen-client-urls": [
        ("etcd over gRPC", "serve", "etcd"), ("etcd over HTTP", "serve", "etcd"), ("etcd over gRPC", "split", "etcd gRPC")],
    "serve --listen-client-http-urls": [("etcd over HTTP", "split", "etcd")],
    "serve --listen-metrics-urls": [("etcd's metrics", "serve", "metrics")],
    "serve --listen-zookeeper": [("ZooKeeper", "serve", "zookeeper"), ("no HTTP", "serve", "zookeeper")],
    "serve --listen-zookeeper-secure": [("ZooKeeper", "serve", "ZooKeeper over TLS")],
    "serve --zookeeper-admin-address": [("AdminServer", "serve", "AdminServer")],
    "serve --zookeeper-metrics-address": [("AdminServer", "serve", "ZooKeeper metrics")],
    "serve --listen-consul": [
        ("Consul", "serve", "consul"), ("Consul for client agents", "serve", "consul"), ("console", "serve", "consul")],
    "serve --listen-consul-https": [("Consul", "serve", "Consul over TLS")],
    "serve --listen-consul-dns": [("DNS", "serve", "DNS")],
    "serve --listen-chubby": [("Chubby", "serve", "chubby")],
    "serve --listen-admin": [("admin API", "serve", "admin")],
    "serve --listen-console": [("console", "serve", "console")],
    "agent --listen": [("Consul", "serve", "agent")],
    "agent --listen-dns": [("DNS", "serve", "agent DNS")],
    "agent --listen-metrics": [("metrics", "serve", "agent metrics")],
    "proxy --listen": [("Chubby", "serve", "proxy")],
    "proxy --listen-metrics": [("metrics", "serve", "proxy metrics")],
    # These have no flags. `test_consul_gossip.py` checks that gossip needs the `encrypt` key.
    FROM_CONSULS_FILES: [
        ("Consul", "configured", "consul"), ("DNS", "configured", "DNS"),
        ("Consul", "configured", "agent"), ("DNS", "configured", "agent DNS"),
        ("Consul's RPC", "configured", "server port"), ("Consul for client agents", "configured", "server port"),
        ("no HTTP", "configured", "server port"), ("no HTTP", "configured", "gossip")],
}
#: Process groups have no authentication and no access to a server. `test_web_pages.py` checks their HTTP port.
WITHOUT_CREDENTIALS = ("group --listen", "group --listen-metrics")

NAME = "classified"
KEY = NAME.encode()
#: The ID of the administrators' etcd lease.
LEASE = 7
#: The addresses of the classified node and service in Consul's catalog.
NODE_ADDRESS, SERVICE_ADDRESS = "127.0.0.71", "127.0.0.72"


def rows(audience, names, *request):
    return {name: (audience, *request) for name in names.split()}


LEADER = {"leader": {"name": KEY, "key": KEY, "rev": 2, "lease": LEASE}}
#: call: (audience, fields in the order of their numbers)
ETCD_CALLS = {
    **rows(ADMINS, "KV/Range KV/RangeStream KV/Put KV/DeleteRange Lock/Unlock", {"key": KEY}),
    "KV/Txn": (ADMINS, {"compare": None, "success": [{"request_range": {"key": KEY}}]}),
    "KV/Compact": (ADMINS, {"revision": 1}),
    "Watch/Watch": (ADMINS, {"create_request": {"key": KEY}}),
    "Lease/LeaseGrant": (USERS, {"TTL": 60}),
    **rows(ADMINS, "Lease/LeaseRevoke Lease/LeaseKeepAlive", {"ID": LEASE}),
    "Lease/LeaseTimeToLive": (ADMINS, {"ID": LEASE, "keys": True}),
    "Lease/LeaseLeases": (ADMINS, {}),
    **rows(USERS, "Cluster/MemberList Maintenance/Status Maintenance/Alarm", {}),
    **rows(ADMINS, """Cluster/MemberAdd Cluster/MemberRemove Cluster/MemberUpdate Cluster/MemberPromote Maintenance/Defragment
        Maintenance/Hash Maintenance/HashKV Maintenance/Snapshot Maintenance/MoveLeader Maintenance/Downgrade
        Auth/AuthEnable Auth/AuthDisable Auth/UserList Auth/RoleList""", {}),
    "Auth/Authenticate": (ANYBODY, {"name": "app", "password": "app-password"}),
    **rows(ADMINS, "Auth/UserAdd Auth/UserChangePassword", {"name": "root", "password": "changed"}),
    **rows(ADMINS, "Auth/UserGet Auth/UserDelete Auth/RoleAdd", {"name": "root"}),
    "Auth/UserGrantRole": (ADMINS, {"user": "app", "role": "root"}),
    "Auth/UserRevokeRole": (ADMINS, {"name": "root", "role": "root"}),
    **rows(ADMINS, "Auth/RoleGet Auth/RoleDelete", {"role": "root"}),
    "Auth/RoleGrantPermission": (ADMINS, {"name": "app", "perm": {"permType": 2, "key": KEY}}),
    "Auth/RoleRevokePermission": (ADMINS, {"role": "app", "key": b"app"}),
    **rows(ADMINS, "Lock/Lock Election/Campaign", {"name": KEY, "lease": LEASE}),
    **rows(ADMINS, "Election/Leader Election/Observe", {"name": KEY}),
    **rows(ADMINS, "Election/Proclaim Election/Resign", LEADER),
    **rows(ANYBODY, "Health/Check Health/Watch Auth/AuthStatus", {}),
}

#: case of `OperatorPage`: (audience, request, whether the metrics port has it)
ETCD_PAGES = {
    "health": (ANYBODY, "GET /health", True),
    "live": (ANYBODY, "GET /livez", True),
    "ready": (ANYBODY, "GET /readyz", True),
    "metrics": (ANYBODY, "GET /metrics", True),
    "version": (ANYBODY, "GET /version", False),
    "backup": (ADMINS, "GET /synod/backup", False),
    "logLevel": (ADMINS, "PUT /config/local/log", False),
}

#: Case, methods, path below /v1/, audience and body. @ stands for the name, and $kind for the ID of such an object.
#: Consul filters most lists, so anybody gets them, but empty.
CONSUL = """
Consul.key                  GET,PUT,DELETE  kv/@                                administrators
Consul.key                  GET             kv/?recurse                         anybody
Consul.key                  PUT,DELETE      fence/1/@                           administrators
Consul.transaction          PUT             txn                                 administrators  [{"KV": {"Verb": "delete", "Key": "@"}}]
Consul.createSession        PUT             session/create                      administrators
Consul.endSession           PUT             session/destroy/$session            administrators
Consul.renewSession         PUT             session/renew/$session              administrators
Consul.session              GET             session/info/$session               anybody
Consul.sessions             GET             session/list                        anybody
Consul.sessionsOfNode       GET             session/node/@                      anybody
Consul.queries              GET             query                               anybody
Consul.queries              POST            query                               administrators  {"Name": "new", "Service": {"Service": "@"}}
Consul.queries              GET             query/$query                        anybody
Consul.queries              PUT,DELETE      query/$query                        administrators  {"Name": "@", "Service": {"Service": "@"}}
Consul.askQuery             GET             query/@/execute                     anybody
Consul.askQuery             GET             query/@/explain                     administrators
Consul.fireEvent            PUT             event/fire/@                        administrators
Consul.events               GET             event/list                          anybody
Consul.leader               GET             status/leader                       anybody
Consul.peers                GET             status/peers                        anybody
Consul.datacenters          GET             catalog/datacenters                 anybody
Consul.register             PUT             catalog/register                    administrators  {"Node": "@", "Address": "127.0.0.1"}
Consul.deregister           PUT             catalog/deregister                  administrators  {"Node": "@"}
Consul.nodes                GET             catalog/nodes                       anybody
Consul.services             GET             catalog/services                    anybody
Consul.service              GET             catalog/service/@                   anybody
Consul.node                 GET             catalog/node/@                      anybody
Consul.nodeServices         GET             catalog/node-services/@             anybody
Consul.connect              GET             catalog/connect/@                   anybody
Consul.nodeHealth           GET             health/node/@                       anybody
Consul.serviceHealth        GET             health/service/@                    anybody
Consul.serviceChecks        GET             health/checks/@                     anybody
Consul.connectHealth        GET             health/connect/@                    anybody
Consul.connectHealth        GET             health/ingress/@                    anybody
Consul.checks               GET             health/state/any                    anybody
Agent.about                 GET             agent/self                          administrators
Agent.members               GET             agent/members                       anybody
Agent.reload                PUT             agent/reload                        administrators
Agent.leave                 PUT             agent/leave                         administrators
Agent.host                  GET             agent/host                          administrators
Agent.metrics               GET             agent/metrics                       administrators
Agent.monitor               GET             agent/monitor                       administrators
Agent.version               GET             agent/version                       anybody
Agent.join                  PUT             agent/join/127.0.0.1                administrators
Agent.forget                PUT             agent/force-leave/@                 administrators
Agent.services              GET             agent/services                      anybody
Agent.service               GET             agent/service/@                     administrators
Agent.checks                GET             agent/checks                        anybody
Agent.registerService       PUT             agent/service/register              administrators  {"Name": "@"}
Agent.removeService         PUT             agent/service/deregister/@          administrators
Agent.serviceMaintenance    PUT             agent/service/maintenance/@?enable=true  administrators
Agent.maintenance           PUT             agent/maintenance?enable=true       administrators
Agent.registerCheck         PUT             agent/check/register                administrators  {"Name": "@", "TTL": "1h"}
Agent.removeCheck           PUT             agent/check/deregister/@            administrators
Agent.updateCheck           PUT             agent/check/update/@                administrators  {"Status": "passing"}
Agent.tell                  PUT             agent/check/pass/@                  administrators
Agent.tell                  PUT             agent/check/warn/@                  administrators
Agent.tell                  PUT             agent/check/fail/@                  administrators
Agent.health                GET             agent/health/service/id/@           administrators
Agent.healthOfAll           GET             agent/health/service/name/@         administrators
Operator.configuration      GET             operator/raft/configuration         administrators
Operator.peer               DELETE          operator/raft/peer?id=1             administrators
Operator.transfer           POST            operator/raft/transfer-leader       administrators
Operator.autopilot          GET,PUT         operator/autopilot/configuration    administrators  {}
Operator.autopilotHealth    GET             operator/autopilot/health           administrators
Operator.autopilotState     GET             operator/autopilot/state            administrators
Operator.keyring            GET,POST,PUT,DELETE  operator/keyring               administrators  {}
Operator.usage              GET             operator/usage                      administrators
Operator.snapshot           GET,PUT         snapshot                            administrators
Operator.distances          GET             coordinate/datacenters              anybody
Operator.distancesOfNodes   GET             coordinate/nodes                    anybody
Operator.distance           GET             coordinate/node/@                   anybody
Operator.updateDistance     PUT             coordinate/update                   administrators  {"Node": "@"}
Operator.servicesOverview   GET             internal/ui/services                anybody
Operator.nodesOverview      GET             internal/ui/nodes                   anybody
Operator.nodeOverview       GET             internal/ui/node/@                  anybody
Operator.proxySettings      GET             config/service-defaults             anybody
Operator.proxySetting       GET,DELETE      config/service-defaults/@           administrators
Operator.putProxySetting    PUT             config                              administrators  {"Kind": "service-defaults", "Name": "@"}
Operator.gatewayServices    GET             catalog/gateway-services/@          administrators
Operator.chain              GET,POST        discovery-chain/@                   anybody         {}
Operator.authorities        GET             connect/ca/roots                    anybody
Operator.authorities        GET             agent/connect/ca/roots              anybody
Operator.authoritySettings  GET,PUT         connect/ca/configuration            administrators  {}
Operator.intentions         GET             connect/intentions                  anybody
Operator.intentions         POST            connect/intentions                  administrators  {"SourceName": "a", "DestinationName": "@", "Action": "allow"}
Operator.intention          GET,PUT,DELETE  connect/intentions/$intention       administrators  {"SourceName": "@", "DestinationName": "@", "Action": "allow"}
Operator.exactIntention     GET,PUT,DELETE  connect/intentions/exact?source=@&destination=@  administrators  {"Action": "allow"}
Operator.matchIntentions    GET             connect/intentions/match?by=destination&name=@   administrators
Operator.checkIntention     GET             connect/intentions/check?source=a&destination=@  administrators
Access.bootstrap            PUT             acl/bootstrap                       administrators
Access.login                POST            acl/login                           administrators  {"AuthMethod": "@", "BearerToken": "a"}
Access.logout               POST            acl/logout                          administrators
Access.replication          GET             acl/replication                     anybody
Access.ownToken             GET             acl/token/self                      users
Access.clone                PUT             acl/token/$token/clone              administrators  {}
Access.tokens               GET             acl/tokens                          administrators
Access.list                 GET             acl/policies                        administrators
Access.list                 GET             acl/roles                           administrators
Access.list                 GET             acl/auth-methods                    administrators
Access.list                 GET             acl/binding-rules                   administrators
Access.one                  PUT             acl/token                           administrators  {}
Access.one                  PUT             acl/policy                          administrators  {"Name": "new"}
Access.one                  PUT             acl/role                            administrators  {"Name": "new"}
Access.one                  PUT             acl/auth-method                     administrators  {"Name": "new"}
Access.one                  PUT             acl/binding-rule                    administrators  {}
Access.one                  GET,PUT,DELETE  acl/token/$token                    administrators  {}
Access.one                  GET,PUT,DELETE  acl/policy/$policy                  administrators  {"Name": "@"}
Access.one                  GET,PUT,DELETE  acl/role/$policy                    administrators  {"Name": "@"}
Access.one                  GET,PUT,DELETE  acl/auth-method/@                   administrators  {"Name": "@"}
Access.one                  GET,PUT,DELETE  acl/binding-rule/$policy            administrators  {}
Access.named                GET             acl/policy/name/@                   administrators
Access.named                GET             acl/role/name/@                     administrators
Access.templates            GET             acl/templated-policies              administrators
Access.template             GET             acl/templated-policy/name/builtin/dns     administrators
Access.preview              POST            acl/templated-policy/preview/builtin/dns  administrators  {}
Access.agentToken           PUT             agent/token/default                 administrators  {"Token": "a"}
Access.former               GET,PUT         acl/list                            anybody
AgentProtocol.heartbeat     PUT             internal/agent/heartbeat            administrators  {"Node": "@", "Address": "127.0.0.1"}
AgentProtocol.node          PUT             internal/agent/node                 administrators  {"Node": "@", "Address": "127.0.0.1"}
AgentProtocol.leave         PUT             internal/agent/leave                administrators  {"Node": "@", "Address": "127.0.0.1"}
AgentProtocol.contents      GET             internal/agent/contents             administrators
AgentProtocol.change        PUT             internal/agent/change               administrators  {"Node": "@", "Address": "127.0.0.1"}
AgentProtocol.rights        GET             internal/agent/rights               administrators
AgentProtocol.dns           PUT             internal/agent/dns                  administrators
AgentProtocol.certificate   PUT             internal/agent/certificate          administrators  {}
"""

#: The cases whose audience changes if a request names a client agent's node, which anybody can do. The first two apply the
#: request's own token. A heartbeat is refused in the body of its response, which still lists the servers.
CONSUL_FOR_CLIENT_AGENTS = {
    **dict.fromkeys(("AgentProtocol.rights", "AgentProtocol.dns"), ANYBODY),
    **dict.fromkeys(("Agent.version", "Agent.services", "Agent.checks"), ADMINS),
}

OF_NODE, OF_SERVICE = {"Node": NAME}, {"ServiceName": NAME}
QUERY = {"Name": NAME, "Service": {"Service": NAME}}
#: (methods, audience, arguments). $kind stands for the ID of such an object, $secret for the caller's token, and $csr for a
#: certificate request of the classified node. `Service.*` stands for a service of which every method is refused.
CONSUL_RPC = [
    *(("KVS.Apply", ADMINS, {"Op": operation, "DirEnt": {"Key": NAME, "Session": "$session"}})
      for operation in ("set", "cas", "lock", "unlock", "delete", "delete-cas", "delete-tree")),
    ("KVS.Get", ADMINS, {"Key": NAME}),
    ("KVS.List KVS.ListKeys Session.List PreparedQuery.List", FILTERED, {}),
    ("Txn.Apply", ADMINS, {"Ops": [{"KV": {"Verb": "delete", "DirEnt": {"Key": NAME}}}]}),
    ("Txn.Read", FILTERED, {"Ops": [{"KV": {"Verb": "get-tree", "DirEnt": {"Key": "class"}}}]}),
    ("Session.Get", FILTERED, {"SessionID": "$session"}),
    ("Session.Renew", ADMINS, {"SessionID": "$session"}),
    ("Session.Apply", ADMINS, {"Op": "create", "Session": OF_NODE}),
    ("Session.Apply", ADMINS, {"Op": "destroy", "Session": {"ID": "$session"}}),
    ("Catalog.Register Catalog.Deregister Coordinate.Update", ADMINS, {**OF_NODE, "Address": "127.0.0.1"}),
    ("""Catalog.ListDatacenters Coordinate.ListDatacenters Status.Ping Status.Leader Status.Peers ConnectCA.Roots
        ACL.ReplicationStatus Coordinate.ListNodes""", ANYBODY, {}),
    ("Coordinate.Node", ANYBODY, OF_NODE),
    ("Catalog.ListNodes Catalog.ListServices Catalog.ServiceList Internal.NodeDump Internal.ServiceDump", FILTERED, {}),
    ("Catalog.NodeServices Catalog.NodeServiceList Health.NodeChecks Session.NodeSessions Internal.NodeInfo", FILTERED, OF_NODE),
    ("Catalog.ServiceNodes Health.ServiceNodes Health.ServiceChecks", FILTERED, OF_SERVICE),
    ("Catalog.ServiceNodes", FILTERED, {"ServiceAddress": SERVICE_ADDRESS}),
    ("Health.ChecksInState", FILTERED, {"State": "any"}),
    ("PreparedQuery.Apply", ADMINS, {"Op": "create", "Query": {**QUERY, "Name": "new"}}),
    *(("PreparedQuery.Apply", ADMINS, {"Op": operation, "Query": {**QUERY, "ID": "$query"}}) for operation in ("update", "delete")),
    ("PreparedQuery.Get", ADMINS, {"QueryID": "$query"}),
    ("PreparedQuery.Execute", FILTERED, {"QueryIDOrName": NAME}),
    ("PreparedQuery.Explain", ADMINS, {"QueryIDOrName": NAME}),
    ("ACL.TokenRead", ANYBODY, {"TokenIDType": "secret", "TokenID": "$secret"}),
    ("ACL.GetPolicy", USERS, {"ACL": "$secret"}),
    ("ACL.PolicyResolve", ADMINS, {"PolicyIDs": ["$policy"]}),
    ("ACL.RoleResolve", ADMINS, {"RoleIDs": ["$role"]}),
    ("ACL.Login", ADMINS, {"Auth": {"AuthMethod": NAME, "BearerToken": "a"}}),
    ("ACL.TokenClone ACL.TokenSet", ADMINS, {"ACLToken": {"AccessorID": "$token"}}),
    ("ACL.BootstrapTokens ACL.Logout ACL.TokenSet", ADMINS, {}),
    *((f"ACL.{kind}Set", ADMINS, {kind: {"Name": "new"}}) for kind in ("Policy", "Role", "BindingRule", "AuthMethod")),
    *((f"ACL.{kind}Read ACL.{kind}List ACL.{kind}Delete", ADMINS, {field: value}) for kind, field, value in [
        ("Token", "TokenID", "$token"), ("Policy", "PolicyID", "$policy"), ("Role", "RoleID", "$role"),
        ("BindingRule", "BindingRuleID", "$policy"), ("AuthMethod", "AuthMethodName", NAME)]),
    ("""Operator.RaftGetConfiguration Operator.AutopilotGetConfiguration Operator.AutopilotSetConfiguration Operator.ServerHealth
        Operator.AutopilotState Operator.Usage Operator.RaftRemovePeerByID""", ADMINS, {"ID": "1", "Config": {}}),
    ("Operator.RaftRemovePeerByAddress", ADMINS, {"Address": "127.0.0.1:1"}),
    ("Internal.EventFire", ADMINS, {"Name": NAME, "Payload": "0"}),
    *(("Internal.KeyringOperation", ADMINS, {"Operation": operation}) for operation in ("list", "install", "use", "remove")),
    ("AutoEncrypt.Sign ConnectCA.Sign", ADMINS, {"CSR": "$csr"}),
    ("ConfigEntry.* DiscoveryChain.* Intention.*", ADMINS, {}),
]
#: gRPC path on the server port: the fields before the token. Anybody may subscribe, and the events are filtered.
CONSUL_STREAMS = {"/subscribe.StateChangeSubscription/Subscribe": {"topic": 1, "service": NAME}}

ANY_TYPE, SERVFAIL = 255, 2


def pointer(address):
    return ".".join(reversed(address.split("."))) + ".in-addr.arpa"


#: (case of `NameMeaning`, name, a name of the same form that does not exist). Each is asked with every record type, and the
#: two responses must not differ. A row without the second name has no classified object.
DNS = [
    *((case, form.format(NAME), form.format("absent")) for case, form in [
        ("node", "{}.node.consul"), ("node", "{}.node.dc1.consul"), ("query", "{}.query.consul"),
        ("service", "{}.service.consul"), ("service", "_{}._tcp.consul"), ("service", "_{}._tcp.service.dc1.consul")]),
    ("service", "consul.service.consul", "absent.service.consul"),
    ("owner", pointer(NODE_ADDRESS), pointer("127.0.0.99")),
    ("owner", pointer(SERVICE_ADDRESS), pointer("127.0.0.99")),
    ("address", "7f000001.addr.consul", None),
    ("brokenAddress", "7f.addr.consul", None),
    ("nothing", "consul", None),
    ("foreign", "page.example", None),
]

ZNODE, CHILD = f"/{NAME}", f"/{NAME}/child"
OPEN_ACL = [(31, ("world", "anyone"))]
#: opcode: (audience, fields). Anybody may open a session, and the ACL of a znode decides about the rest.
ZOOKEEPER = {
    **rows(ADMINS, "create create2", (f"{ZNODE}/new", b"", OPEN_ACL, 0)),
    "createContainer": (ADMINS, (f"{ZNODE}/new", b"", OPEN_ACL, 4)),
    "createTTL": (ADMINS, (f"{ZNODE}/new", b"", OPEN_ACL, 5, 1000)),
    "delete": (ADMINS, (CHILD, -1)),
    "deleteContainer": (ADMINS, (CHILD,)),
    **rows(ADMINS, "exists getData getChildren getChildren2", (ZNODE, False)),
    **rows(ADMINS, "getACL getAllChildrenNumber", (ZNODE,)),
    "setData": (ADMINS, (ZNODE, b"", -1)),
    "setACL": (ADMINS, (ZNODE, OPEN_ACL, -1)),
    # The server knows `check` only within `multi`.
    "check": (ANYBODY, (ZNODE, 0)),
    "multi": (ADMINS, ([("check", ZNODE, 0)],)),
    "multiRead": (ADMINS, ([("getData", ZNODE, False)],)),
    # A single server has nothing to reconfigure. `cluster_operations.py` checks an ensemble.
    "reconfig": (ANYBODY, (None, "9", None, -1)),
    **rows(ANYBODY, "checkWatches removeWatches", (ZNODE, 3)),
    "addWatch": (ANYBODY, (ZNODE, 1)),
    "setWatches": (ANYBODY, (0, [ZNODE], [], [])),
    "setWatches2": (ANYBODY, (0, [ZNODE], [], [], [], [ZNODE])),
    **rows(ANYBODY, "sync getEphemerals", ("/",)),
    "auth": (ANYBODY, (0, "digest", b"some:body")),
    "sasl": (ANYBODY, (b"",)),
    **rows(ANYBODY, "ping whoAmI closeSession", ()),
}

#: They carry no credentials, so the default whitelist decides.
FOUR_LETTER_COMMANDS = {
    **rows(ANYBODY, "srvr"),
    **rows(ADMINS, "conf cons crst dirs dump envi gtmk hash isro mntr ruok srst stat stmk wchc wchp wchs"),
}

ADMIN_SERVER = {
    **rows(ADMINS, """connection_stat_reset observer_connection_stat_reset set_trace_mask stat_reset dump watches
        watches_by_path snapshot"""),
    # `restore` only says that it is not implemented.
    **rows(ANYBODY, """configuration connections dirs environment get_trace_mask hash initial_configuration is_read_only
        last_snapshot leader monitor observers ruok server_stats stats system_properties voting_view watch_summary zabstate
        restore"""),
}

CELL_FILE = f"/ls/local/{NAME}"
#: call: (audience, fields besides the caller). A call on a handle gets one that was opened without permissions.
#: The stream `Session` has no JSON form, so only the listener's own checks apply to it over HTTP.
CHUBBY = {
    **rows(USERS, "Locate KeepAlive Session Close", {}),
    "Open": (ADMINS, {"path": CELL_FILE, "rights": {"read": True}}),
    **rows(ADMINS, "GetContentsAndStat ReadDir SetContents SetACL Delete Acquire TryAcquire ListSessions", {}),
    **rows(USERS, "GetStat Release GetSequencer", {}),
    "CheckSequencer": (USERS, {"sequencer": f"exclusive:1:{CELL_FILE}"}),
}
#: operation: (audience, path, body)
CHUBBY_WITHOUT_SESSION = {
    "Read": (ADMINS, f"/v1/read{CELL_FILE}", ""),
    "Write": (ADMINS, f"/v1/write{CELL_FILE}", "changed"),
    "Check": (USERS, "/v1/check", f"exclusive:1:{CELL_FILE}"),
}


def requests(audience, method, paths, query=""):
    return {f"{method} {path}": (audience, query) for path in paths.split()}


ADMIN_API = {
    **requests(ADMINS, "GET", """status doctor usage locks top history undo/preview backup recover/preview settings migration
        migration/check migration/record standby/log standby/digests"""),
    **requests(ADMINS, "POST", """undo members/add members/update members/promote members/remove leader/transfer recover
        settings/set settings/reset alarms/clear compact defrag log-level migration/start migration/verify migration/cutover
        migration/abort migration/retire migration/report standby/attach standby/acknowledge standby/fence standby/release
        standby/detach standby/promoted"""),
}

#: request: (audience, query). Each is sent for each of the application's logins. `$api` is the API of that login, `$key`,
#: `$directory` and `$prefix` are its classified key, and `$root` is a directory that the application may list. A set of
#: APIs stands for `USERS` with those logins, and for `ADMINS` with the others.
CONSOLE = {
    **requests(ANYBODY, "GET", "session"),
    **requests(ANYBODY, "POST", "login", "api=zookeeper&name=somebody"),
    **requests(USERS, "GET", "health"),
    **requests(ADMINS, "GET", "overview metrics acl/secret end-session/preview"),
    **requests(ADMINS, "POST", "end-session"),
    **requests(USERS, "GET", "keys count export", "api=$api&directory=$root"),
    **requests(USERS, "GET", "search", "api=$api&directory=$root&text=Y2xhc3M="),
    **requests(ADMINS, "GET", "key history", "api=$api&key=$key"),
    **requests(ADMINS, "POST", "put delete", "api=$api&key=$key&version=1"),
    **requests(ADMINS, "POST", "copy", "api=$api&key=$key&version=1&to=L2FwcA=="),
    # The count is that of the keys which the application sees.
    **requests(ADMINS, "POST", "delete-tree", "api=$api&directory=$directory&count=0"),
    **requests(USERS, "GET", "undo/preview", "api=$api&prefix=$prefix&revision=1"),
    **requests(USERS, "POST", "undo", "api=$api&prefix=$prefix&revision=1&previewed=$revision"),
    **requests(USERS, "GET", "timeline locks sessions", "api=$api"),
    **requests(USERS, "GET", "revision", "api=$api&revision=2"),
    **requests({"consul"}, "GET", "services nodes checks"),
    **requests({"consul"}, "GET", "service node", f"name={NAME}"),
    **requests(ADMINS, "GET", "acl", "kind=token"),
    # It is the last, because it ends the login.
    **requests(ANYBODY, "POST", "logout"),
}

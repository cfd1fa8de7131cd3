extension RequestScript {
    static let consulKeys = RequestScript(
        api: .consul,
        text: """
            200 PUT /v1/kv/s/a?flags=7 one
            200 PUT /v1/kv/s/d/b two
            200 GET /v1/kv/s/a?raw | has one
            200 GET /v1/kv/s/?keys&separator=/ | has "s/d/"
            200 GET /v1/kv/s/?recurse&pretty | has <two> | save index ModifyIndex
            200 DELETE /v1/kv/s/a?cas=1 | has false
            200 PUT /v1/session/create {"Name":"script","Behavior":"delete","TTL":"60s"} | save session ID
            200 PUT /v1/txn [{"KV":{"Verb":"check-index","Key":"s/a","Index":$index}},{"KV":{"Verb":"lock","Key":"s/l","Session":"$session"}},{"KV":{"Verb":"get-tree","Key":"s/d"}}] | has <two>
            409 PUT /v1/txn [{"KV":{"Verb":"delete-tree","Key":"s/"}},{"KV":{"Verb":"check-session","Key":"s/a","Session":"$session"}}]
            200 PUT /v1/txn [{"KV":{"Verb":"get","Key":"s/a"}},{"KV":{"Verb":"check-not-exists","Key":"s/z"}}] | has <one>
            200 GET /v1/session/info/$session | has script | save owner Node
            200 GET /v1/session/node/$owner | has $session
            200 GET /v1/session/list | has $session
            200 PUT /v1/session/destroy/$session
            404 GET /v1/kv/s/l
            200 DELETE /v1/kv/s/?recurse
            404 GET /v1/kv/s/?recurse
            200 PUT /v1/event/fire/deploy payload | has <payload>
            200 GET /v1/event/list?name=deploy
            200 GET /v1/status/leader | has 127.0.1.
            200 GET /v1/status/peers | has 127.0.1.
            200 GET /v1/operator/raft/configuration | has "$node"
            200 GET /v1/operator/autopilot/configuration | has CleanupDeadServers
            200 GET /v1/operator/usage | has dc1
            200 GET /v1/snapshot?token=$root
            """)

    static let consulCatalog = RequestScript(
        api: .consul,
        text: """
            200 PUT /v1/catalog/register {"Node":"n1","Address":"127.0.0.9","NodeMeta":{"rack":"r1"},"Service":{"ID":"w1","Service":"web","Tags":["blue"],"Port":80,"Meta":{"v":"1"}},"Check":{"CheckID":"c1","Name":"up","Status":"passing","ServiceID":"w1","Output":"all is well"}}
            200 PUT /v1/txn [{"Node":{"Verb":"set","Node":{"Node":"n2","Address":"127.0.0.8"}}},{"Service":{"Verb":"set","Node":"n2","Service":{"ID":"w2","Service":"web"}}},{"Check":{"Verb":"set","Check":{"Node":"n2","CheckID":"c2","Name":"down","Status":"critical"}}}] | has "w2"
            200 GET /v1/catalog/datacenters | has dc1
            200 GET /v1/catalog/nodes?node-meta=rack:r1 | has "n1" | lacks "n2"
            200 GET /v1/catalog/services | has blue
            200 GET /v1/catalog/service/web?tag=blue | has "w1" | lacks "w2"
            200 GET /v1/catalog/service/web?filter=ServiceMeta.v==1+and+(blue+in+ServiceTags+or+not+ServicePort==80) | has "w1" | lacks "w2"
            200 GET /v1/catalog/node/n1 | has "w1"
            200 GET /v1/catalog/node-services/n2 | has "w2"
            200 GET /v1/health/service/web?passing&near=_agent | has "w1" | lacks "w2"
            200 GET /v1/health/service/web?filter=Service.Tags+is+empty&index=1 | has "w2" | lacks "w1"
            200 GET /v1/health/checks/web | has "c1"
            200 GET /v1/health/node/n2 | has "c2"
            200 GET /v1/health/state/critical | has "c2" | lacks "c1"
            200 GET /v1/health/state/any?filter=Output+matches+%22is.well%22 | has "c1" | lacks "c2"
            200 GET /v1/internal/ui/services | has web
            200 GET /v1/internal/ui/nodes | has "n1"
            200 GET /v1/coordinate/nodes
            200 POST /v1/query {"Name":"best","Service":{"Service":"web","Tags":["blue"],"OnlyPassing":true}} | save query ID
            200 GET /v1/query/best/execute?limit=1 | has "w1"
            200 PUT /v1/query/$query {"Name":"any-","Template":{"Type":"name_prefix_match"},"Service":{"Service":"${name.suffix}"}}
            200 GET /v1/query/any-web/explain | has "web"
            200 GET /v1/query | has $query
            200 DELETE /v1/query/$query
            200 PUT /v1/session/create {"Node":"n1","NodeChecks":["c1"]} | save session ID
            200 PUT /v1/catalog/deregister {"Node":"n1","ServiceID":"w1"}
            200 GET /v1/session/list | lacks $session
            200 PUT /v1/catalog/deregister {"Node":"n2"}
            200 GET /v1/catalog/services | lacks web
            """)

    static let consulAgent = RequestScript(
        api: .consul, isLocal: true,
        text: """
            200 GET /v1/agent/self | has "$node"
            200 GET /v1/agent/members | has "$node"
            200 PUT /v1/agent/service/register {"Name":"api","Port":81,"Check":{"CheckID":"ttl","TTL":"60s"}}
            503 GET /v1/agent/health/service/name/api
            200 PUT /v1/agent/check/pass/ttl?note=fine
            200 GET /v1/agent/health/service/id/api | has fine
            200 PUT /v1/agent/check/update/ttl {"Status":"warning","Output":"slow"}
            200 GET /v1/agent/checks | has slow
            200 PUT /v1/agent/service/register {"Name":"probed","Checks":[{"HTTP":"http://127.0.0.1:2382/","Interval":"5s"},{"TCP":"127.0.0.1:9","Interval":"5s"},{"AliasService":"api"}]}
            200 PUT /v1/agent/service/maintenance/api?enable=true&reason=upgrade
            200 GET /v1/health/checks/api | has upgrade
            200 PUT /v1/agent/service/maintenance/api?enable=false
            200 GET /v1/agent/service/api | has "Port":81
            200 PUT /v1/agent/check/register {"Name":"disk","TTL":"1s","Status":"passing"}
            200 PUT /v1/agent/check/deregister/ttl
            200 PUT /v1/agent/service/deregister/api
            200 GET /v1/agent/services | has probed | lacks "api"
            200 GET /v1/agent/metrics | has Gauges
            """)

    static let consulACLs = RequestScript(
        api: .consul, isLocal: true,
        text: #"""
            200 PUT /v1/acl/policy?token=$root {"Name":"hide","Rules":"key_prefix \"secret/\" { policy = \"deny\" }\nservice \"probed\" { policy = \"deny\" }"} | save policy ID
            200 PUT /v1/acl/role?token=$root {"Name":"guests","Policies":[{"Name":"hide"}]} | save role ID
            200 PUT /v1/acl/token?token=$root {"Roles":[{"Name":"guests"}],"ServiceIdentities":[{"ServiceName":"web"}],"ExpirationTTL":"1h"} | save secret SecretID | save accessor AccessorID
            200 PUT /v1/kv/secret/a?token=$root hidden
            403 GET /v1/kv/secret/a | with X-Consul-Token: $secret
            403 PUT /v1/kv/secret/a other | with Authorization: Bearer $secret
            200 GET /v1/kv/?keys&token=$secret | lacks secret
            200 GET /v1/catalog/services?token=$secret | lacks probed
            200 GET /v1/acl/token/self?token=$secret | has $accessor
            403 GET /v1/acl/tokens?token=$secret
            200 GET /v1/acl/tokens?token=$root | has $accessor
            200 GET /v1/acl/policies?token=$root | has hide
            200 GET /v1/acl/role/name/guests?token=$root | has $policy
            200 PUT /v1/acl/token/$accessor/clone?token=$root {} | has guests
            200 PUT /v1/acl/policy/$policy?token=$root {"Name":"hide","Rules":"key \"secret/a\" { policy = \"read\" }"}
            200 GET /v1/kv/secret/a?token=$secret | has <hidden>
            200 PUT /v1/acl/token/$accessor?token=$root {"Description":"changed"} | has changed
            200 GET /v1/acl/token/$accessor?token=$root | lacks guests
            200 GET /v1/acl/roles?token=$root | has guests
            200 GET /v1/acl/auth-methods?token=$root | has []
            200 DELETE /v1/acl/role/$role?token=$root
            200 DELETE /v1/acl/policy/$policy?token=$root
            200 DELETE /v1/acl/token/$accessor?token=$root
            403 GET /v1/kv/secret/a?token=$secret
            """#)

    static let consulSettings = RequestScript(
        api: .consul,
        text: """
            200 PUT /v1/config {"Kind":"service-defaults","Name":"web","Protocol":"http"} | has true
            200 PUT /v1/config?cas=1 {"Kind":"service-defaults","Name":"web","Protocol":"tcp"} | has false
            200 GET /v1/config/service-defaults/web | has "http"
            200 GET /v1/config/service-defaults | has "web"
            200 GET /v1/discovery-chain/web | has "web"
            200 PUT /v1/config {"Kind":"terminating-gateway","Name":"out","Services":[{"Name":"web"}]}
            200 GET /v1/catalog/gateway-services/out | has "web"
            200 DELETE /v1/config/service-defaults/web
            404 GET /v1/config/service-defaults/web
            200 POST /v1/connect/intentions {"SourceName":"web","DestinationName":"db","Action":"deny"} | save intention ID
            200 GET /v1/connect/intentions/check?source=web&destination=db | has false
            200 PUT /v1/connect/intentions/$intention {"SourceName":"web","DestinationName":"db","Action":"allow"}
            200 GET /v1/connect/intentions/exact?source=web&destination=db | has allow
            200 GET /v1/connect/intentions/match?by=destination&name=db | has $intention
            200 DELETE /v1/connect/intentions/$intention
            200 GET /v1/connect/intentions | lacks $intention
            200 PUT /v1/coordinate/update {"Node":"n1","Coord":{"Vec":[1,0,0,0,0,0,0,0],"Error":1,"Adjustment":0,"Height":0.1}}
            200 GET /v1/coordinate/node/n1 | has "Vec"
            200 GET /v1/catalog/nodes?near=n1 | has [{"ID":"","Node":"n1"
            200 GET /v1/coordinate/datacenters | has dc1
            200 GET /v1/operator/autopilot/state | has "$node"
            """)
}

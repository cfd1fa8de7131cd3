extension RequestScript {
    static let etcdKeys = RequestScript(
        api: .etcd,
        text: """
            200 POST /v3/kv/put {"key":"<s/a>","value":"<one>"} | save first revision
            200 POST /v3/kv/put {"key":"<s/a>","value":"<two>","prev_kv":true} | has <one>
            200 POST /v3/kv/range {"key":"<s/a>","revision":$first} | has <one>
            200 POST /v3/lease/grant {"TTL":60} | save lease ID
            200 POST /v3/kv/put {"key":"<s/b>","value":"<leased>","lease":"$lease"}
            200 POST /v3/kv/put {"key":"<s/b>","ignore_value":true,"ignore_lease":true}
            404 POST /v3/kv/put {"key":"<s/c>","lease":"12345"}
            400 POST /v3/kv/put {"value":"<no key>"}
            200 POST /v3/lease/timetolive {"ID":"$lease","keys":true} | has <s/b>
            200 POST /v3/lease/keepalive {"ID":"$lease"} | has "TTL":"60"
            200 POST /v3/lease/leases {}
            200 POST /v3/kv/range {"key":"<s/>","range_end":"<s0>","count_only":true} | has "count":"2"
            200 POST /v3/kv/range {"key":"<s/>","range_end":"<s0>","limit":1,"sort_order":"DESCEND","sort_target":"MOD"} | has <leased>
            200 POST /v3/kv/range {"key":"<s/>","range_end":"<s0>","keys_only":true,"max_create_revision":$first} | lacks <s/b>
            200 POST /v3/kv/txn {"compare":[{"key":"<s/a>","target":"VALUE","value":"<two>"}],"success":[{"request_range":{"key":"<s/b>"}}]} | has <leased>
            200 POST /v3/kv/txn {"compare":[{"key":"<s/>","range_end":"<s0>","result":"GREATER","version":5}],"failure":[{"request_txn":{"success":[{"request_put":{"key":"<s/c>"}},{"request_delete_range":{"key":"<s/a>","prev_kv":true}}]}},{"request_range":{"key":"<s/c>"}}]} | has <two>
            400 POST /v3/kv/txn {"success":[{"request_put":{"key":"<s/c>"}},{"request_put":{"key":"<s/c>"}}]}
            200 POST /v3/kv/put {"key":"<large/a>","value":"$large"}
            200 POST /v3/kv/put {"key":"<large/b>","value":"$large"}
            200 POST /v3/kv/range {"key":"<large/>","range_end":"<large0>"} | has "count":"2"
            200 POST /v3/kv/deleterange {"key":"<large/>","range_end":"<large0>"} | has "deleted":"2"
            404 POST /v3/cluster/member/update {"ID":"1","peerURLs":["http://127.0.0.9:2380"]}
            404 POST /v3/cluster/member/promote {"ID":"1"}
            200 POST /v3/maintenance/hash {} | has "hash"
            200 POST /v3/lock/lock {"name":"<mutex>","lease":"$lease"} | save held key
            200 POST /v3/lock/unlock {"key":"$held"}
            200 POST /v3/election/campaign {"name":"<vote>","lease":"$lease","value":"<me>"} | save won key | save since rev
            200 POST /v3/election/proclaim {"leader":{"name":"<vote>","key":"$won","rev":$since,"lease":"$lease"},"value":"<still me>"}
            200 POST /v3/election/leader {"name":"<vote>"} | has <still me>
            200 POST /v3/election/resign {"leader":{"name":"<vote>","key":"$won","rev":$since,"lease":"$lease"}}
            200 POST /v3/lease/revoke {"ID":"$lease"}
            200 POST /v3/kv/deleterange {"key":"<s/>","range_end":"<s0>","prev_kv":true} | has "deleted":"1" | save last revision
            200 POST /v3/kv/compaction {"revision":$last,"physical":true}
            400 POST /v3/kv/range {"key":"<s/a>","revision":$first} | has compacted
            200 POST /v3/cluster/member/list {"linearizable":true} | has "$node"
            200 POST /v3/maintenance/status {} | has "leader"
            200 POST /v3/maintenance/hashkv {} | has "hash"
            200 POST /v3/maintenance/alarm {"action":"GET"} | lacks "alarms"
            200 POST /v3/maintenance/defragment {}
            200 POST /v3/maintenance/snapshot {} | has "blob"
            200 GET /health | has true
            200 GET /livez?verbose
            200 GET /version | has etcdserver
            200 GET /metrics | has etcd_server_has_leader 1
            """)

    static let etcdUsers = RequestScript(
        api: .etcd, isLocal: true,
        text: """
            200 POST /v3/auth/user/add {"name":"reader","password":"old"}
            200 POST /v3/auth/user/changepw {"name":"reader","password":"new"}
            200 POST /v3/auth/role/add {"name":"public"}
            200 POST /v3/auth/role/grant {"name":"public","perm":{"permType":"READ","key":"<p/>","range_end":"<p0>"}}
            200 POST /v3/auth/user/grant {"user":"reader","role":"public"}
            200 POST /v3/auth/user/get {"name":"reader"} | has public
            200 POST /v3/auth/role/get {"role":"public"} | has <p0>
            200 POST /v3/auth/user/list {} | has reader
            200 POST /v3/auth/role/list {} | has public
            200 POST /v3/auth/status {} | lacks true
            200 POST /v3/auth/role/revoke {"role":"public","key":"<p/>","range_end":"<p0>"}
            200 POST /v3/auth/user/revoke {"name":"reader","role":"public"}
            200 POST /v3/auth/role/delete {"role":"public"}
            200 POST /v3/auth/user/delete {"name":"reader"}
            200 POST /v3/auth/user/list {} | lacks reader
            """)
}

extension RequestScript {
    /// Between regions, the calls take longer than one lease of 12 s, so the script renews its session on the way.
    /// It caches nothing and acknowledges all notices, since an unacknowledged one prevents the renewal.
    ///
    /// A held KeepAlive grants the lease plus the hold plus the time of its first renewal, for which the limits allow 1 s.
    static let chubby = RequestScript(
        api: .chubby, isLocal: true,
        text: """
            200 CALL KeepAlive {"principal":"owner"} | save session session | save secret secret | save epoch epoch
            200 CALL KeepAlive {CALLER,"holdMillis":500} | lease 12000 | below leaseMillis 13500
            200 CALL KeepAlive {CALLER,"holdMillis":60000} | lease 12000 | below leaseMillis 22000
            200 CALL Open {CALLER,"path":"/ls/local/s","creation":"ALWAYS","directory":true,"rights":{"read":true,"write":true},"events":{"children":true}} | save folder handle
            200 CALL Open {CALLER,"path":"/ls/local/s/a","creation":"IF_ABSENT","contents":"<one>","rights":{"read":true,"write":true,"change_acl":true},"events":{"contents":true}} | save file handle
            200 CALL Open {CALLER,"path":"/ls/local/s/worker","creation":"ALWAYS","ephemeral":true} | save worker handle
            200 CALL ReadDir {CALLER,"handle":"$folder"} | has worker
            200 CALL TryAcquire {CALLER,"handle":"$file","shared":true} | save proof sequencer
            200 CALL GetSequencer {CALLER,"handle":"$file"} | has $proof
            200 CALL CheckSequencer {CALLER,"sequencer":"$proof"}
            200 CALL SetContents {CALLER,"handle":"$file","contents":"<two>","sequencer":"$proof"}
            200 CALL KeepAlive {CALLER,"acknowledged":1000} | lacks ended
            200 CALL Open {CALLER,"path":"/ls/local/s/a","rights":{"write":true}} | save rival handle
            0 CALL Acquire {CALLER,"handle":"$rival"} | abandon 1
            200 CALL Release {CALLER,"handle":"$file"}
            200 CALL TryAcquire {CALLER,"handle":"$file"} | has "sequencer"
            200 CALL Release {CALLER,"handle":"$file"}
            409 POST /v1/check $proof
            409 POST /v1/write/ls/local/s/a?sequencer=$proof late
            200 CALL GetContentsAndStat {CALLER,"handle":"$file"} | has <two>
            200 CALL KeepAlive {CALLER,"acknowledged":1000} | lacks ended
            200 CALL Open {CALLER,"path":"/ls/local/acl","creation":"IF_ABSENT","directory":true}
            200 POST /v1/write/ls/local/acl/owners?principal=owner owner
            403 CALL SetACL {CALLER,"handle":"$file","acl":{"read":"owners"}} | has authenticate
            200 CALL SetACL {CALLER,"handle":"$file","acl":{}}
            200 POST /v1/read/ls/local/s/a?principal=stranger
            200 CALL ListSessions {CALLER} | has owner
            200 CALL Close {CALLER,"handle":"$worker"}
            200 CALL Delete {CALLER,"handle":"$file"}
            404 POST /v1/read/ls/local/s/a
            200 CALL KeepAlive {CALLER,"end":true} | has ended
            """
            .replacing(
                "CALLER", with: #""caller":{"session":"$session","secret":"$secret","epoch":"$epoch"}"#
            )
            .replacing("CALL ", with: "POST /synod.chubby.v1.Cell/"))
}

import Testing
import TextForms

@testable import AdminAPI

@Suite("Admin messages") struct AdminMessageTests {
    private static let progress: String = """
        {"from":"etcd","source":"a:1","phase":"following","position":7,"behind":0,"lagSeconds":null,"problem":null,\
        "sourceReleased":false,"result":{"request":1,"success":true,"summary":"ok","details":["a"]},\
        "servers":[],"heldLeases":null}
        """
    private static let standby: String = #"{"state":"attached","backlogBytes":1,"limitBytes":2}"#
    private static let finding: String = #"{"severity":"warning","check":"lag","problem":"p","remedy":"r"}"#
    private static let blocker: String = #"{"owner":"session 1","path":null,"waitedMilliseconds":600}"#
    private static let counts: String = """
        "exact":true,"clients":[{"api":"etcd","principal":null,"address":"::1","reads":1,"writes":2,"refused":3}],\
        "keys":[{"api":"etcd","key":"k","reads":1,"writes":2,"refused":3}]
        """

    /// Responses as release 0.5 writes them. They must stay readable, so do not edit them.
    private static let released: [(any AdminMessage.Type, String)] = [
        (
            AdminStatus.self,
            """
            {"health":"degraded","clusterID":"ab","member":"a","leader":null,"voters":3,"healthyVoters":2,\
            "failureTolerance":0,"revision":9,"compactRevision":0,"alarms":[{"alarm":"NOSPACE","member":"a"}],\
            "members":[{"name":"a","id":"1f","role":"leader","reachable":false,"error":"e","release":null,"lag":null,\
            "storeBytes":4096,"storeBytesInUse":null,"quotaBytes":null,"dataDirectory":null,\
            "lastBackupUnixSeconds":null,"peerURLs":["http://a:1"],"clientURLs":[]}],\
            "migration":\(progress),"standby":null}
            """
        ),
        (AdminFindings.self, #"{"findings":[\#(finding)],"notes":["n"]}"#),
        (AddedMember.self, #"{"id":"1f","peerURLs":["u"],"otherMembers":[{"name":"a","peerURLs":["v"]}]}"#),
        (ChangedMember.self, #"{"member":"a"}"#),
        (TransferredLeadership.self, #"{"previousLeader":"a","leader":"b"}"#),
        (
            ClearedAlarms.self,
            #"{"alarm":"NOSPACE","cleared":1,"membersOverQuota":["a"],"membersWithFullDisk":["b"]}"#
        ),
        (CompactedHistory.self, #"{"compactRevision":9223372036854775807}"#),
        (DefragmentedStore.self, #"{"storeBytesBefore":2,"storeBytes":1}"#),
        (ChangedLogLevel.self, #"{"level":"warn"}"#),
        (
            AdminUsage.self,
            """
            {"apis":[{"api":"etcd","keys":1,"bytes":2,"historyBytes":3,"usageBytes":4,"quotaBytes":null,"exact":true,\
            "truncated":false,"prefixes":[{"prefix":"a/","keys":1,"bytes":2,"historyBytes":3}]}]}
            """
        ),
        (
            AdminLocks.self,
            """
            {"locks":[{"api":"consul","name":"l","holderCount":1,"waiterCount":null,\
            "holders":[{"owner":"o","shared":false,"fencingToken":4}],"waiters":[]}],"truncated":false,\
            "chubbyBlockers":[\(blocker)],"notes":[]}
            """
        ),
        (AdminTop.self, #"{"seconds":5,"requests":6,\#(counts),"notes":["n"]}"#),
        (
            AdminHistory.self,
            """
            {"changes":[{"time":"2026-01-02T15:04:05.000Z","revision":2,"api":"etcd","action":"put","kind":"key",\
            "key":"k","principal":null,"address":"::1","count":1}],"truncated":false,"completeAfterRevision":1,\
            "completeSince":null,"notes":[]}
            """
        ),
        (
            AdminUndoPreview.self,
            """
            {"revision":2,"previewed":5,"apis":[{"api":"etcd","error":"e"},{"api":"consul","create":1,"update":0,\
            "delete":0,"skip":1,"changes":[{"action":"create","key":"k"}],"skipped":[{"key":"l","reason":"r"}],\
            "warnings":["w"],"valuesNotKept":0}],"until":null}
            """
        ),
        (AdminMigration.self, #"{"revision":3,"migration":\#(progress),"standby":\#(standby)}"#),
        (AcceptedMigrationRequest.self, #"{"request":2}"#),
        (AttachedStandby.self, #"{"secret":"s","clusterID":"ab"}"#),
        (StandbyLog.self, #"{"last":3,"entries":"AA==","term":2,"settings":[]}"#),
        (
            MemberSummary.self,
            """
            {"release":"0.5.0","chosenSlot":5,"appliedSlot":4,"storeBytes":2,"storeBytesInUse":1,"quotaBytes":null,\
            "dataDirectory":"/d","backupIntervalSeconds":0,"lastBackupUnixSeconds":0,"findings":[\(finding)],\
            "notes":[],"connectedMembers":["1f"],"lacksVote":false,\
            "chubby":{"hasListener":true,"acceptsRemoteClients":false,"hasData":false}}
            """
        ),
        (
            LeaderWaits.self,
            """
            {"waiters":[{"name":"/ls/c/l","owner":"o","shared":true}],"blockers":[\(blocker)],\
            "leases":[{"session":"1","seconds":9}]}
            """
        ),
        (MemberTally.self, #"{"requests":6,\#(counts)}"#),
    ]

    private func json(_ text: String) throws -> JSONValue {
        try #require(JSONValue(decoding: Array(text.utf8)))
    }

    @Test("the responses of release 0.5 are read, and written again with the same order and nulls")
    func releasedResponses() throws {
        for (type, text) in Self.released {
            #expect(try type.init(json: json(text)).json.adminEncoded == text)
        }
    }

    @Test(
        "any text survives a message",
        arguments: ["", "\0\u{1}\n\t\"\\</", "\u{FEFF}é\u{2028}\u{FFFF}😀", "null"])
    func texts(text: String) throws {
        let decoded: String = try ChangedMember(json: ChangedMember(member: text).json).member
        #expect(Array(decoded.utf8) == Array(text.utf8))
    }

    @Test("a reader ignores the fields of a later release, and takes a missing optional field for nil")
    func otherReleases() throws {
        let migration = try AdminMigration(json: json(#"{"revision":3,"later":[1]}"#))
        #expect(migration.json.adminEncoded == #"{"revision":3,"migration":null,"standby":null}"#)
    }

    @Test(
        "a required field that is missing or invalid is named",
        arguments: [#"{"peerURLs":[]}"#, #"{"name":null,"peerURLs":[]}"#, #"{"name":1,"peerURLs":[]}"#])
    func invalidField(member: String) throws {
        let response: JSONValue = try json(#"{"id":"1","peerURLs":[],"otherMembers":[\#(member)]}"#)
        let failure: AdminFailure? = #expect(throws: AdminFailure.self) { try AddedMember(json: response) }
        #expect(failure?.message.contains("\"otherMembers.0.name\"") == true)
    }

    @Test("top adds up the rows of one subject, and lists the busiest first and ties by name")
    func sums() {
        func row(_ key: String, _ count: Int) -> AdminTop.Key {
            AdminTop.Key(api: "etcd", key: key, reads: count, writes: 2 * count, refused: 3 * count)
        }
        let rows: [AdminTop.Key] = [row("d", 1), row("b", 3), row("c", 2), row("a", 3), row("c", 2)]
        #expect(AdminServer.sum(rows, limit: 3).json == [row("c", 4), row("a", 3), row("b", 3)].json)
    }
}

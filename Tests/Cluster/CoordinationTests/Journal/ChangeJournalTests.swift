import Automata
import Testing

@testable import Coordination

@Suite("The change journal") struct ChangeJournalTests {
    private typealias Line = JournaledStore.Line

    @Test(
        "a change has the origin of its envelope or of its origin list, and otherwise the time of the member")
    func origins() throws {
        let store = try JournaledStore()
        let user = ActingUser(name: Array("ann".utf8), rulesRevision: 4)
        store.now = 500
        let listed = [("b", "ann"), ("c", "ann"), ("d", "bob")].map {
            store.wrap(ActingCommand(JournaledStore.put($0).command, by: user).encoded, by: $1)
        }
        let commands = try listed.map { try #require(OriginEnvelope.unwrap($0)) }
        #expect(commands.allSatisfy { $0.namesUser })
        let own = store.wrap(JournaledStore.put("a").command, by: "")
        store.now = 900
        try store.apply([own, OriginEnvelope.list(of: listed), commands[0].command])
        try store.apply([
            commands[1].command, commands[2].command, EntryPayload.encode(JournaledStore.put("e").command),
        ])
        #expect(
            try store.lines() == [
                Line(revision: 2, key: "a", time: 500, principal: ""),
                Line(revision: 3, key: "b", time: 500, principal: "ann"),
                Line(revision: 4, key: "c", time: 500, principal: "ann"),
                Line(revision: 5, key: "d", time: 500, principal: "bob"),
                Line(revision: 6, key: "e", time: 900, principal: nil),
            ])
    }

    @Test("an envelope does not get an etcd command past authentication", arguments: [false, true])
    func envelopes(authenticates: Bool) throws {
        let current = try JournaledStore()
        let root = Array("root".utf8)
        let setup: [UserCommand] = [
            .addUser(root, passwordHash: [1]), .addRole(root), .grantRole(root, to: root),
            .enable(tokenKey: [1]),
        ]
        for command in [LedgerCommand.grantLease(LeaseID(7), seconds: 5).command]
            + (authenticates ? setup.map(\.command) : [])
        {
            try current.apply([EntryPayload.encode(command)])
        }
        #expect(try current.store.read { try UserReader($0).rules().areEnabled } == authenticates)
        let commands = [
            JournaledStore.put("a").command, KeyValueCommand.transaction(KeyValueTransaction()).command,
            LedgerCommand.revokeLease(LeaseID(7)).command,
            TreeCommand.openSession(milliseconds: 100, password: [1]).command,
            CatalogCommand.key(.put([1], value: [2], flags: 0, .none), fence: nil).command,
        ].map { current.wrap($0, by: "ann") }
        for payload in commands + [OriginEnvelope.list(of: commands)] { try current.apply([payload]) }
        #expect(current.revision == (authenticates ? 2 : 3))
    }

    @Test(
        "it stays within its size across restarts, and is complete after the revision that it names",
        arguments: UInt64(1)...10)
    func size(seed: UInt64) throws {
        var random = SeededNumbers(seed: seed)
        let store = try JournaledStore(bytes: 300_000)
        var written: [(revision: Int64, key: String)] = []
        for round in 0..<40 {
            var transaction = KeyValueTransaction()
            for number in 0..<Int.random(in: 1...(round % 8 == 0 ? 400 : 8), using: &random) {
                let key = "\(round)-\(number)-" + String(repeating: "k", count: 400)
                transaction.success.append(.put(PutOperation(key: Array(key.utf8), value: [])))
                written.append((store.revision + 1, key))
            }
            try store.apply(KeyValueCommand.transaction(transaction))
            if Bool.random(using: &random) { try store.restart() }
            let start = try store.journal { try $0.coverage(of: [.keyValue]).after }
            #expect(try store.journalBytes() <= 300_000)
            #expect(start < store.revision)
            #expect(
                try store.lines(after: start).map(\.key) == written.filter { $0.revision > start }.map(\.key))
        }
    }

    @Test(
        "a busy API loses its own oldest values first, and nothing of another API", arguments: [false, true])
    func shares(restarts: Bool) throws {
        let store = try JournaledStore(bytes: 400_000)
        func put(_ key: String, bytes: Int) throws {
            let value = [UInt8](repeating: UInt8(store.revision % 2), count: bytes)
            try store.apply(
                CatalogCommand.key(.put(Array(key.utf8), value: value, flags: 0, .none), fence: nil))
        }
        try store.apply(JournaledStore.put("quiet"), by: "ann")
        for _ in 0..<200 {
            try put("busy", bytes: 10_000)
            if restarts { try store.restart() }
        }
        let reaches = try store.journal { try $0.reaches(of: [.keyValue, .catalog]) }
        #expect(reaches.map(\.changes.after) == [1, 1])
        #expect(reaches[1].values?.isCutBySize == true && reaches[1].values?.after ?? 0 > 100)
        #expect(try store.lines().count == 201 && store.journalBytes() <= 400_000)
        for number in 0..<600 { try put("\(number)" + String(repeating: "k", count: 1000), bytes: 0) }
        #expect(try store.journal { try $0.coverage(of: [.catalog]).after } > 200)
        #expect(try store.lines().first == Line(revision: 2, key: "quiet", time: 1000, principal: "ann"))
    }

    @Test("expired changes go, but the journal still tells which revision was current during a long pause")
    func time() throws {
        let store = try JournaledStore(milliseconds: 1600)
        for (time, key) in [(1000, "a"), (2000, "b"), (2500, "c"), (90_000, "d")] {
            store.now = Int64(time)
            try store.apply(JournaledStore.put(key))
        }
        #expect(try store.lines().map(\.key) == ["d"])
        #expect(try store.journal { try $0.coverage(of: [.keyValue]).after } == 4)
        let found = try [2400, 2500, 89_999, 90_000].map { time in
            try store.journal { try $0.revision(atUnixMilliseconds: time) }
        }
        // The first result lies outside etcd's coverage, so it holds only for the APIs that have had no change.
        #expect(found == [1, 4, 4, 5])
    }

    @Test("changes that a member has applied without recording are a gap")
    func gap() throws {
        let store = try JournaledStore()
        for (key, records) in [("a", true), ("b", false), ("c", false), ("d", true)] {
            try store.restart(recording: records)
            try store.apply(JournaledStore.put(key))
        }
        var gaps: [ClosedRange<Int64>] = []
        try store.journal { try $0.visit(after: 1, onGap: { gaps.append($0) }) { _ in } }
        #expect(gaps == [3...4])
        #expect(try store.journal { try $0.coverage(of: [.keyValue]).after } == 4)
        #expect(throws: UndoPlan.Failure.historyStarts(at: 4)) {
            try store.store.read {
                try UndoPlan(UndoPlan.Request(prefix: [], revision: 3), of: .catalog, in: $0)
            }
        }
    }

    @Test("it reaches a member with a checkpoint, and no backup")
    func checkpoints() throws {
        let store = try JournaledStore()
        try store.apply(JournaledStore.put("a"), by: "ann")
        let mentions = try [CommandVersions(), nil].map { receiver in
            try store.store.read { view in
                var (writer, bytes) = (try CheckpointWriter(of: view, receiver: receiver), [UInt8]())
                while let piece = try writer.next() { bytes += piece.enveloped }
                return String(decoding: bytes, as: UTF8.self).contains("10.0.0.1ann")
            }
        }
        #expect(mentions == [true, false])
    }

    @Test("under the NOSPACE alarm only the newer command opens a ZooKeeper session, and the alarm stays")
    func fullStore() throws {
        let store = try JournaledStore()
        try store.apply(LedgerCommand.setAlarm(Alarm(member: 1, kind: .noSpace), raised: true))
        let opening = QuotaExemptCommand(TreeCommand.openSession(milliseconds: 100, password: [1]).command)
        #expect(
            try store.apply(opening) as? TreeOutcome
                == .attached(SessionID(1), attachment: 1, milliseconds: 100, revision: 0))
        let refused = try store.apply(TreeCommand.openSession(milliseconds: 100, password: [1]))
        #expect(refused as? TreeOutcome == TreeOutcome(refused: .noSpace, revision: 1))
        try store.apply(LedgerCommand.setAlarm(Alarm(member: 1, kind: .corrupt), raised: true))
        #expect(try store.apply(opening) as? TreeOutcome == TreeOutcome(refused: .corrupt, revision: 1))
    }
}

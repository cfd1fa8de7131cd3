import Automata
import Member
import Paxos
import Testing

@testable import Coordination
@testable import LMDBStore
@testable import LayeredStore

/// Two members apply the same log. One prepares the staged commands, and the other executes them in their place.
@Suite("A prepared command") struct PreparedCommandTests {
    private final class Replica {
        let directory = TestDirectory()
        let store: LayeredStore
        var applier: Applier
        var usage = StorageUsage()
        var outcomes: [String] = []
        var published = 0

        init(journalBytes: Int = 1 << 30) throws {
            var options = LMDBStore.Options()
            options.synchronises = false
            store = try LMDBStore.open(directory.store, options: options)
            applier = try store.read { try Applier(from: $0) }
            applier.awaited = .all
            applier.recording = ChangeRecording(retention: .init(milliseconds: 1000, bytes: journalBytes))
        }

        func apply(_ commands: [Command]) throws {
            let id = ProposalID(process: ProcessID(1), number: applier.applied.rawValue)
            applier.enqueue(
                first: applier.applied.next, commands.map { .payload(id, EntryPayload.encode($0)) })
            while applier.hasWork {
                let batch = try store.write { transaction in
                    let metered = MeteredTransaction(transaction)
                    defer { usage.add(metered.change) }
                    return try applier.batch(in: metered)
                }
                applier.adopt(batch)
                outcomes += batch.results.map { "\($0.outcome)" } + batch.consequences.leases.map { "\($0)" }
                if batch.consequences.omitsChanges { published += 1 }
            }
        }

        /// The result finishes the attempt.
        func beginAttempt() throws -> () throws -> Void {
            let (before, transaction) = (applier, try store.beginStaging())
            return { [self] in
                guard let attempt = before.staged?.attempt else { return }
                applier.onPrepared(
                    try before.prepareStaged(as: ProcessID(1), in: MeteredTransaction(transaction)),
                    attempt: attempt)
            }
        }

        /// The journal's rows have other offsets at each member, so its entries stand for them.
        func state() throws -> [[UInt8]] {
            try store.read { reader in
                var rows = try StoreTable.allCases.flatMap { table in
                    try contents(reader, table).filter {
                        !(table == .family && $0.key[0] == 0
                            || table == .meta && $0.key == MetaKey.journalIndex.bytes)
                    }.map { $0.key + $0.value }
                }
                try JournalReader(reader).visit(after: 1, onGap: { Issue.record("the journal lacks \($0)") })
                {
                    rows.append(bytes("\($0.revision) \($0.valueBytes)") + $0.key)
                }
                return rows + [bytes("\(try ChangeJournal.size(in: reader))")]
            }
        }
    }

    private func announcement(of command: Command) -> Command {
        StagingCommand.announce(EntryPayload.encode(command).withUnsafeBytes { [UInt8]($0) }).command
    }

    private func consulPut(_ key: [UInt8], _ value: [UInt8]) -> Command {
        CatalogCommand.key(.put(key, value: value, flags: 0, .none), fence: nil).command
    }

    private func smallCommand(_ random: inout SeededNumbers) -> Command {
        let (key, value) = (bytes("t/\(random.next() % 30)"), bytes("\(random.next())"))
        switch random.next() % 16 {
        case 0..<4:
            var put = PutOperation(key: key, value: value)
            put.lease = Int64(random.next() % 2)
            return KeyValueCommand.put(put).command
        case 4..<8: return consulPut(key, value)
        case 8: return LedgerCommand.grantLease(LeaseID(1), seconds: 5).command
        case 9: return LedgerCommand.expireLeases([LeaseID(1)]).command
        case 10:
            return LedgerCommand.setAlarm(Alarm(member: 1, kind: .corrupt), raised: random.next() % 4 == 0)
                .command
        // With a mirror, ZooKeeper's commands write etcd's keys.
        case 11: return TreeCommand.mirror(random.next() % 2 == 0 ? [] : bytes("t/")).command
        case 12: return TreeCommand.openSession(milliseconds: 1000, password: value).command
        default: return TreeCommand.configure(value, at: 0).command
        }
    }

    private func largeCommands(restoring rows: [SnapshotRow]) -> [Command] {
        var delete = DeleteOperation(range: KeyRange(key: bytes("t/"), end: bytes("t0")))
        delete.previousKeyValue = true
        return [
            KeyValueCommand.delete(delete).command, LedgerCommand.revokeLease(LeaseID(1)).command,
            CatalogCommand.key(.deleteTree(bytes("t/")), fence: nil).command,
            CatalogCommand.restore(SnapshotPart(of: UniqueID(high: 1, low: 1), from: 0, rows, isLast: true))
                .command,
            // It writes the rows of two APIs, so it must not be prepared.
            TreeCommand.mirror(bytes("t/m")).command,
        ]
    }

    @Test("has the effect of executing it, whatever is applied in between", arguments: UInt64(1)...8)
    func equivalence(seed: UInt64) throws {
        var random = SeededNumbers(seed: seed)
        let (staging, plain) = (try Replica(), try Replica())
        func apply(_ commands: [Command]) throws {
            for each in [staging, plain] { try each.apply(commands) }
        }
        func interfere(_ most: UInt64) throws {
            try apply((0..<random.next() % (most + 1)).map { _ in smallCommand(&random) })
            if random.next() % 8 == 0 { try staging.store.synchronize() }
        }
        for _ in 0..<100 {
            let rows = try plain.store.read { try CatalogReader($0).snapshot() }
            try interfere(20)
            let command = try #require(largeCommands(restoring: rows).randomElement(using: &random))
            try apply([announcement(of: command)])
            try interfere(4)
            let finish = try staging.beginAttempt()
            let revision = try #require(staging.applier.staged).revision
            try interfere(1)
            try finish()
            try interfere(1)
            try apply(
                (random.next() % 8 == 0 ? [] : [StagingCommand.skip(to: revision - 1).command]) + [command])
        }
        #expect(staging.outcomes == plain.outcomes)
        #expect(try staging.state() == plain.state())
        for account in [SpaceID.keyValue, .catalog] {
            #expect(staging.usage[account] == plain.usage[account])
        }
        #expect(staging.published >= 5 && plain.published == 0)
    }

    @Test("ends a ZooKeeper session as executing it does", arguments: [false, true], [false, true])
    func sessionEnd(expires: Bool, isResumed: Bool) throws {
        let (staging, plain) = (try Replica(), try Replica())
        for each in [staging, plain] {
            try each.apply([TreeCommand.openSession(milliseconds: 1000, password: [1]).command])
            let lease = try each.store.read { try LedgerReader($0).allLeases()[0].id }
            let session = try #require(
                try each.store.read { try TreeReader($0).session(SessionID(of: lease)) })
            let access = [AccessEntry(.all, ClientIdentity("world", "anyone"))]
            let nodes = (0..<300).map {
                TreeOperation.create(
                    .init(
                        path: bytes("/n\($0)"), data: [1], access: access, kind: .ephemeral,
                        isSequential: false))
            }
            let actor = TreeActor(session: session.id, attachment: session.attachment)
            let end =
                expires
                ? LedgerCommand.expiries(of: [lease])[0]
                : TreeCommand.closeSession(session.id, attachment: session.attachment).command
            try each.apply([
                TreeCommand.change(TreeChangeRequest(nodes, by: actor, at: 0)).command, announcement(of: end),
                consulPut([1], []),
            ])
            let revision = try #require(each.applier.staged).revision
            if each === staging { try each.beginAttempt()() }
            let resumption = TreeCommand.resumeSession(session.id, milliseconds: 1000, password: [1]).command
            try each.apply([isResumed ? resumption : consulPut([2], [])])
            try each.apply([StagingCommand.skip(to: revision - 1).command, end])
            #expect(
                try each.store.read { try TreeReader($0).ephemerals(of: session.id).count }
                    == (isResumed ? 300 : 0))
        }
        #expect(staging.published == (isResumed ? 0 : 1))
        #expect(staging.outcomes == plain.outcomes)
        #expect(try staging.state() == plain.state())
    }

    @Test("leaves the trimming of the change history to the following writes")
    func journalLimit() throws {
        let limit = 1 << 20
        let replica = try Replica(journalBytes: limit)
        for round in 1...UInt8(3) {
            try replica.apply(
                (0..<100).map { consulPut(bytes("t/\($0)"), [UInt8](repeating: round, count: 7000)) })
        }
        let command = CatalogCommand.key(.deleteTree(bytes("t/")), fence: nil).command
        try replica.apply([announcement(of: command)])
        try replica.beginAttempt()()
        try replica.apply([command])
        #expect(try replica.store.read(ChangeJournal.size) > limit * 5 / 4)
        for number in 0..<UInt8(40) { try replica.apply([consulPut([1], [number])]) }
        #expect(try replica.store.read(ChangeJournal.size) <= limit)
    }

    @Test("does not hide the writes that overtook it from a search by time")
    func searchByTime() throws {
        let replica = try Replica()
        try replica.apply([consulPut([1], [])])
        let command = CatalogCommand.key(.deleteTree([]), fence: nil).command
        replica.applier.recording.unixMilliseconds = 10
        try replica.apply([announcement(of: command), TreeCommand.configure([1], at: 0).command])
        let before = replica.applier.ledger.revision
        try replica.beginAttempt()()
        replica.applier.recording.unixMilliseconds = 30
        let revision = try #require(replica.applier.staged).revision
        try replica.apply([
            TreeCommand.configure([2], at: 0).command, StagingCommand.skip(to: revision - 1).command, command,
        ])
        #expect(replica.published == 1)
        let found = try [20, 30].map { time in
            try replica.store.read { try JournalReader($0).revision(atUnixMilliseconds: time) }
        }
        #expect(found == [before, revision])
    }

    @Test("has its history removed in bounded steps")
    func historyRemoval() throws {
        let replica = try Replica()
        try replica.apply((0..<3000).map { consulPut(bytes("t/\($0)"), []) })
        try replica.apply([CatalogCommand.key(.deleteTree([]), fence: nil).command, consulPut([1], [])])
        var (steps, isLeft) = ([Int](), true)
        while isLeft {
            var removed = 0
            isLeft = try replica.store.write {
                try HistoryWindow.removePassed(
                    of: .catalog, before: replica.applier.ledger.revision, progress: CatalogTable.progress,
                    limit: 256,
                    in: $0, removed: &removed)
            }
            steps.append(removed)
        }
        #expect(steps.reduce(0, +) == 6000 && steps.allSatisfy { $0 <= 512 })
    }
}

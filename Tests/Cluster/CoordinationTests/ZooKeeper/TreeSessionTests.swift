import Automata
import Coordination
import Testing

@Suite("Sessions of the tree") struct TreeSessionTests {
    private let tree: TreeHarness

    init() throws { tree = try TreeHarness() }

    private func resume(_ session: SessionID, _ password: String = "secret") throws -> TreeOutcome {
        try tree.apply(.resumeSession(session, milliseconds: 7000, password: bytes(password)))
    }

    private func leases() throws -> [LeaseID: TimeSpan] {
        Dictionary(
            uniqueKeysWithValues: try tree.space.store.read {
                try LedgerReader($0).allLeases().map { ($0.id, $0.span) }
            })
    }

    @Test("each session is a new one, with a lease of its span")
    func opened() throws {
        let second = try tree.open(milliseconds: 1500)
        #expect(second.session > tree.client.session && second.session.rawValue > 0)
        #expect(try leases()[second.session.lease(over: 1)] == .milliseconds(1500))
        #expect(try tree.read { try $0.sessions() } == [tree.client.session, second.session])
        // It is no change of the tree.
        #expect(tree.space.ledger.revision == 1 && tree.space.events.isEmpty)
    }

    @Test("who has the password goes on over another connection, and the earlier one has no say any more")
    func resumed() throws {
        let session = tree.client.session
        try tree.create("/a", kind: .ephemeral)
        #expect(try resume(session, "guess") == .refused(.sessionExpired, operation: 0, revision: 2))
        #expect(try resume(SessionID(99)) == .refused(.sessionExpired, operation: 0, revision: 2))
        #expect(try resume(session) == .attached(session, attachment: 2, milliseconds: 7000, revision: 2))
        #expect(try leases()[session.lease(over: 2)] == .milliseconds(7000))
        #expect(throws: TreeRefusal.sessionMoved) { try tree.create("/b") }
        let old = TreeCommand.closeSession(session, attachment: 1)
        #expect(try tree.apply(old).refusal == .sessionMoved)
        var client = tree.client
        client.attachment = 2
        try tree.create("/b", by: client)
        #expect(try tree.stat("/a").owner == session)
        let seen = try #require(try tree.read { try $0.session(session) })
        #expect(seen.id == session && seen.milliseconds == 7000 && seen.attachment == 2)
    }

    @Test(
        "with its end its nodes go, in one revision, whether it is closed or its time is over",
        arguments: [true, false])
    func ended(isClosed: Bool) throws {
        let other = try tree.open()
        try tree.create("/p")
        for path in ["/p/a", "/p/b", "/c"] { try tree.create(path, "x", kind: .ephemeral) }
        try tree.create("/p/other", kind: .ephemeral, by: other)
        let session = tree.client.session
        #expect(try tree.read { try $0.ephemerals(of: session) }.map(text) == ["/c", "/p/a", "/p/b"])
        #expect(try tree.read { try $0.ephemerals(of: session, beginningWith: bytes("/p")) }.count == 2)
        #expect(try tree.read { try $0.totals() } == (nodes: 9, ephemerals: 4, dataBytes: 3))

        let revision = tree.space.ledger.revision + 1
        if isClosed {
            let close = TreeCommand.closeSession(session, attachment: 1)
            #expect(try tree.apply(close) == .closed(revision: revision))
            #expect(try tree.apply(close).refusal == .sessionExpired)
        } else {
            try tree.space.apply(
                FamilyLeaseExpiry(leases: [session.lease(over: 1), LeaseID(77, of: .tree)]).command)
        }
        #expect(tree.space.ledger.revision == revision)
        let deleted = try tree.space.allEvents.suffix(3).map { try TreeChange($0) }
        #expect(deleted.map { text($0.path) } == ["/c", "/p/a", "/p/b"])
        #expect(deleted.allSatisfy { $0.kind == .deleted && $0.revision == revision })
        let parent = try tree.stat("/p")
        #expect(parent.childCount == 1 && parent.childRevision == revision && parent.childVersion == 5)
        #expect(try tree.children("/p") == ["other"])
        #expect(try tree.read { try $0.totals() } == (nodes: 6, ephemerals: 1, dataBytes: 0))
        #expect(try tree.read { try $0.session(session) } == nil)
        #expect(try Array(leases().keys) == [other.session.lease(over: 1)])
        #expect(throws: TreeRefusal.sessionExpired) { try tree.create("/d") }
        #expect(try resume(session).refusal == .sessionExpired)
    }

    @Test("an end that was asked for before a session went on over another connection ends nothing")
    func lateEnd() throws {
        try tree.create("/a", kind: .ephemeral)
        let session = tree.client.session
        #expect(try resume(session).refusal == nil)
        try tree.space.apply(FamilyLeaseExpiry(leases: [session.lease(over: 1)]).command)
        #expect(try tree.node("/a") != nil)
        #expect(try Array(leases().keys) == [session.lease(over: 2)])
        try tree.space.apply(FamilyLeaseExpiry(leases: [session.lease(over: 2)]).command)
        #expect(try tree.node("/a") == nil && leases().isEmpty)
    }

    @Test("a lease of another family with the same number ends nobody's session")
    func otherFamily() throws {
        let lease = LeaseID(tree.client.session.lease(over: 1).rawValue)
        try tree.create("/a", kind: .ephemeral)
        try tree.space.apply(.grantLease(lease, seconds: 10))
        try tree.space.put("k", lease: lease.rawValue)
        try tree.space.apply(.revokeLease(lease))
        #expect(try tree.node("/a") != nil)
        try tree.space.apply(.grantLease(lease, seconds: 10))
        try tree.space.put("k", lease: lease.rawValue)
        try tree.apply(.closeSession(tree.client.session, attachment: 1))
        #expect(try tree.space.list("k").count == 1)
    }

    @Test("no span is too long or too short for a lease", arguments: [Int64.max, .min, 0, -1])
    func spans(milliseconds: Int64) throws {
        let session = try tree.open(milliseconds: milliseconds).session
        let longest = TimeSpan.seconds(UInt64(Ledger.longestLeaseSeconds))
        #expect(try leases()[session.lease(over: 1)] == (milliseconds > 0 ? longest : .zero))
        #expect(try resume(session).refusal == nil)
    }

    @Test("a change of a connection never takes effect without the earlier ones, nor after a later one")
    func order() throws {
        var client = tree.client
        func change(_ number: Int64, after predecessor: Int64, _ operation: TreeOperation) throws
            -> TreeRefusal?
        {
            (client.number, client.predecessor) = (number, predecessor)
            return try tree.change([operation], by: client).refusal
        }
        #expect(try change(1, after: 0, .create("/a")) == nil)
        // The second is lost on its way.
        #expect(try change(3, after: 2, .create("/c")) == .outOfOrder)
        #expect(try change(4, after: 3, .create("/d")) == .outOfOrder)
        #expect(try tree.node("/c") == nil && tree.node("/d") == nil)
        // It was not: what the tree refuses has had its place.
        #expect(try change(2, after: 1, .create("/a")) == .nodeExists)
        #expect(try change(5, after: 2, .create("/e")) == nil)
        #expect(try change(5, after: 2, .create("/e2")) == .outOfOrder)
        #expect(try change(4, after: 2, .create("/d")) == .outOfOrder)
        #expect(try change(7, after: 9, .create("/f")) == .outOfOrder)
        // Another connection counts anew.
        _ = try resume(client.session)
        client.attachment = 2
        #expect(try change(1, after: 0, .create("/f")) == nil)
    }

    @Test("what takes effect has before it everything that the client has not heard to be kept out")
    func chain() throws {
        var numbers = SeededNumbers(seed: 9)
        var client = tree.client
        var taken = 0
        for _ in 1...200 {
            _ = try resume(client.session)
            client.attachment += 1
            var order = ChangeOrder()
            var standing: Set<Int64> = []
            var late: [Int64] = []
            var isWhole = true
            for _ in 1...12 {
                (client.number, client.predecessor) = order.next()
                let number = client.number
                switch numbers.below(20) {
                case 0:
                    // Lost, or kept out and not heard of yet.
                    standing.insert(number)
                    isWhole = false
                    if numbers.chance(50) { late.append(number) }
                case 1..<4: order.onKeptOut(number)
                default:
                    let refusal = try tree.change([.check(TreePath.root, version: nil)], by: client).refusal
                    #expect(refusal == (standing.isEmpty ? nil : .outOfOrder))
                    if isWhole { #expect(refusal == nil) }
                    guard refusal == nil else {
                        standing.insert(number)
                        continue
                    }
                    taken += 1
                    if numbers.chance(70) { order.onTurn(number) }
                }
                if numbers.chance(30), let heard = late.popLast() {
                    order.onKeptOut(heard)
                    standing.remove(heard)
                }
            }
        }
        #expect(taken > 1000)
    }

    @Test("where there is no room a session may go on and end, but neither begin nor make nodes")
    func alarm() throws {
        try tree.create("/a")
        try tree.space.apply(.setAlarm(Alarm(member: 1, kind: .noSpace), raised: true))
        for refused: TreeOperation in [.create("/b"), .setData(bytes("/a"), [], version: nil)] {
            #expect(throws: TreeRefusal.ledger(.noSpace)) { try tree.change(refused) }
        }
        #expect(throws: TreeRefusal.ledger(.noSpace)) { try tree.open() }
        try tree.delete("/a")
        #expect(try resume(tree.client.session).refusal == nil)
        try tree.apply(.closeSession(tree.client.session, attachment: 2))
        #expect(try tree.read { try $0.sessions() }.isEmpty)
    }
}

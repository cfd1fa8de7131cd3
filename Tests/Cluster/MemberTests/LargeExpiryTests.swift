import Automata
import Coordination
import Testing

@testable import Member

@Suite("The expiry of leases with many keys") struct LargeExpiryTests {
    private func beat(after span: TimeSpan, at desk: inout MemberDesk) throws {
        desk.pass(span)
        desk.tell(.timerFired(.heartbeat))
        desk.beat()
        try desk.write()
    }

    @Test("is staged once, and withdrawn after an election", arguments: [false, true])
    func staged(isReelected: Bool) throws {
        var desk = try MemberDesk()
        desk.keysPerLease = SizeProbe.largeRows
        desk.ask(.command(LedgerCommand.grantLease(LeaseID(1), seconds: 2).command))
        try desk.write()
        for _ in 0..<3 { try beat(after: .seconds(4), at: &desk) }
        #expect(desk.member.glance.leases == 1 && desk.member.staging.queue.count == 1)
        if isReelected { desk.member.leases.promote(now: desk.now) }
        desk.tell(.prepared(nil, attempt: try #require(desk.member.glance.stagingAttempt)))
        try desk.write()
        #expect(desk.member.glance.leases == (isReelected ? 1 : 0))
        #expect(desk.member.glance.stagingAttempt == nil && desk.member.staging.queue.count == 0)
    }

    @Test("spares the ZooKeeper sessions that are renewed meanwhile, and no others")
    func otherSessions() throws {
        var desk = try MemberDesk()
        desk.keysPerLease = SizeProbe.largeRows
        for milliseconds: Int64 in [2000, 6000, 6000] {
            desk.ask(.command(TreeCommand.openSession(milliseconds: milliseconds, password: []).command))
        }
        try desk.write()
        let alive: LeaseID = try desk.store.read {
            let tree = TreeReader($0)
            return try #require(try tree.sessions().last.flatMap(tree.session)).lease
        }
        for _ in 0..<3 {
            try beat(after: .seconds(4), at: &desk)
            desk.ask(.renewLeases([alive]))
        }
        desk.keysPerLease = 0
        desk.tell(.prepared(nil, attempt: try #require(desk.member.glance.stagingAttempt)))
        try desk.write()
        #expect(try desk.store.read { try LedgerReader($0).allLeases() }.map(\.id) == [alive])
    }

    @Test("goes on during a long command, but not for a lease whose renewal waits for that command")
    func longCommand() throws {
        var desk = try MemberDesk()
        for id: Int64 in [1, 2] {
            desk.ask(.command(LedgerCommand.grantLease(LeaseID(id), seconds: 4).command))
        }
        try desk.write()
        desk.put("long")
        desk.tell(.batchLeft)
        desk.ask(.renewLease(LeaseID(2)), token: 2)
        for _ in 0..<6 { try beat(after: .seconds(1), at: &desk) }
        #expect(!desk.answers.contains { $0.token == 2 })
        desk.tell(.batchReturned)
        try desk.write()
        #expect(try desk.store.read { try LedgerReader($0).allLeases() }.map(\.id) == [LeaseID(2)])
        for _ in 0..<5 { try beat(after: .seconds(1), at: &desk) }
        #expect(desk.member.glance.leases == 0)
    }

    @Test("of one API goes on while another API's writes are held")
    func held() {
        let (lease, session) = (LeaseID(1), LeaseID(1, of: .tree))
        var queue = ExpiryQueue()
        for each in [session, lease] { queue.add(each) }
        let rounds = [SpaceID.tree, nil].map { queue.takeRound(except: $0) { _, _ in 1 }.small }
        #expect(rounds == [[lease], [session]])
    }

    @Test("is spread over rounds, which a lease with few keys does not wait for")
    func rounds() {
        let keys = [1000, 1000, 1000, 9000, 1000, 1]
        let leases = keys.indices.map { LeaseID(Int64($0 + 1)) }
        var queue = ExpiryQueue()
        for lease in leases + leases { queue.add(lease) }
        for (small, large) in [([0, 1, 5], []), ([2], [3]), ([4], [])] {
            let round = queue.takeRound { min(keys[leases.firstIndex(of: $0)!], $1) }
            #expect(round.small == small.map { leases[$0] } && round.large == large.map { leases[$0] })
        }
        #expect(queue.isEmpty)
    }
}

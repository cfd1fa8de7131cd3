import Automata
import Coordination
import Testing

@Suite("The grace period of a ZooKeeper session") struct SessionGraceTests {
    private let session = LeaseID(1, of: .tree)

    private func at(_ milliseconds: UInt64) -> Instant { .zero + .milliseconds(milliseconds) }

    private func leader(granting lease: LeaseID, for milliseconds: UInt64) -> LeaseClock {
        var clock = LeaseClock(electionTimeout: .seconds(1))
        clock.promote(now: .zero)
        clock.grant(lease, for: .milliseconds(milliseconds), now: .zero)
        return clock
    }

    @Test(
        "a client gives up before the expiry even if its last message is retransmitted",
        arguments: [120, 400, 1_000, 2_000, 4_000, 40_000] as [UInt64])
    func retransmission(timeout: UInt64) throws {
        let confirmation = SessionConfirmation(timeout: .milliseconds(timeout), requested: .zero)
        let moments: [Instant] = (0...timeout).map(at).filter {
            confirmation.mayRespond(at: $0) || confirmation.maySend(at: $0)
        }
        let lastSent = try #require(moments.map { $0 + confirmation.deliveryTime(at: $0) }.max())
        let (retransmission, report): (UInt64, UInt64) = (400, 100)
        let expiry = try #require(leader(granting: session, for: timeout).nextDeadline)
        #expect(lastSent + .milliseconds(retransmission + timeout * 2 / 3 + report) <= expiry)
    }

    @Test("it is 500 ms for any timeout", arguments: [400, 4_000, 40_000] as [UInt64])
    func length(timeout: UInt64) {
        #expect(leader(granting: session, for: timeout).nextDeadline == at(timeout + 500))
    }

    @Test("it follows a renewal and an election")
    func everyDeadline() {
        var clock = leader(granting: session, for: 4_000)
        let renewed = clock.renew(session, now: at(1_000))
        #expect(renewed == .seconds(4) && clock.nextDeadline == at(5_500))
        clock.promote(now: at(3_000))
        #expect(clock.nextDeadline == at(8_500))
    }

    @Test("an etcd lease has none")
    func etcd() {
        #expect(leader(granting: LeaseID(1), for: 4_000).nextDeadline == at(4_000))
    }
}

import Coordination
import Endpoints
import Testing

@Suite("Rate limits and request tallies") struct ClientTrafficTests {
    private func admitted(
        _ limiter: inout RateLimiter, _ address: String, _ principal: String = "",
        at milliseconds: UInt64 = 5000
    ) -> Int {
        let client = ClientLabel(address: address, principal: principal.utf8)
        return (0..<100).count { _ in limiter.admits(client, at: milliseconds * 1_000_000) }
    }

    @Test(
        "each client gets a burst of one second and then its rate, by the first limit of each kind that matches"
    )
    func rates() throws {
        var limiter = RateLimiter([
            RateLimit(.addresses(try #require(AddressBlock(Array("10.1.0.0/16".utf8)))), perSecond: 0),
            RateLimit(.everyAddress, perSecond: 20),
            RateLimit(.principal("root"), perSecond: 0),
            RateLimit(.principals(startingWith: ""), perSecond: 10),
        ])
        #expect(
            [
                admitted(&limiter, "10.0.0.1"), admitted(&limiter, "10.0.0.2"),
                admitted(&limiter, "::ffff:10.1.0.1"),
            ] == [20, 20, 100])
        #expect(
            [admitted(&limiter, "10.0.0.1", at: 5500), admitted(&limiter, "10.0.0.1", at: 60_000)] == [
                10, 20,
            ])
        #expect(
            [
                admitted(&limiter, "10.0.0.3", "ann"), admitted(&limiter, "10.1.0.1", "ann"),
                admitted(&limiter, "10.1.0.1", "root"),
            ] == [10, 0, 100])
        // The refused requests of the principal took nothing from its address.
        #expect(admitted(&limiter, "10.0.0.3", "root") == 10)
    }

    @Test("many new clients neither exhaust memory nor refill the bucket of a busy one")
    func manyClients() {
        var limiter = RateLimiter([RateLimit(.everyAddress, perSecond: 50)], capacity: 64)
        #expect(admitted(&limiter, "10.0.0.1") == 50)
        for number in 0..<1000 {
            _ = limiter.admits(
                ClientLabel(address: "10.9.\(number / 250).\(number % 250)"), at: 5_000_000_000)
        }
        #expect(limiter.bucketCount <= 65)
        #expect(admitted(&limiter, "10.0.0.1") == 0)
    }

    @Test("a busy key is found among many more keys than the tally holds")
    func tally() {
        var tally = RequestTally()
        for number in 0..<20 * RequestTally.capacity {
            let isHot = number % 100 == 0
            tally.add(
                isHot ? .write : .read, on: .etcd, key: Array((isHot ? "hot" : "\(number)").utf8),
                from: ClientLabel(address: "a"))
        }
        #expect(tally.keys.busiest(.max).count <= RequestTally.capacity)
        #expect(tally.keys.busiest(1).map { [$0.subject.name.count, $0.counts.writes] } == [[3, 820]])
        #expect(!tally.keys.isExact && tally.clients.isExact)
    }
}

import Automata
import Testing

@testable import Coordination

@Suite("Deferred renewals of Consul sessions") struct DeferredRenewalTests {
    private let id = UniqueID(high: 7, low: 1)

    private func canDefer(in catalog: Catalog) throws -> Bool {
        try catalog.read { try $0.sessionWithDeferrableRenewal(id) } != nil
    }

    private func pass(_ milliseconds: UInt64, in catalog: Catalog) throws {
        let time = try catalog.read { try $0.clock().time }
        try catalog.apply(.tellTime(from: time, to: time + milliseconds, seen: 0))
    }

    @Test(
        "a client that renews after half its TTL never waits for a write",
        arguments: [10_000, 15_000, 86_400_000])
    func usualClient(ttl: UInt64) throws {
        let catalog = try Catalog()
        _ = try catalog.session(ttl: ttl)
        for _ in 0..<3 {
            try pass(ttl / 2 + 1_000, in: catalog)
            #expect(try canDefer(in: catalog))
            try catalog.apply(.renewSession(id))
        }
    }

    @Test(
        "a session lasts for its TTL after a deferred renewal that is lost",
        arguments: [10_000, 15_000, 600_000])
    func lostRenewal(ttl: UInt64) throws {
        let catalog = try Catalog()
        _ = try catalog.session(ttl: ttl)
        let step = ttl / 100
        var (time, lastConfirmed): (UInt64, UInt64?) = (0, nil)
        while try catalog.read({ try $0.session(id) }) != nil {
            if try canDefer(in: catalog) { lastConfirmed = time }
            try pass(step, in: catalog)
            time += step
        }
        // The clock in the log may have been a step behind when the renewal was confirmed.
        #expect(time - (try #require(lastConfirmed)) > ttl + CatalogClock.mostAtOnce.nanoseconds / 1_000_000)
        #expect(try !canDefer(in: catalog))
    }

    @Test("a renewal that the log would refuse is not deferred")
    func refused() throws {
        let harness = try SpaceHarness()
        var session = CatalogSession(node: "n")
        session.span = 10_000
        let node = CatalogRegistration(CatalogNode(name: "n", address: "10.0.0.1"))
        for command in [CatalogCommand.register(node), .createSession(id, session)] {
            _ = try harness.apply(command.command)
        }
        func canDefer(after command: Command) throws -> Bool {
            _ = try harness.apply(command)
            return try harness.store.read { try CatalogReader($0).sessionWithDeferrableRenewal(id) } != nil
        }
        func alarm(_ kind: Alarm.Kind, raised: Bool) -> Command {
            LedgerCommand.setAlarm(Alarm(member: 1, kind: kind), raised: raised).command
        }
        #expect(try !canDefer(after: alarm(.corrupt, raised: true)))
        #expect(try canDefer(after: alarm(.corrupt, raised: false)))
        var attach = MigrationCommand(.attach)
        attach.slot.limitBytes = .max
        #expect(try canDefer(after: attach.command))
        #expect(try !canDefer(after: MigrationCommand(.fence, number: 1).command))
        #expect(try canDefer(after: MigrationCommand(.release, number: 1).command))
        #expect(try canDefer(after: alarm(.noSpace, raised: true)))
    }

    @Test("a renewal from before a pause of the host is not proposed")
    func paused() {
        var renewals = DeferredRenewals()
        let (other, resumed) = (UniqueID(high: 7, low: 2), Instant.zero + .seconds(30))
        renewals.add(id, at: .zero)
        renewals.add(other, at: .zero)
        renewals.add(other, at: resumed)
        #expect(renewals.takeCommands(at: resumed + DeferredRenewals.delay) == [.renewSession(other)])
    }

    @Test("a batch names each session once, and is bounded")
    func batch() {
        var renewals = DeferredRenewals()
        for _ in 0..<1_000 { renewals.add(id, at: .zero) }
        #expect(!renewals.isFull)
        #expect(renewals.takeCommands(at: .zero) == [.renewSession(id)])
        #expect(renewals.takeCommands(at: .zero).isEmpty)
        for number in UInt64(0)..<256 { renewals.add(UniqueID(high: 1, low: number), at: .zero) }
        #expect(renewals.isFull)
    }
}

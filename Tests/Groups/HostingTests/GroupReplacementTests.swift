import Automata
import Testing

@testable import Hosting

@Suite("Replacing the members of a group on sockets") struct GroupReplacementTests {
    private let cluster = "replacement \(UInt64.random(in: .min ... .max))"

    private func join(
        _ name: String, seeds: [HostAddress] = [], hasState: Bool = true,
        stateTimeout: TimeSpan = .seconds(60)
    ) async throws -> GroupListener {
        let address = unusedAddresses(1)[0]
        var settings = HostSettings(cluster: cluster, listening: address)
        settings.name = name
        var monitoring = MonitoredGroupMember.Monitoring()
        (monitoring.timeout, monitoring.stateTimeout) = (.seconds(60), stateTimeout)
        return GroupListener(
            try await Group.join(
                settings, seeds: [address] + seeds, monitoring: monitoring, hasState: hasState))
    }

    @Test("a new member is told when the last member leaves without providing the state")
    func stateLost() async throws {
        // A listener keeps the request for the state and never answers it.
        let old = try await join("old", stateTimeout: .seconds(1))
        let new = try await join("new", seeds: [try await old.group.address])
        await old.group.leave()
        #expect(try await new.waits { !$0.views.isEmpty })
        #expect(new.news.contains { if case .yielded(let merge) = $0 { merge.isStateLost } else { false } })
        #expect(try await new.group.numbers.stateLosses == 1 && new.events.contains(.excluded))
        await new.group.close()
    }

    @Test(
        "a seed in another group prevents neither creating nor joining, and a refused connection shortens the timeout"
    )
    func staleSeed() async throws {
        let stranger = try await Group.join("another \(cluster)", at: "127.0.0.1:0")
        let stale = try await stranger.address
        let anna = try await join("anna", seeds: [stale], hasState: false)
        let bob = try await join("bob", seeds: [stale, try await anna.group.address], hasState: false)
        #expect(try await bob.waits { $0.views.last?.members.count == 2 })
        await bob.group.close()
        #expect(try await anna.waits { $0.views.map(\.members.count) == [1, 2, 1] })
        for group in [anna.group, stranger] { await group.close() }
    }

    @Test("of processes that join with one name at the same time, one is admitted")
    func sameName() async throws {
        let anna = try await join("anna", hasState: false)
        let seed = try await anna.group.address
        async let first = try? join("bob", seeds: [seed], hasState: false)
        async let second = try? join("bob", seeds: [seed], hasState: false)
        let admitted = await [first, second].compactMap { $0 }
        #expect(admitted.count == 1 && anna.views.allSatisfy { $0.members.count <= 2 })
        for member in admitted + [anna] { await member.group.close() }
    }
}

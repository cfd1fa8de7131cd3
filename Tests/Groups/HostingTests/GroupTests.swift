import Automata
import Glibc
import GroupCommunication
import Multicast
import NIOPosix
import Synchronization
import Testing

@testable import Hosting

/// Groups of processes that talk over loopback.
@Suite("A group on sockets", .serialized) struct GroupTests {
    private func settings(_ cluster: String = "test") -> HostSettings {
        HostSettings(cluster: cluster, listening: "127.0.0.1:0")
    }

    /// Among hundreds of tests one may wait for its turn longer than a member would.
    private var monitoring: MonitoredGroupMember.Monitoring {
        var monitoring = MonitoredGroupMember.Monitoring()
        monitoring.timeout = .seconds(2)
        return monitoring
    }

    private func members(_ count: Int, _ order: MulticastOrder) async throws -> [GroupListener] {
        var members: [GroupListener] = []
        for _ in 0..<count {
            var seeds: [HostAddress] = []
            if let first = members.first { seeds = [try await first.group.address] }
            let group = try await Group.join(
                settings(), seeds: seeds, member: .init(order: order), monitoring: monitoring)
            members.append(GroupListener(group))
        }
        for member in members { #expect(try await member.waits { $0.views.last?.members.count == count }) }
        return members
    }

    private func end(_ members: [GroupListener]) async {
        for member in members { await member.group.close() }
    }

    @Test("every member hears everything, in the order that was chosen", arguments: MulticastOrder.allCases)
    func orders(order: MulticastOrder) async throws {
        /// Of 4 to 36,000 bytes, so that some leave together, and many come in several pieces.
        @Sendable func text(_ index: Int, _ number: Int) -> String {
            "\(index) \(number)" + String(repeating: " \(number)", count: number % 5 == 0 ? number * 30 : 0)
        }
        let members = try await members(3, order)
        try await withThrowingTaskGroup { tasks in
            for (index, member) in members.enumerated() {
                tasks.addTask {
                    for number in 0..<300 { try await member.group.multicast(Payload(text(index, number))) }
                }
            }
            try await tasks.waitForAll()
        }
        for member in members { #expect(try await member.waits { $0.texts.count == 900 }) }
        for member in members {
            for index in 0..<3 {
                #expect(
                    member.texts.filter { $0.hasPrefix("\(index) ") } == (0..<300).map { text(index, $0) })
            }
            if order == .sequencer || order == .agreed { #expect(member.texts == members[0].texts) }
        }
        await end(members)
    }

    @Test("who crashes is missed, who leaves is heard out, and who comes is told who is there")
    func changes() async throws {
        let members = try await members(4, .agreed)
        await members[1].group.close()
        #expect(try await members[0].waits { $0.views.last?.members.count == 3 })
        try await members[2].group.multicast(Payload("last words"))
        await members[2].group.leave()
        #expect(try await members[0].waits { $0.views.last?.members.count == 2 })
        #expect(members[0].texts == ["last words"])
        let seed = try await members[3].group.address
        let late = GroupListener(
            try await Group.join(
                settings(), seeds: [seed], member: .init(order: .agreed), monitoring: monitoring))
        try await late.group.multicast(Payload("hello"))
        for member in [members[0], members[3], late] {
            #expect(try await member.waits { $0.texts.last == "hello" })
            #expect(member.views.last == members[0].views.last && member.views.last?.members.count == 3)
        }
        await #expect(throws: HostError.hasStopped) { try await members[2].group.multicast(Payload("after")) }
        await end(members + [late])
    }

    @Test(
        "who joins is given the state, also a large one while others go on, and by another when the giver is gone"
    )
    func state() async throws {
        final class Count: Sendable {
            let bytes = Mutex(0)
            let answers = Atomic(true)
        }
        /// Counts the bytes that were delivered, which is as large a state as they are.
        @Sendable func keep(_ group: Group, _ count: Count) async {
            for await event in group.events {
                switch event {
                case .delivered(_, let payload): count.bytes.withLock { $0 += payload.count }
                case .state(let state): count.bytes.withLock { $0 = state.count }
                case .stateWanted(let question):
                    if count.answers.load(ordering: .relaxed) {
                        question.answer(Payload([UInt8](repeating: 1, count: count.bytes.withLock { $0 })))
                    }
                case .installed, .waits, .excluded: break
                }
            }
        }
        var (groups, counts): ([Group], [Count]) = ([], [])
        func join() async throws {
            let seeds = groups.isEmpty ? [] : [try await groups[0].address]
            let group = try await Group.join(
                settings(), seeds: seeds, member: .init(order: .agreed), monitoring: monitoring,
                hasState: true)
            let count = Count()
            groups.append(group)
            counts.append(count)
            Task { await keep(group, count) }
        }
        try await join()
        try await join()
        let megabyte = Payload([UInt8](repeating: 7, count: 1 << 20))
        for _ in 0..<20 { try await groups[0].multicast(megabyte) }
        // The oldest does not know what to answer any more, so that the next is asked.
        counts[0].answers.store(false, ordering: .relaxed)
        let (writer, small) = (groups[0], Payload([1]))
        let sending = Task { for _ in 0..<500 { try await writer.multicast(small) } }
        try await join()
        try await sending.value
        for _ in 0..<2_000 where counts.contains(where: { $0.bytes.withLock { $0 } != 20 << 20 + 500 }) {
            try await Task.sleep(for: .milliseconds(10))
        }
        #expect(counts.map { $0.bytes.withLock { $0 } } == [Int](repeating: 20 << 20 + 500, count: 3))
        for group in groups { await group.close() }
    }

    @Test("a member that does not read makes those wait who multicast, and is a member all the same")
    func slowReader() async throws {
        var monitoring = monitoring
        monitoring.progressTimeout = .seconds(600)
        let writer = GroupListener(try await Group.join(settings(), seeds: [], monitoring: monitoring))
        let seed = try await writer.group.address
        let slow = try await Group.join(settings(), seeds: [seed], monitoring: monitoring)
        let sent = Atomic<Int>(0)
        let payload = Payload([UInt8](repeating: 7, count: 1 << 20))
        let sending = Task {
            while !Task.isCancelled {
                try await writer.group.multicast(payload)
                sent.add(1, ordering: .relaxed)
            }
        }
        // Long enough for signs of life to be missed.
        try await Task.sleep(for: .seconds(4))
        var before = -1
        for _ in 0..<20 where sent.load(ordering: .relaxed) != before {
            before = sent.load(ordering: .relaxed)
            try await Task.sleep(for: .seconds(1))
        }
        // For a second nothing more was taken.
        #expect(sent.load(ordering: .relaxed) == before && writer.views.last?.members.count == 2)
        let (blocked, reader) = (before, GroupListener(slow))
        #expect(try await writer.waits { _ in sent.load(ordering: .relaxed) > blocked + 20 })
        sending.cancel()
        _ = await sending.result
        await end([writer, reader])
    }

    @Test(
        "a process that stands still is excluded, hears so when it goes on, and joins again under another name"
    )
    func frozen() async throws {
        var monitoring = monitoring
        monitoring.timeout = .milliseconds(500)
        let members = try await members(2, .fifo)
        let seed = try await members[0].group.address
        // A loop of its own, as the others are to go on.
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let frozen = GroupListener(
            try await Group.join(settings(), seeds: [seed], monitoring: monitoring, on: loops))
        for member in members { #expect(try await member.waits { $0.views.last?.members.count == 3 }) }
        let before = try await frozen.group.process
        loops.next().execute { sleep(5) }
        #expect(try await members[0].waits { $0.views.last?.members.count == 2 })
        try await members[0].group.multicast(Payload("without it"))
        #expect(try await frozen.waits { $0.events.contains(.excluded) })
        #expect(try await frozen.waits { $0.views.last?.members.count == 3 })
        #expect(try await frozen.group.process != before)
        try await frozen.group.multicast(Payload("back"))
        for member in members { #expect(try await member.waits { $0.texts == ["without it", "back"] }) }
        #expect(try await frozen.waits { $0.texts == ["back"] })
        await end(members + [frozen])
        try await loops.shutdownGracefully()
    }

    @Test("what is too large is refused where it is multicast")
    func tooLarge() async throws {
        var settings = settings()
        settings.payloadLimit = 100
        let group = try await Group.join(settings, seeds: [])
        try await group.multicast(Payload([UInt8](repeating: 1, count: 100)))
        await #expect(throws: HostError.tooLarge(101, limit: 100)) {
            try await group.multicast(Payload([UInt8](repeating: 1, count: 101)))
        }
        await group.close()
    }

    @Test("who has founded a group while another was out of reach joins that")
    func twoGroups() async throws {
        let places = unusedAddresses(2)
        func join(at place: HostAddress, _ seeds: [HostAddress]) async throws -> GroupListener {
            let settings = HostSettings(cluster: "test", listening: place)
            return GroupListener(try await Group.join(settings, seeds: seeds, monitoring: monitoring))
        }
        let lone = try await join(at: places[0], places)
        #expect(try await lone.waits { $0.views.last?.members.count == 1 })
        let other = try await join(at: places[1], [])
        let third = try await join(at: "127.0.0.1:0", [places[1]])
        #expect(try await lone.waits(40) { $0.views.last?.members.count == 3 })
        #expect(lone.events.contains(.excluded) && !other.events.contains(.excluded))
        await end([lone, other, third])
    }

    @Test("strangers are refused with a reason, and seeds that are not there with their names")
    func strangers() async throws {
        let first = try await Group.join(settings(), seeds: [])
        let seed = try await first.address
        await #expect(throws: HostError.refused(seed, #"the peer belongs to "test", not "other""#)) {
            try await Group.join(settings("other"), seeds: [seed])
        }
        let reason =
            #""test" has fifo order, reliable multicast and no state, "#
            + "not agreed order, reliable multicast and a state"
        await #expect(throws: HostError.refused(seed, reason)) {
            try await Group.join(settings(), seeds: [seed], member: .init(order: .agreed), hasState: true)
        }
        await first.close()
    }
}

import Automata
import Glibc
import NIOCore
import NIOPosix
import Testing

@testable import Hosting

/// Founding, founding again and merging over loopback; `test_group_faults.py` does it over networks that are cut.
@Suite("Groups on sockets that come together") struct GroupReunionTests {
    /// Of their own for each test, as those that are apart ask at addresses that another test may have by
    /// then.
    private let cluster = "reunion \(UInt64.random(in: .min ... .max))"

    private func join(
        _ name: String, at place: HostAddress = "127.0.0.1:0", seeds: [HostAddress] = [],
        hasState: Bool = false,
        _ change: (inout HostSettings) -> Void = { _ in }
    ) async throws -> GroupListener {
        var settings = HostSettings(cluster: cluster, listening: place)
        settings.name = name
        change(&settings)
        var monitoring = MonitoredGroupMember.Monitoring()
        // Among hundreds of tests one may wait for its turn longer than a member would.
        monitoring.timeout = .seconds(2)
        return GroupListener(
            try await Group.join(settings, seeds: seeds, monitoring: monitoring, hasState: hasState))
    }

    private func end(_ members: GroupListener...) async {
        for member in members { await member.group.close() }
    }

    @Test(
        "two found a group while the first of the list is down, and where they name only each other",
        arguments: [true, false])
    func withoutTheFirst(shareList: Bool) async throws {
        let places = unusedAddresses(3)
        async let one = join("bob", at: places[1], seeds: shareList ? places : [places[2]])
        async let other = join("carol", at: places[2], seeds: shareList ? places : [places[1]])
        let (bob, carol) = try await (one, other)
        for member in [bob, carol] { #expect(try await member.waits { $0.views.last?.members.count == 2 }) }
        await end(bob, carol)
    }

    @Test("the older of two crashes and comes back: the other founds the group again, and sends what waited")
    func foundsAnew() async throws {
        let places = unusedAddresses(2)
        let anna = try await join("anna", at: places[0], seeds: places)
        let bob = try await join("bob", at: places[1], seeds: places)
        #expect(try await bob.waits { $0.views.last?.members.count == 2 })
        await anna.group.close()
        #expect(try await bob.waits { $0.events.last == .waits(true) })
        #expect(try await bob.group.submit(Payload("meanwhile")) == 1)
        let back = try await join("anna", at: places[0], seeds: places)
        #expect(try await bob.waits { $0.views.map(\.number).suffix(3) == [2, 3, 4] })
        #expect(
            bob.texts == ["meanwhile"] && bob.events.contains(.waits(false))
                && !bob.events.contains(.excluded))
        await end(bob, back)
    }

    @Test("who is told to go on does so alone")
    func goesOn() async throws {
        let anna = try await join("anna")
        let bob = try await join("bob", seeds: [try await anna.group.address])
        #expect(try await bob.waits { $0.views.last?.members.count == 2 })
        await anna.group.close()
        #expect(try await bob.waits { $0.events.last == .waits(true) })
        #expect(try await bob.group.numbers.isWaiting)
        try await bob.group.goOn()
        #expect(try await bob.waits { $0.views.last?.members.count == 1 })
        let numbers = try await bob.group.numbers
        #expect(!numbers.isWaiting && numbers.foundings == 1 && numbers.members == 1)
        await end(bob)
    }

    @Test(
        "of two groups the younger yields, unless it has precedence, and is told what it has lost",
        arguments: [0, 1] as [UInt64])
    func yields(precedence: UInt64) async throws {
        let places = unusedAddresses(2)
        let older = try await join("anna", at: places[0], seeds: places)
        try await older.group.multicast(Payload("a"))
        let younger = try await join("bob", at: places[1]) { $0.precedence = precedence }
        try await younger.group.multicast(Payload("b"))
        for member in [older, younger] {
            #expect(try await member.waits { $0.views.last?.members.count == 2 })
        }
        let told = [older, younger].map { member in
            member.news.compactMap { news in
                switch news {
                case .event(.excluded): "excluded"
                case .yielded: "yielded"
                case .lost(let numbers): "lost \(numbers)"
                default: nil
                }
            }
        }
        #expect(
            told[Int(precedence)] == [] && told[1 - Int(precedence)] == ["excluded", "yielded", "lost 1...1"])
        await end(older, younger)
    }

    @Test("who is given no state is told so")
    func lacksState() async throws {
        let anna = try await Group.join(cluster, at: "127.0.0.1:0", hasState: true)
        let declining = Task { for await _ in anna.events {} }
        let bob = try await join("bob", seeds: [try await anna.address], hasState: true)
        #expect(try await bob.waits { if case .lacksState = $0.news.last { true } else { false } })
        await end(bob)
        await anna.close()
        await declining.value
    }

    @Test("errors name the address, a name that does not resolve, and a name that a member has")
    func errors() async throws {
        let anna = try await join("anna")
        let (address, places) = (try await anna.group.address, unusedAddresses(1))
        let bob = try await join("bob", seeds: [address])
        // By way of another member.
        await #expect(
            throws: HostError.refused(address, #"the member name "anna" is already in use"#)
        ) {
            try await join("anna", seeds: [try await bob.group.address])
        }
        let taken = await #expect(throws: IOError.self) { try await join("carol", at: address) }
        #expect(taken?.errnoCode == EADDRINUSE && taken?.description.contains("\(address)") == true)
        // No name server is asked for a name with an empty label.
        let seeds = [places[0], HostAddress("no..name", 7000)]
        let absent = await #expect(throws: HostError.nobodyAnswers(seeds)) {
            try await join("carol", seeds: seeds)
        }
        #expect(
            absent?.description.contains("\(places[0]), no..name:7000 (the name does not resolve") == true)
        await end(anna, bob)
    }

    @Test("who keeps only the events stays a member, and no longer")
    func onlyEvents() async throws {
        let anna = try await join("anna")
        var events: GroupEvents? = try await Group.join(
            cluster, at: "127.0.0.1:0", seeds: [anna.group.address]
        ).events
        try await anna.group.multicast(Payload("still there?"))
        let heard = await events?.first { if case .delivered = $0 { true } else { false } }
        #expect(heard != nil)
        events = nil
        #expect(try await anna.waits { $0.views.map(\.members.count) == [1, 2, 1] })
        await end(anna)
    }

    @Test("members say who they are, send to one in order, and call one")
    func direct() async throws {
        let anna = try await join("anna") { ($0.role, $0.tags) = ("cache", ["zone": "süd", "": "="]) }
        let bob = try await join("bob", seeds: [HostAddress("localhost", try await anna.group.address.port)])
        #expect(try await bob.waits { !$0.views.isEmpty })
        let profiles = await bob.group.profiles(of: bob.views[0])
        #expect(profiles.map(\.name) == ["anna", "bob"] && profiles.map(\.role) == ["cache", ""])
        #expect(
            try await profiles[0].address == anna.group.address
                && profiles[0].tags == ["zone": "süd", "": "="])
        let (first, me) = (profiles[0].process, profiles[1].process)
        let texts = ["one", String(repeating: "two", count: 1 << 20), "three"]
        for text in texts { try await bob.group.send(Payload(text), to: first) }
        #expect(try await bob.group.call(first, with: Payload("hello")) == Payload("HELLO"))
        #expect(
            anna.news.compactMap { if case .message(let text, from: me) = $0 { "\(text)" } else { nil } }
                == texts)
        #expect(try await bob.group.call(me, with: Payload("myself")) == Payload("MYSELF"))
        func failure(_ member: ProcessID, _ text: String, within limit: Duration = .seconds(30)) async
            -> GroupError.Code?
        {
            await #expect(throws: GroupError.self) {
                try await bob.group.call(member, with: Payload(text), within: limit)
            }?.code
        }
        #expect(await failure(first, "") == .unanswered)
        #expect(await failure(ProcessID(5), "who?") == .gone)
        // It reads nothing.
        let carol = try await Group.join(cluster, at: "127.0.0.1:0", seeds: [profiles[1].address])
        #expect(try await bob.waits { $0.views.last?.members.count == 3 })
        let deaf = try await carol.process
        #expect(await failure(deaf, "there?", within: .milliseconds(100)) == .timedOut)
        await carol.close()
        #expect(await failure(deaf, "there?") == .gone)
        await end(anna, bob)
    }

    @Test("what is urgent and much goes on a connection of its own, so that no sign of life waits behind it")
    func freight() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let (sizes, settings) = (
            loop.makePromise(of: [Int].self), HostSettings(cluster: cluster, listening: "127.0.0.1:0")
        )
        let hosts = try await loop.submit {
            let hosts = (0..<2).map { _ in SocketHost(settings, protocolVersion: 1, on: loop) }
            var heard: [Int] = []
            hosts[1].onMessage = { bytes, _ in
                heard.append(bytes.readableBytes)
                if heard.count == 2 { sizes.succeed(heard) }
            }
            for host in hosts {
                host.takeName()
                host.onInquiry = { _ in nil }
            }
            return NIOLoopBound(hosts, eventLoop: loop)
        }.get()
        try await loop.flatSubmit { hosts.value[1].listen() }.get()
        loop.execute {
            let (sender, receiver) = (hosts.value[0], hosts.value[1])
            sender.learn([receiver.ownEntry])
            for size in [15 << 20, 1] {
                var form = ByteForm()
                form.append(Payload([UInt8](repeating: 0, count: size)))
                sender.send(ByteBuffer(framing: .message, form), to: receiver.me, .urgent)
            }
        }
        #expect(try await sizes.futureResult.get() == [8 + 1, 8 + 15 << 20])
        try await loop.flatSubmit { hosts.value[0].stop().flatMap { hosts.value[1].stop() } }.get()
    }
}

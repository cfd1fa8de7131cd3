import Automata
import NIOCore
import NIOPosix
import PeerLinks
import Synchronization
import Testing

@testable import GroupCommunication
@testable import Hosting

@Suite("Joining through seeds") struct HostedMemberTests {
    /// Notes whom it is to ask, and is never taken in.
    private final class Lodger: Resident, Sendable {
        let asked = Mutex<[[ProcessID]]>([])

        func join(_ contacts: [ProcessID], _ lineage: Lineage) { asked.withLock { $0.append(contacts) } }
        func onRenamed(isLeftBehind: Bool) {}
        func found(_ lineage: Lineage, view: UInt64) {}
        func askToLeave() {}
        func onWaiting() {}
        func onObserved(_ observation: HostObservation) {}
        func onReplaced() {}
        func onSeedRole(_ role: SeedRole) {}
        var mayJoin: Bool { true }
        var holding: (kept: KeptState?, isCurrent: Bool) { (nil, false) }
    }

    @Test("who is not taken in by those that it asks finds them under the names that they have by now")
    func seeksAnew() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let settings = HostSettings(cluster: "seeking", listening: "127.0.0.1:0")
        let lodger = Lodger()
        func contacts(_ number: Int) async throws -> [ProcessID]? {
            for _ in 0..<1500 where lodger.asked.withLock({ $0.count < number }) {
                try await Task.sleep(for: .milliseconds(10))
            }
            return lodger.asked.withLock { $0.count < number ? nil : $0[number - 1] }
        }
        // Belongs to a group, and takes nobody in.
        let seed = try await loop.submit {
            let host = SocketHost(settings, protocolVersion: 1, on: loop)
            host.onInquiry = { [unowned host] _ in
                var standing = Standing(host.me, name: "")
                (standing.stage, standing.hasState) = (.going, true)
                standing.lineage = Lineage(origin: 1, generation: 0, founder: ProcessID(1))
                return standing
            }
            return NIOLoopBound(host, eventLoop: loop)
        }.get()
        func rename() async throws -> ProcessID {
            try await loop.submit {
                seed.value.takeName()
                return seed.value.me
            }.get()
        }
        try await loop.flatSubmit { seed.value.listen() }.get()
        let before = try await rename()
        let member = try await loop.submit {
            let member = HostedMember(SocketHost(settings, protocolVersion: 1, on: loop))
            member.resident = lodger
            _ = member.join(through: [seed.value.address])
            return NIOLoopBound(member, eventLoop: loop)
        }.get()
        #expect(try await contacts(1) == [before])
        let now = try await rename()
        #expect(try await contacts(2) == [now])
        try await loop.flatSubmit { member.value.close().flatMap { seed.value.stop() } }.get()
    }

    @Test("a name stands for all its addresses, of one kind, and is looked up anew")
    func names() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let pods = Mutex<[HostAddress]>(["10.0.0.1:7"])
        let seeds = try await loop.submit {
            let seeds = Seeds(["pods.example:7", "10.0.0.9:7"], on: loop) { given in
                Seeds.Resolved(given: given, addresses: pods.withLock { $0 })
            }
            return NIOLoopBound(seeds, eventLoop: loop)
        }.get()
        func resolved() async throws -> [Seeds.Resolved] {
            let promise = loop.makePromise(of: [Seeds.Resolved].self)
            loop.execute { seeds.value.resolve(isCalm: false, then: promise.succeed) }
            return try await promise.futureResult.get()
        }
        #expect(try await resolved().map(\.addresses) == [["10.0.0.1:7"], ["10.0.0.9:7"]])
        pods.withLock { $0 += ["10.0.0.2:7", "[fd00::2]:7"] }
        let pod = try await resolved()[0]
        #expect(pod.addresses(ofWhichAnswer: []) == ["10.0.0.1:7", "10.0.0.2:7"])
        #expect(pod.addresses(ofWhichAnswer: ["[fd00::2]:7"]) == ["[fd00::2]:7"])
        #expect(Seeds.lookUp("localhost:7").addresses.contains("127.0.0.1:7"))
    }

    @Test("what only this machine reaches is not told to others, and hearsay does not replace what was seen")
    func addresses() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let (known, seen) = try await loop.submit { () -> ([[String]], HostAddress?) in
            let host = SocketHost(
                HostSettings(cluster: "addresses", listening: "127.0.0.1:0"), protocolVersion: 1, on: loop)
            let near = HostEntry(ProcessID(1), at: "127.0.0.1:7001", name: "near")
            let far = HostEntry(ProcessID(2), at: "10.0.0.2:7001", name: "far")
            host.learn([near, far])
            host.hear(of: [HostEntry(ProcessID(2), at: "172.17.0.1:7001", name: "far")])
            let told = ["127.0.0.1:7003", "10.0.0.3:7001"].map { (address: HostAddress) -> [String] in
                let caller = HostEntry(ProcessID(3), at: address, name: "caller")
                let hello = HostHello(
                    cluster: "addresses", protocolVersion: 1, terms: "", sender: caller, receiver: nil,
                    lane: .inquiry)
                guard case .taken(_, _, let known) = host.onHello(hello) else { return [] }
                return known.map(\.name)
            }
            return (told, host.address(of: ProcessID(2)))
        }.get()
        #expect(known == [["near", "far"], ["far"]] && seen == "10.0.0.2:7001")
    }

    @Test(
        "heartbeats follow the shortest timeout in the view, and the default for a member that announces none"
    )
    func heartbeats() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let intervals = try await loop.submit { () -> [TimeSpan?] in
            let host = SocketHost(
                HostSettings(cluster: "heartbeats", listening: "127.0.0.1:0"), protocolVersion: 1, on: loop)
            var monitoring = MonitoredGroupMember.Monitoring()
            monitoring.timeout = .seconds(4)
            host.neededHeartbeat = monitoring.neededHeartbeat
            var hasty = HostEntry(ProcessID(1), at: "127.0.0.1:1", name: "hasty")
            hasty.about.heartbeat = .milliseconds(300)
            var frame = ByteBuffer(framing: hasty)
            frame.moveReaderIndex(forwardBy: 4)
            host.learn([
                try frame.read(), HostEntry(ProcessID(2), at: "127.0.0.1:2", name: "default"),
            ])
            return [host.me, ProcessID(1), ProcessID(2)].map { host.observe([host.me, $0]).heartbeat }
        }.get()
        #expect(intervals == [.milliseconds(800), .milliseconds(300), .milliseconds(100)])
    }

    @Test("repeated stalls delay a member ever longer, until it has been healthy for a while")
    func backoff() {
        var backoff = RejoinBackoff(progressTimeout: .seconds(10))
        let delays = [0, 20, 60, 120, 220, 400, 2000].map {
            backoff.onExcluded(at: .zero + .seconds($0)).wholeSeconds
        }
        #expect(delays == [0, 20, 40, 80, 160, 160, 0])
    }

    @Test("who greets and never belongs is forgotten, and members are not")
    func strangers() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        var settings = HostSettings(cluster: "strangers", listening: "127.0.0.1:0")
        settings.times = LinkTimes(electionTimeout: .milliseconds(20))
        let entries = (1...100).map { HostEntry(ProcessID($0), at: "127.0.0.1:1", name: "") }
        let member = try await loop.submit { [settings] in
            let member = HostedMember(SocketHost(settings, protocolVersion: 1, on: loop))
            return NIOLoopBound(member, eventLoop: loop)
        }.get()
        // In one turn, as strangers are forgotten soon.
        let greeted = try await loop.submit {
            _ = member.value.join(through: [])
            member.value.onInstalled(View(number: 1, members: [member.value.host.me, ProcessID(7)]))
            member.value.host.learn(entries)
            return member.value.host.others.count
        }.get()
        func others() async throws -> [ProcessID] { try await loop.submit { member.value.host.others }.get() }
        #expect(greeted == 100)
        for _ in 0..<1500 where try await others().count > 1 { try await Task.sleep(for: .milliseconds(10)) }
        #expect(try await others() == [ProcessID(7)])
        try await loop.flatSubmit { member.value.close() }.get()
    }
}

import Automata
import Lifecycle
import Paxos
import Replica
import Testing

@Suite("Contacts from a running cluster") struct ClusterContactTests {
    private static let now: Int64 = FormationStamp.earliestMilliseconds + 1_000_000
    private static let own = JoinCandidate(name: "a", peerURLs: ["http://a:2380"])
    private let recipient = ClusterContact.Recipient(
        clusterID: 10, memberID: ProcessID(1),
        settings: ClusterContact.Settings(token: 7, member: own, bootstrapList: ["http://all:2380"]))

    private func nonce(age: Int64) -> UInt64 {
        FormationStamp.nonce(unixMilliseconds: Self.now - age, isDeliberate: false, random: .max)
    }

    private func contact(
        cluster: UInt64 = 10, formation: UInt64 = 99, sender: UInt64 = 2, receiver: UInt64 = 1,
        expected: ClusterContact.Settings? = nil
    ) -> ClusterContact {
        ClusterContact(
            clusterID: cluster, formation: formation, sender: ProcessID(sender),
            receiver: ProcessID(receiver),
            expected: expected)
    }

    @Test("a contact concerns a server by its IDs, its name or its list, but not by its address alone")
    func relation() {
        func concerns(token: UInt64 = 7, member: JoinCandidate? = nil, list: [String] = []) -> Bool {
            let expected = ClusterContact.Settings(token: token, member: member, bootstrapList: list)
            return contact(cluster: 11, receiver: 5, expected: expected).concerns(recipient)
        }
        #expect(contact(cluster: 11).concerns(recipient) && contact(receiver: 5).concerns(recipient))
        #expect(!contact(cluster: 11, receiver: 5).concerns(recipient))
        #expect(concerns(member: Self.own) && concerns(list: ["http://all:2380"]))
        #expect(!concerns() && !concerns(token: 8, member: Self.own, list: ["http://all:2380"]))
        #expect(
            !concerns(member: JoinCandidate(name: "b", peerURLs: Self.own.peerURLs), list: ["http://b:2380"]))
    }

    @Test("a formation says how it was made even if the clock is not set, but then has no time")
    func stampOfUnsetClock() {
        func nonce(_ time: Int64, isDeliberate: Bool = false, random: UInt64 = .max) -> UInt64 {
            FormationStamp.nonce(unixMilliseconds: time, isDeliberate: isDeliberate, random: random)
        }
        for time: Int64 in [-1, 5, .max] {
            #expect(FormationStamp.isDeliberate(nonce: nonce(time)) == false)
            #expect(FormationStamp.isDeliberate(nonce: nonce(time, isDeliberate: true)) == true)
            #expect(FormationStamp(nonce: nonce(time)) == nil)
            // The times of such a clock repeat, so the upper random bits must count too.
            #expect(nonce(time, random: 1 << 20) != nonce(time, random: 1 << 21))
        }
        #expect(FormationStamp.isDeliberate(nonce: 99) == nil)
        #expect(FormationStamp(nonce: nonce(Self.now))?.unixMilliseconds == Self.now)
    }

    @Test("a formation is stamped when it is made, however long its founder has waited")
    func stampOfFormation() throws {
        var settings = Founding.Settings(
            process: ProcessID(1), disk: DiskID(1), members: [ProcessID(1), ProcessID(2)],
            nonce: nonce(age: 5_000))
        settings.stampedAt = .zero
        var founding = Founding(settings: settings)
        var outputs: [Founding.Output] = []
        founding.step(
            .received(.empty(disk: DiskID(2), asking: DiskID(1)), from: ProcessID(2)),
            at: Instant.zero + .seconds(5), into: &outputs)
        #expect(try #require(founding.formation).nonce == nonce(age: 0))
    }

    @Test("an empty server listens for the whole time, also after a stall, and then bootstraps or rejoins")
    func listening() {
        var core = BootstrapGuard(own: recipient, initialMembers: [ProcessID(3)], listeningTime: .seconds(1))
        func decide(_ milliseconds: UInt64) -> BootstrapGuard.Decision {
            core.decide(at: Instant.zero + .milliseconds(milliseconds))
        }
        let decisions: [BootstrapGuard.Decision] = [0, 5_000, 5_300, 5_600, 5_700].map(decide)
        #expect(decisions == [.listen, .listen, .listen, .listen, .proceed])
        core.receive(contact(cluster: 11, receiver: 5))
        #expect(decide(6_000) == .proceed)
        core.receive(contact())
        #expect(decide(6_000) == .rejoin(contact()))
        core.receive(contact(sender: 3))
        #expect(decide(6_000) == .proceed)
    }
}

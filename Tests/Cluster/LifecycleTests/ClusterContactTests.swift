import Automata
import Paxos
import Replica
import Testing

@testable import Member

@Suite("Contacts from a running cluster") struct ClusterContactTests {
    private static let now: Int64 = FormationStamp.earliestMilliseconds + 1_000_000
    private static let own = JoinCandidate(name: "a", peerURLs: ["http://a:2380"])
    private let recipient = ClusterContact.Recipient(
        clusterID: 10, memberID: ProcessID(1),
        settings: ClusterContact.Settings(token: 7, member: own, bootstrapList: ["http://all:2380"]))

    private func nonce(age: Int64, isDeliberate: Bool = false) -> UInt64 {
        FormationStamp.nonce(unixMilliseconds: Self.now - age, isDeliberate: isDeliberate, random: .max)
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

    private func stops(_ own: UInt64, by other: UInt64, members: [UInt64] = [1]) -> Bool {
        contact(formation: other).supersedes(
            recipient, formation: own, members: members.map { ProcessID($0) }, unixMilliseconds: Self.now)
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

    @Test("only the later of two formations stops, and only if it began empty")
    func precedence() {
        #expect(stops(nonce(age: 1), by: nonce(age: 2)))
        #expect(stops(nonce(age: 1), by: nonce(age: 2, isDeliberate: true)))
        #expect(!stops(nonce(age: 2), by: nonce(age: 1)) && !stops(nonce(age: 1), by: nonce(age: 1)))
        #expect(!stops(nonce(age: 2), by: nonce(age: 1, isDeliberate: true)))
        #expect(!stops(nonce(age: 1, isDeliberate: true), by: nonce(age: 2)))
        #expect(!stops(nonce(age: 1), by: nonce(age: 2), members: [1, 2]))
    }

    @Test("a stamp from the future stops only a server that has bootstrapped alone")
    func wrongClock() {
        let future = nonce(age: -3_600_000)
        #expect(stops(nonce(age: 1), by: future))
        #expect(!stops(nonce(age: 1), by: nonce(age: -60_000)))
        #expect(!stops(nonce(age: 1), by: future, members: [1, 3]))
        #expect(!stops(nonce(age: 1, isDeliberate: true), by: future))
        #expect(!stops(future, by: future))
    }

    @Test("a formation of an earlier release is older than any other, and never stops")
    func earlierReleases() {
        #expect(stops(nonce(age: 1), by: .max) && stops(nonce(age: 1), by: 0))
        #expect(!stops(.max, by: nonce(age: 1)) && !stops(99, by: 98))
        #expect(!stops(nonce(age: -2 * 86_400_000), by: 98))
        #expect(FormationStamp.nonce(unixMilliseconds: 5, isDeliberate: false, random: 99) == 99)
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

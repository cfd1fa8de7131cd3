import Automata
import Member
import Testing

@testable import Runtime

@Suite("Who the members are, as others tell it") struct RosterTests {
    private func roster(epoch: UInt64, _ members: [(UInt64, String)]) -> Roster {
        var roster = Roster()
        (roster.clusterID, roster.formation, roster.epoch) = (7, 8, epoch)
        roster.members = members.map {
            Identity.Member(id: ProcessID($0.0), name: "n\($0.0)", peerURLs: [$0.1], isLearner: $0.0 > 3)
        }
        roster.removed = [ProcessID(9)]
        return roster
    }

    @Test("it is read back as it was written, and only so")
    func coding() throws {
        for roster in [Roster(), roster(epoch: 3, [(1, "http://h1:1"), (4, "http://h4:1")])] {
            var bytes: [UInt8] = []
            roster.encode(into: &bytes)
            #expect(try bytes.withUnsafeBytes { try Roster(decoding: $0) } == roster)
            #expect(throws: PeerProtocolError.self) {
                try bytes.dropLast().withUnsafeBytes { _ = try Roster(decoding: $0) }
            }
            #expect(throws: PeerProtocolError.self) {
                try (bytes + [0]).withUnsafeBytes { _ = try Roster(decoding: $0) }
            }
        }
    }
}

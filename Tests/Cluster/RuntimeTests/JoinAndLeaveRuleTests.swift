import Coordination
import Lifecycle
import Member
import Testing

@testable import Runtime

@Suite("Rules for joining and leaving") struct JoinAndLeaveRuleTests {
    private func objection(voters: UInt64, reached: [UInt64], withoutVote: [UInt64] = [], own: UInt64 = 1)
        -> String?
    {
        var status = ServiceStatus()
        status.memberID = own
        status.members = (1...voters + 1).map {
            ServiceMember(id: $0, name: "m\($0)", peerURLs: [], clientURLs: [], isLearner: $0 > voters)
        }
        (status.reachedMembers, status.membersWithoutVote) = (reached, withoutVote)
        return MembershipRules.objection(toLeaving: status)
    }

    @Test("a voter leaves only if the other voters have a quorum")
    func leaving() {
        #expect(objection(voters: 1, reached: [2]) == "it is the last voting member of the cluster")
        #expect(objection(voters: 2, reached: [2]) == nil)
        #expect(objection(voters: 3, reached: [2, 4])?.hasSuffix("first: m3") == true)
        #expect(objection(voters: 3, reached: [2, 3], withoutVote: [2])?.hasSuffix("first: m2") == true)
        #expect(objection(voters: 4, reached: [2, 3]) == nil)
        #expect(objection(voters: 3, reached: [], own: 4) == nil)
    }

    @Test("a leader adds no member that would be unreachable or get its data without TLS")
    func addresses() {
        #expect(MemberAdmission.objection(to: ["https://10.0.0.2:1"], by: ["https://10.0.0.1:1"]) == nil)
        #expect(MemberAdmission.objection(to: ["http://127.0.0.2:1"], by: ["http://localhost:1"]) == nil)
        #expect(MemberAdmission.objection(to: ["http://10.0.0.2:1"], by: ["https://10.0.0.1:1"]) != nil)
        #expect(MemberAdmission.objection(to: ["http://localhost:1"], by: ["http://10.0.0.1:1"]) != nil)
        #expect(MemberAdmission.objection(to: ["http://127.0.0.1:1"], by: ["http://127.0.0.1:0"]) != nil)
    }

    @Test("a join request keeps its content, and one that could forge a log line is refused")
    func requests() throws {
        func decoded(name: String, url: String) throws -> Bool {
            var report = BootstrapAgreement.Report(
                candidate: JoinCandidate(name: name, peerURLs: [url]), token: 7, expected: 3)
            (report.proposal, report.contacts) = ([report.candidate], [url])
            let request = JoinRequest(report: report, clusterID: 9)
            var bytes: [UInt8] = []
            request.encode(into: &bytes)
            return try bytes.withUnsafeBytes { try JoinRequest(decoding: $0) } == request
        }
        #expect(try decoded(name: "a", url: "http://a:1"))
        for (name, url) in [("a\nb", "http://a:1"), ("", "http://a:1"), ("a", "a")] {
            #expect(throws: PeerProtocolError.self) { try decoded(name: name, url: url) }
        }
    }
}

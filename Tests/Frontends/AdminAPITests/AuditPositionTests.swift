import Testing

@testable import AdminAPI

@Suite("The position of an audit log") struct AuditPositionTests {
    @Test("a log that ends within a revision continues with the rest of that revision")
    func partialRevision() {
        let partial: String = #"{"type": "change", "revision": 7, "partial": 2}"#
        #expect(AuditPosition(line: Array(partial.utf8)) == AuditPosition(revision: 6, furtherEntries: 2))
        let complete: String = #"{"type": "change", "revision": 7}"#
        #expect(AuditPosition(line: Array(complete.utf8)) == AuditPosition(revision: 7))
    }
}

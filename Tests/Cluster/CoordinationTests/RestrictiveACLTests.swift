import Testing

@testable import Coordination

@Suite("ACLs that an anonymous backup must not pass") struct RestrictiveACLTests {
    private let ann = ClientIdentity("digest", "ann:hash")

    @Test("an ACL is restrictive if it hides the data, or gives somebody more than everybody")
    func restrictive() {
        #expect(TreeReader.isRestrictive([AccessEntry(.all, ann)]))
        #expect(TreeReader.isRestrictive([AccessEntry(.write, .anyone)]))
        #expect(TreeReader.isRestrictive([AccessEntry(.read, .anyone), AccessEntry(.write, ann)]))
    }

    @Test("an ACL that treats all clients alike and lets them read is not restrictive")
    func unrestrictive() {
        #expect(!TreeReader.isRestrictive(AccessEntry.open))
        #expect(!TreeReader.isRestrictive([AccessEntry(.read, .anyone)]))
        #expect(!TreeReader.isRestrictive([AccessEntry(.all, .anyone), AccessEntry(.all, ann)]))
    }
}

import Coordination
import Testing

@testable import ZooKeeperDialect

private func member(_ id: UInt64, _ name: String, _ url: String = "http://h:1") -> ServiceMember {
    ServiceMember(id: id, name: name, peerURLs: [url], clientURLs: [], isLearner: false)
}

@Suite struct MemberNumbersTests {
    @Test("members that a zoo.cfg has named keep its numbers")
    func named() {
        let numbers = MemberNumbers([member(9, "server.3"), member(5, "server.12"), member(7, "server.1")])
        #expect(numbers.all.map(\.number) == [1, 3, 12])
        #expect(numbers[9] == 3)
        #expect(numbers[8] == nil)
    }

    @Test(
        "whose name says no number, or the same as another's, has the next that is free",
        arguments: [("a", [1, 3]), ("server.x", [1, 3]), ("server.3", [1, 2])])
    func unnamed(name: String, expected: [Int]) {
        let numbers = MemberNumbers([member(9, "server.3"), member(5, name)])
        #expect(numbers.all.map(\.member.id) == [5, 9])
        #expect(numbers.all.map(\.number) == expected)
        let more = MemberNumbers([member(9, "a"), member(5, "b"), member(7, "server.2"), member(1, "c")])
        #expect(more.all.map(\.member.id) == [1, 7, 5, 9])
    }

    @Test(
        "a member's address is that of its first URL",
        arguments: [
            ("http://zoo1:2888", "zoo1", 2888), ("http://[::1]:2888/", "[::1]", 2888), ("zoo1", "zoo1", 0),
        ])
    func address(url: String, host: String, port: Int) {
        #expect(member(1, "a", url).peerAddress == (host, port))
    }
}

import Automata
import Testing

@testable import Multicast

@Suite("Agreed order at the end of a view") struct AgreedEndTests {
    @Test(
        "multicasts with every proposal come in the order of their ranks, as other members have delivered them"
    )
    func byRank() {
        let group = [1, 2, 3].map { ProcessID($0) }
        var order = AgreedOrder(process: group[2], group: group)
        var deliveries: [OrderedMulticast] = []
        // The first lacks its proposals, and holds the others back.
        for sender in group.reversed() { order.receive(Payload("x"), from: sender, into: &deliveries) }
        let proposals = Array((order.tell() ?? []).dropFirst())
        for member in group { order.receive(proposals: proposals, from: member, into: &deliveries) }
        #expect(deliveries.isEmpty)
        order.end(into: &deliveries)
        #expect(deliveries.map(\.id.sender) == [group[1], group[0], group[2]])
    }
}

import Coordination
import Testing

@Suite("The order of changes on a connection") struct ChangeOrderTests {
    private func places(_ order: inout ChangeOrder, _ count: Int) -> [[Int64]] {
        (0..<count).map { _ in
            let (number, predecessor) = order.next()
            return [number, predecessor]
        }
    }

    @Test("each follows the one that was asked for before it, whether that is answered or not")
    func inOrder() {
        var order = ChangeOrder()
        #expect(places(&order, 3) == [[1, 0], [2, 1], [3, 2]])
        order.onTurn(1)
        order.onTurn(2)
        #expect(places(&order, 1) == [[4, 3]])
        order.onTurn(4)
        #expect(places(&order, 1) == [[5, 4]])
    }

    @Test(
        "what was refused without a turn is followed by nobody, and those before it that are on their way still are"
    )
    func keptOut() {
        var order = ChangeOrder()
        #expect(places(&order, 4) == [[1, 0], [2, 1], [3, 2], [4, 3]])
        order.onTurn(1)
        order.onKeptOut(4)
        #expect(places(&order, 1) == [[5, 3]])
        order.onKeptOut(5)
        order.onKeptOut(3)
        #expect(places(&order, 1) == [[6, 2]])
        order.onTurn(2)
        order.onKeptOut(6)
        #expect(places(&order, 1) == [[7, 2]])
    }
}

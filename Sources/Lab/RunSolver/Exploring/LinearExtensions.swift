/// All orders of some items in which each follows its predecessors.
struct LinearExtensions: Continuations {
    let names: [String]
    let predecessors: [[Int]]

    var start: [Int] { [] }
    func key(of order: [Int]) -> [Int] { order }
    func outcome(of order: [Int]) -> String? {
        order.count == names.count ? order.map { names[$0] }.listed : nil
    }

    func successors(of order: [Int]) -> [[Int]] {
        names.indices.filter { !order.contains($0) && predecessors[$0].allSatisfy(order.contains) }.map {
            order + [$0]
        }
    }
}

/// The consistent cuts of a run, connected by single events. Each path from the first cut to the last is a linearization.
struct CutLattice {
    /// In ascending order of size.
    private var cuts: [[Int]]
    /// By cut, the events that can come next, and the cuts to which they lead.
    private var edges: [[(event: Int, cut: Int)]] = []
    private let clocks: ClockSolver

    /// Nil if the lattice has more edges than a search may take steps.
    init?(_ clocks: ClockSolver) {
        self.clocks = clocks
        cuts = [clocks.histories.map { _ in 0 }]
        var (places, steps): ([[Int]: Int], Int) = ([:], 0)
        while edges.count < cuts.count {
            let cut: [Int] = cuts[edges.count]
            var leaving: [(event: Int, cut: Int)] = []
            for (process, history) in clocks.histories.enumerated() where cut[process] < history.count {
                var next: [Int] = cut
                next[process] += 1
                guard zip(clocks.vectors[history[cut[process]]], next).allSatisfy(<=) else { continue }
                let place: Int = places[next] ?? cuts.count
                if places.updateValue(place, forKey: next) == nil { cuts.append(next) }
                leaving.append((history[cut[process]], place))
            }
            edges.append(leaving)
            steps += leaving.count
            guard steps <= clocks.run.text.searchLimit else { return nil }
        }
    }

    /// Nil if the number does not fit into an `Int`.
    var pathCount: Int? {
        var counts: [Int] = cuts.indices.map { $0 == 0 ? 1 : 0 }
        for place in cuts.indices {
            for edge in edges[place] {
                guard counts[edge.cut] <= Int.max - counts[place] else { return nil }
                counts[edge.cut] += counts[place]
            }
        }
        return counts.last
    }

    /// Possibly and definitely, as Cooper and Marzullo define them, and stability.
    func answers(for predicate: GlobalPredicate, frontier: ([Int]) -> String) -> [Solution.Answer] {
        let holds: [Bool] = cuts.map(predicate.holds)
        // By cut, a path to it on which the predicate never holds.
        var avoiding: [Int: [Int]] = holds[0] ? [:] : [0: []]
        var reversal: String?
        for place in cuts.indices {
            for edge in edges[place] where !holds[edge.cut] {
                if avoiding[edge.cut] == nil, let path = avoiding[place] {
                    avoiding[edge.cut] = path + [edge.event]
                }
                if holds[place], reversal == nil {
                    reversal =
                        "It holds in \(frontier(cuts[place])), and \(clocks.names([edge.event])) makes it false."
                }
            }
        }
        let witness: String? = holds.firstIndex(of: true).map { ", such as \(frontier(cuts[$0]))" }
        let path: String? = avoiding[cuts.count - 1].map {
            "It never holds in the linearization \(clocks.names($0))."
        }
        return [
            .init(
                "Possibly \(predicate.text)", witness == nil ? "no" : "yes",
                "It holds in \(holds.count { $0 }) of the \(cuts.count) consistent cuts\(witness ?? "")."),
            .init(
                "Definitely \(predicate.text)", path == nil ? "yes" : "no",
                path ?? "Every linearization passes through a cut in which it holds."),
            .init(
                "\(predicate.text) is stable in this run", reversal == nil ? "yes" : "no",
                reversal ?? "No event of this run makes it false once it holds."),
        ]
    }
}

import Glibc
import RunSolver
import Simulation
import Testing

@Suite struct RandomRunTests {
    private static let runsOfEachKind = getenv("SYNOD_LONG_TESTS") == nil ? 80 : 1_500

    @Test("the solver agrees with the definitions on random runs", arguments: 0..<7)
    func agrees(kind: Int) throws {
        let generators: [(inout NaiveRun) -> Void] = [
            { $0.clocks() }, { $0.snapshot() }, { $0.orders() }, { $0.totalOrders() }, { $0.views() },
            { $0.paxos() }, { $0.rounds() },
        ]
        var verdicts: [String: Set<String>] = [:]
        for seed in 0..<Self.runsOfEachKind {
            var naive = NaiveRun(random: SeededRandom(seed: UInt64(seed)))
            generators[kind](&naive)
            let text = naive.lines.joined(separator: "\n")
            let topics = Topic.allCases.filter { topic in
                naive.expected.keys.contains { $0.hasPrefix(topic.rawValue) }
            }
            var found: [String: String] = [:]
            for section in try Solution(text, topics: topics).sections {
                for answer in section.answers {
                    found["\(section.topic.rawValue) \(answer.question)"] = answer.value
                }
            }
            let missed = naive.expected.filter { found[$0.key] != $0.value }
            try #require(missed.isEmpty && !topics.isEmpty, "seed \(seed):\n\(text)")
            for (question, value) in naive.expected where ["yes", "no"].contains(value) {
                verdicts[question, default: []].insert(value)
            }
        }
        #expect(verdicts.values.allSatisfy { $0.count == 2 }, "a verdict never varies: \(verdicts)")
    }
}

import Testing

/// The short form of `make fuzz`: the same targets, without coverage feedback.
@Suite("Seeded fuzzing") struct SeededFuzzTests {
    private static let inputsPerTarget: Int = 500

    @Test(
        "each parser accepts its seeds and survives mutations of them", arguments: FuzzTarget.all.map(\.name))
    func mutations(name: String) throws {
        let target = try #require(FuzzTarget.all.first { $0.name == name })
        let seeds = try target.seeds()
        for seed in seeds { try target.parse(seed) }
        var mutator = InputMutator(seed: 1)
        var accepted = 0
        for round in 0..<Self.inputsPerTarget {
            var input = seeds[round % seeds.count]
            for _ in 0...mutator.number(below: 2) { mutator.mutate(&input) }
            do {
                if try target.accepts(input), !seeds.contains(input) { accepted += 1 }
            } catch {
                Issue.record("\(error): \(input)")
                return
            }
        }
        // A checksum that stopped all mutated inputs would leave the parser behind it untested.
        #expect(0 < accepted && accepted < Self.inputsPerTarget)
    }
}

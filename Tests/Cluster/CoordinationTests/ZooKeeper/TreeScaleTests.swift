import Coordination
import Testing

/// What it costs is counted in steps of the store, which are the same on every machine.
@Suite("Large directories and large commands of the tree") struct TreeScaleTests {
    private static let children = 6000

    private func fill(_ tree: TreeHarness, _ parent: String) throws {
        try tree.create(parent)
        for start in stride(from: 0, to: Self.children, by: 1000) {
            let operations = (start..<start + 1000).map { TreeOperation.create("\(parent)/\($0)", "x") }
            #expect(try tree.change(operations).refusal == nil)
        }
    }

    @Test("one child of many comes, goes and is counted without a walk over the others")
    func children() throws {
        let tree = try TreeHarness()
        try fill(tree, "/large")
        let costs = StepCount()
        func read<R>(_ body: (TreeReader) throws -> R) throws -> R {
            costs.steps = 0
            return try tree.space.store.read { try body(TreeReader(CountingReader($0, costs))) }
        }
        #expect(try read { try $0.node(at: bytes("/large"))?.stat.childCount } == 6000)
        #expect(costs.steps < 5)
        // A part of the stretches at the ends is walked over.
        #expect(try read { try $0.descendantCount(of: bytes("/large")) } == 6000)
        #expect(costs.steps < 3000)
        #expect(try read { try $0.totals().nodes } == 6005)
        #expect(costs.steps < 3000)
        var listed = 0
        try read {
            try $0.visitChildren(of: bytes("/large")) { _ in
                listed += 1
                return true
            }
        }
        #expect(listed == 6000 && costs.steps < 6010)

        let client = tree.client
        for operation: TreeOperation in [
            .delete(bytes("/large/7"), version: nil), .create("/large/7"),
            .setData(bytes("/large"), [], version: nil),
            .check(bytes("/large"), version: nil), .delete(bytes("/large"), version: nil),
        ] {
            costs.steps = 0
            var ledger = tree.space.ledger
            var consequences = Consequences()
            let command = TreeCommand.change(TreeChangeRequest([operation], by: client, at: 0)).command
            try tree.space.store.write {
                _ = try ledger.apply(command, in: CountingTransaction($0, costs), into: &consequences)
            }
            #expect(costs.steps < 60, "\(operation)")
        }
    }

    @Test("many operations in one command cost what as many commands do, each below another quota or not")
    func together() throws {
        let tree = try TreeHarness()
        for path in ["/q", "/zookeeper/quota/q"] { try tree.create(path) }
        try tree.create("/zookeeper/quota/q/zookeeper_limits", "countHardLimit=100000")
        let costs = StepCount()
        func steps(_ operations: [TreeOperation]) throws -> Int {
            var request = TreeChangeRequest(operations, by: tree.client, at: 0)
            request.enforcesQuotas = true
            let command = TreeCommand.change(request).command
            var ledger = tree.space.ledger
            var consequences = Consequences()
            costs.steps = 0
            let outcome = try tree.space.store.copy().write {
                try ledger.apply(command, in: CountingTransaction($0, costs), into: &consequences)
            }
            #expect((outcome as? TreeOutcome)?.refusal == nil)
            return costs.steps
        }
        let operations = (0..<1000).flatMap {
            [TreeOperation.create("/q/\($0)"), .create("/q/\($0)/x", "1")]
        }
        let one = try steps(Array(operations[..<2]))
        #expect(try steps(operations) < 1000 * one)
    }

    @Test("a small command cannot make history larger than there is room")
    func recorded() throws {
        let tree = try TreeHarness()
        let long = [
            AccessEntry(.all, .anyone),
            AccessEntry(.all, ClientIdentity("digest", "u:" + String(repeating: "x", count: 16_000))),
        ]
        try tree.create("/n", access: long)
        let set = TreeOperation.setData(bytes("/n"), [], version: nil)
        #expect(try tree.change([TreeOperation](repeating: set, count: 2000)).refusal == nil)
        let outcome = try tree.change([TreeOperation](repeating: set, count: 5000))
        #expect(outcome.refusal == .badArguments)
        #expect(try tree.stat("/n").version == 2000)
    }

    @Test("what takes long is left to whoever has the time")
    func allowance() throws {
        let tree = try TreeHarness()
        try tree.create("/q")
        for number in 0..<300 { try tree.create("/q/\(number)", kind: .ephemeral) }
        try tree.create("/zookeeper/quota/q")
        func isSpent(_ command: some SpaceCommand, units: Int) throws -> Bool {
            var ledger = tree.space.ledger
            var consequences = Consequences()
            do {
                try tree.space.store.copy().write {
                    _ = try ledger.apply(
                        command.command, in: $0, into: &consequences, within: WorkAllowance(units: units))
                }
                return false
            } catch is WorkAllowance.Spent {
                return true
            }
        }
        func change(_ operations: [TreeOperation]) -> TreeCommand {
            .change(TreeChangeRequest(operations, by: tree.client, at: 0))
        }
        #expect(try !isSpent(change([.create("/a")]), units: 0))
        let costly: [(any SpaceCommand, Int)] = [
            (change((0..<300).map { _ in .check(bytes("/q"), version: nil) }), 3000),
            (TreeCommand.closeSession(tree.client.session, attachment: 1), 3000),
            (FamilyLeaseExpiry(leases: [tree.client.session.lease(over: 1)]), 3000),
            (TreeCommand.collect((0..<300).map { bytes("/q/\($0)") }, at: 0), 3000),
            (change([.create("/zookeeper/quota/q/zookeeper_limits")]), 301),
        ]
        for (command, units) in costly {
            #expect(try !isSpent(command, units: units), "\(command)")
            #expect(try isSpent(command, units: units - 1), "\(command)")
        }
    }
}

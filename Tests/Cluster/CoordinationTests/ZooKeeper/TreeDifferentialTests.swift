import Coordination
import Testing

@Suite("The tree against a naive model") struct TreeDifferentialTests {
    @Test(
        "thousands of random commands have the outcomes, changes and nodes of the model, also after a restart",
        arguments: [1, 2, 3, 4] as [UInt64])
    func random(seed: UInt64) throws {
        var commands = RandomTreeCommands(seed: seed)
        var model = NaiveTree()
        var space = try SpaceHarness()
        for command in RandomTreeCommands.beginning {
            #expect(try space.apply(command.command) as? TreeOutcome == model.apply(command))
        }
        var refusals: [TreeRefusal: Int] = [:]

        for step in 1...2000 {
            let place = "seed \(seed) step \(step)"
            if commands.numbers.chance(2) {
                try space.put("key")
                model.skipRevision()
            }
            if commands.numbers.chance(2), let session = model.sessions.keys.min() {
                let lease = session.lease(over: model.sessions[session]!.attachment)
                try space.apply(FamilyLeaseExpiry(leases: [lease, LeaseID(-1, of: .tree)]).command)
                model.end(session)
            }
            let command = commands.command(after: model)
            let expected = model.apply(command)
            let outcome = try #require(try space.apply(command.command) as? TreeOutcome)
            try #require(outcome == expected, "\(place): \(command)")
            try #require(space.ledger.revision == model.revision, "\(place)")
            let changes = try space.events.filter { $0.space == .tree }.map { event in
                let change = try TreeChange(event)
                return NaiveTree.Change(
                    kind: change.kind, path: text(change.path), access: change.access,
                    revision: change.revision)
            }
            try #require(changes == model.changes, "\(place): \(command)")
            if let refusal = outcome.refusal { refusals[refusal, default: 0] += 1 }

            if step % 40 == 0 { try compare(space, model, place) }
            if step % 700 == 0 { space = try SpaceHarness(store: space.store) }
            if step % 1100 == 0 { space = try SpaceHarness(store: copy(of: space.store)) }
        }
        for refusal in [
            TreeRefusal.badArguments, .noNode, .noAuthority, .badVersion, .nodeExists, .notEmpty,
            .invalidAccess,
            .quotaExceeded, .sessionExpired, .sessionMoved, .outOfOrder,
        ] { #expect(refusals[refusal, default: 0] > 0, "nothing was refused with \(refusal)") }
    }

    /// Through a checkpoint.
    private func copy(of store: MemoryStore) throws -> MemoryStore {
        let copy = MemoryStore()
        var stream = CheckpointStream(families: CheckpointSample.families)
        for piece in try CheckpointSample.pieces(of: store, pieceBytes: 500) {
            try piece.enveloped.withUnsafeBytes { try stream.receive($0, into: copy) }
        }
        try stream.expectEnd()
        return copy
    }

    private func compare(_ space: SpaceHarness, _ model: NaiveTree, _ place: String) throws {
        try space.store.read { store in
            let tree = TreeReader(store)
            try #require(tree.revision() == model.treeRevision, "\(place)")
            for path in model.nodes.keys {
                let node = try #require(try tree.node(at: bytes(path)), "\(place): \(path)")
                let expected = model.shown(path)
                try #require(node.stat == expected.stat, "\(place): \(path)")
                try #require(node.data == expected.data, "\(place): \(path)")
                try #require(node.access == model.nodes[path]!.access, "\(place): \(path)")
                var children: [String] = []
                try tree.visitChildren(of: bytes(path)) {
                    children.append(text([UInt8]($0)))
                    return true
                }
                try #require(children == model.children(of: path), "\(place): \(path)")
                let descendants = try tree.descendantCount(of: bytes(path))
                try #require(descendants == model.descendantCount(of: path), "\(place): \(path)")
            }
            let totals = try tree.totals()
            try #require(totals.nodes == model.nodes.count, "\(place)")
            try #require(totals.ephemerals == model.nodes.values.filter { $0.owner != nil }.count, "\(place)")
            try #require(
                totals.dataBytes == model.nodes.values.reduce(0) { $0 + ($1.data?.count ?? 0) }, "\(place)")
            try #require(tree.sessions() == model.sessions.keys.sorted(), "\(place)")
            for session in model.sessions.keys {
                try #require(
                    tree.ephemerals(of: session).map(text) == model.ephemerals(of: session), "\(place)")
                try #require(
                    tree.session(session)?.attachment == model.sessions[session]!.attachment, "\(place)")
            }
            // The usage of quotas changes without a change of its node.
            func isUsage(_ key: [UInt8]) -> Bool {
                text(key).hasSuffix("/zookeeper_stats") || key == bytes("key")
            }
            let pairs = try KeyValueReader(store).range(RangeQuery(range: keys("", ""))).keyValues
            let found = Dictionary(uniqueKeysWithValues: pairs.map { ($0.key, $0.value) }).filter {
                !isUsage($0.key)
            }
            try #require(found == model.keys.filter { !isUsage($0.key) }, "\(place)")
            var passing: [String] = []
            try tree.visitPassing {
                passing.append(text($0))
                return true
            }
            try #require(passing == model.passing, "\(place)")
        }
    }

    @Test("the same commands give two stores the same bytes in every table")
    func deterministic() throws {
        let stores = try (0..<2).map { _ in try SpaceHarness() }
        for space in stores {
            var commands = RandomTreeCommands(seed: 11)
            var model = NaiveTree()
            for _ in 1...800 {
                let command = commands.command(after: model)
                _ = model.apply(command)
                try space.apply(command.command)
            }
        }
        #expect(try stores[0].dump() == stores[1].dump())
        #expect(stores[0].allEvents == stores[1].allEvents)
    }
}

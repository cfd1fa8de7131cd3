import Testing

@testable import Coordination

@Suite("A damaged store under the tree") struct TreeDamageTests {
    /// Everything that a reader of the tree can ask.
    private func readAll(_ reader: TreeReader, _ model: NaiveTree) throws {
        _ = try reader.revision()
        _ = try reader.totals()
        for session in try reader.sessions() {
            _ = try reader.session(session)
            _ = try reader.ephemerals(of: session)
        }
        try reader.visitPassing { _ in true }
        for path in model.nodes.keys {
            _ = try reader.node(at: bytes(path))
            _ = try reader.descendantCount(of: bytes(path))
            try reader.visitChildren(of: bytes(path)) { _ in true }
        }
    }

    @Test(
        "whatever a row has become, it is an answer or an error of the store, and never the end of the process"
    )
    func rows() throws {
        var commands = RandomTreeCommands(seed: 21)
        var model = NaiveTree()
        let space = try SpaceHarness()
        for _ in 1...600 {
            let command = commands.command(after: model)
            _ = model.apply(command)
            try space.apply(command.command)
        }
        let rows = try space.store.read { reader in
            var rows: [(key: [UInt8], value: [UInt8])] = []
            let cursor = try reader.cursor(in: .family)
            var stands = try cursor.seek(atOrAfter: [SpaceID.tree.rawValue])
            while stands {
                rows.append(([UInt8](cursor.key), [UInt8](cursor.value)))
                stands = try cursor.next()
            }
            return rows
        }
        // The counts of keys are everybody's, and not the tree's to judge.
        let candidates = rows.filter { $0.key[1] != 3 }
        var errors = 0
        for _ in 1...600 {
            var (key, value) = commands.numbers.pick(candidates)
            let damaged = space.store.copy()
            try damaged.write { _ = try $0.remove(key, in: .family) }
            switch commands.numbers.below(5) {
            case 0: value = Array(value.prefix(commands.numbers.below(value.count + 1)))
            case 1: value += [UInt8](repeating: 0xFF, count: commands.numbers.below(10))
            case 2: key.append(UInt8(commands.numbers.below(256)))
            case 3 where !value.isEmpty:
                let start = commands.numbers.below(value.count)
                value.replaceSubrange(
                    start..., with: [UInt8](repeating: 0xFF, count: 9) + [commands.numbers.chance(50) ? 0 : 1]
                )
            default:
                for _ in 0..<3 where !value.isEmpty {
                    value[commands.numbers.below(value.count)] = UInt8(commands.numbers.below(256))
                }
            }
            try damaged.write { try $0.put(value, for: key, in: .family) }
            do {
                try damaged.read { try readAll(TreeReader($0), model) }
                let restored = try SpaceHarness(store: damaged)
                for _ in 1...10 { try restored.apply(commands.command(after: model).command) }
                for (id, session) in model.sessions.sorted(by: { $0.key < $1.key }) {
                    try restored.apply(
                        FamilyLeaseExpiry(leases: [id.lease(over: session.attachment)]).command)
                }
            } catch let error as StoreError {
                #expect(error.code == .damaged)
                errors += 1
            }
        }
        #expect(errors > 100)
    }

    @Test("a change that is none is damage")
    func history() {
        for value: [UInt8] in [
            [], [0, 0], [5, 0], [1], [1, 1], [1, 0, 0], [1, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F],
        ] {
            let event = Change(.put, bytes("/a"), value, of: .tree)
            #expect(throws: StoreError.self) { try TreeChange(event) }
        }
    }

    @Test("a write that the store refuses leaves the tree as it was")
    func failedWrites() throws {
        let tree = try TreeHarness()
        try tree.create("/a", "1")
        let before = try tree.space.dump()
        let full = StoreError(.full, "no room")
        let operations: [TreeOperation] = [.create("/a/b"), .setData(bytes("/a"), bytes("2"), version: 0)]
        var writes = 0
        while true {
            tree.space.store.fail(afterWrites: writes, with: full)
            do {
                #expect(try tree.change(operations).refusal == nil)
                break
            } catch let error as StoreError {
                #expect(error == full)
                #expect(try tree.space.dump() == before)
            }
            writes += 1
        }
        tree.space.store.fail(afterWrites: 0, with: nil)
        #expect(writes > 5)
        #expect(try tree.stat("/a").version == 1 && tree.stat("/a").childCount == 1)
    }
}

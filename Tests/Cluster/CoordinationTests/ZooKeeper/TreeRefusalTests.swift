import Coordination
import Testing

/// Clients tell refusals apart by which comes first. Each request here breaks the rule that it names and, where that is
/// possible, every later one.
@Suite("In which order the tree refuses") struct TreeRefusalTests {
    private let tree: TreeHarness

    init() throws {
        tree = try TreeHarness()
        let noPermission = [AccessEntry([], .anyone)]
        try tree.create("/shut", access: noPermission)
        try tree.create("/ephemeral", kind: .ephemeral)
        try tree.create("/full", "1234")
        try tree.create("/full/child")
        for path in ["/zookeeper/quota/full", "/zookeeper/quota/ephemeral"] {
            try tree.create(path)
            try tree.create(path + "/zookeeper_limits", "count=0,bytes=0=;byteHardLimit=2;countHardLimit=0")
        }
    }

    private func expect(_ refusals: [(TreeOperation, TreeRefusal?)]) throws {
        for (operation, refusal) in refusals {
            let before = try tree.space.dump()
            let revision = tree.space.ledger.revision
            let outcome = try tree.change([operation], enforcingQuotas: true)
            #expect(outcome.refusal == refusal, "\(operation)")
            guard refusal != nil else { continue }
            #expect(try tree.space.dump() == before)
            #expect(tree.space.ledger.revision == revision && tree.space.events.isEmpty)
        }
    }

    @Test("create") func create() throws {
        func create(_ path: String, access: [AccessEntry] = [AccessEntry(.all, .anyone)]) -> TreeOperation {
            .create(.init(path: bytes(path), access: access))
        }
        try expect([
            (create("none", access: []), .badArguments), (create("/none/\0/x", access: []), .badArguments),
            (create("/none/..", access: []), .invalidAccess), (create("/none/.."), .noNode),
            (create("none/x"), .noNode), (create("/full/child/"), .badArguments),
            (create("/shut/.."), .noAuthority),
            (create("/ephemeral/.."), .badArguments), (create("/full/child"), .nodeExists),
            (create("/"), .nodeExists), (create("/ephemeral/x"), .noChildrenForEphemerals),
            (create("/full/x"), .quotaExceeded), (create("/x"), nil),
        ])
    }

    @Test("delete") func delete() throws {
        func delete(_ path: String, version: Int64? = 7) -> TreeOperation {
            .delete(bytes(path), version: version)
        }
        try expect([
            (delete("/"), .badArguments), (delete("/zookeeper"), .badArguments),
            (delete("none"), .badArguments),
            (delete("/none/\0"), .badArguments), (delete("/none/x"), .noNode), (delete("none/x"), .noNode),
            (delete("/shut/none"), .noAuthority), (delete("/none"), .noNode), (delete("/full/"), .noNode),
            (delete("/full"), .badVersion), (delete("/full", version: 0), .notEmpty),
            (delete("/full/child", version: 0), nil), (delete("/full", version: nil), nil),
        ])
    }

    @Test("set the data") func setData() throws {
        func set(_ path: String, _ data: String = "12345", version: Int64? = 7) -> TreeOperation {
            .setData(bytes(path), bytes(data), version: version)
        }
        try expect([
            (set("/none/.."), .badArguments), (set("/none"), .noNode), (set("/shut"), .noAuthority),
            (set("/full"), .quotaExceeded), (set("/full", "123"), .badVersion),
            // It is beyond its quota, and may become less of it.
            (set("/full", "123", version: 0), nil), (set("/full", "1234", version: 1), .quotaExceeded),
        ])
    }

    @Test("set the access") func setAccess() throws {
        func set(_ path: String, access: [AccessEntry] = [], version: Int64? = 7) -> TreeOperation {
            .setAccess(bytes(path), access, version: version)
        }
        let open = [AccessEntry(.all, .anyone)]
        try expect([
            (set("/none/.."), .badArguments), (set("/none"), .invalidAccess),
            (set("/none", access: open), .noNode),
            (set("/shut", access: open), .noAuthority), (set("/full", access: open), .badVersion),
            (set("/full", access: open, version: 0), nil), (set("/full", access: open, version: 1), nil),
        ])
    }

    @Test("check") func check() throws {
        func check(_ path: String, version: Int64? = 7) -> TreeOperation {
            .check(bytes(path), version: version)
        }
        try expect([
            (check("/none/.."), .badArguments), (check("/none"), .noNode), (check("/shut"), .noAuthority),
            (check("/full"), .badVersion), (check("/full", version: 0), nil),
            (check("/full", version: nil), nil),
        ])
    }

    @Test("collect") func collect() throws {
        func collect(_ path: String) -> TreeOperation { .collect(bytes(path)) }
        try tree.create("/container", kind: .container)
        try tree.create("/used", kind: .container)
        try tree.create("/used/child")
        try expect([
            (collect("/zookeeper/config"), .badArguments), (collect("none"), .badArguments),
            (collect("/none/x"), .noNode), (collect("/used"), .notEmpty),
            (collect("/container"), .badVersion),
            (collect("/x"), .noNode), (collect("/ephemeral"), .badVersion), (collect("/shut"), .badVersion),
        ])
        try tree.delete("/used/child")
        try expect([(collect("/used"), nil), (collect("/used"), .noNode)])
    }
}

import Testing

@testable import ConsulDialect

@Suite("Listings of many Consul keys") struct LargeListTests {
    private func fill(_ world: ConsulWorld, _ keys: [String], value: String = "") throws {
        for start in stride(from: 0, to: keys.count, by: 64) {
            let operations = keys[start...].prefix(64).map {
                #"{"KV":{"Verb":"set","Key":"\#($0)","Value":"\#(value)"}}"#
            }
            try #require(
                try world.ask("PUT", "/v1/txn", "[\(operations.joined(separator: ","))]").status == 200)
        }
    }

    private func world() throws -> ConsulWorld { try ConsulWorld { $0.maxBodyBytes = 512 << 10 } }

    @Test("seeking past large folders loses no name", arguments: ["/", "--"])
    func names(separator: String) throws {
        let world = try world()
        let sizes = [("a", 3), ("b", 256), ("c", 257), ("d", 4), ("e", 5), ("f", 300), ("g", 1)]
        // The names that sort just before and just after a folder's keys.
        let neighbours = ["t/c", "t/c.", "t/c0", "t/c-.", "t/e0", "t/f0"]
        let keys = sizes.flatMap { name, count in (0..<count).map { "t/\(name)\(separator)\($0)" } }
        try fill(world, keys + neighbours + ["u"])
        let names = (sizes.map { "t/\($0.0)\(separator)" } + neighbours).sorted()
        let expected = "[" + names.map { #""\#($0)""# }.joined(separator: ",") + "]"
        #expect(try world.ask("GET", "/v1/kv/t/?keys&separator=\(separator)").body == expected)
        #expect(try world.ask("GET", "/v1/kv/t/?keys&separator=\(separator)&index=1").body == expected)
    }

    @Test("a listing reads little of a large folder")
    func work() throws {
        let world = try world()
        try fill(world, (0..<3_000).map { "t/\($0 % 3)/\($0)" } + ["t/2/~"])
        let newest = try world.ask("GET", "/v1/kv/t/2/~").index
        try world.service.read { view in
            for readsEveryKey in [false, true] {
                let reader = try SeenCatalog(view, for: nil, world.server.access, within: .unlimited)
                var listing = KeyListing(
                    prefix: Array("t/".utf8), separator: Array("/".utf8), readsEveryKey: readsEveryKey)
                try listing.visitNames(in: reader) { _ in }
                #expect((listing.latest == newest) == readsEveryKey)
            }
        }
    }

    @Test("a blocking query on a large folder ends for a change in it, and its index never falls")
    func blocking() throws {
        let world = try world()
        try fill(world, (100..<400).map { "t/a/\($0)" })
        _ = try world.ask("PUT", "/v1/kv/elsewhere", "1")
        let path = "/v1/kv/t/?keys&separator=/"
        var index = try world.ask("GET", path).index
        let waiting = try world.client()

        _ = try world.ask("PUT", "/v1/kv/elsewhere", "2")
        try waiting.ask("GET", "\(path)&index=\(index)&wait=1s")
        _ = try world.ask("PUT", "/v1/kv/elsewhere", "3")
        #expect(try waiting.answer() == nil)
        world.pass(1_200)
        #expect(try #require(try waiting.answer()).index >= index)

        // The first change comes before the query, to a key that a plain listing does not read.
        _ = try world.ask("PUT", "/v1/kv/t/a/399", "1")
        #expect(try world.ask("GET", path).index > index)
        index = try world.ask("GET", "\(path)&index=\(index)").index
        try waiting.ask("GET", "\(path)&index=\(index)")
        #expect(try waiting.answer() == nil)
        _ = try world.ask("DELETE", "/v1/kv/t/a/3?recurse")
        let small = try #require(try waiting.answer())
        #expect(small.index > index && small.body == #"["t/a/"]"#)
    }

    @Test("a list of several pieces is the same as its elements", arguments: ["", "&pretty", "&index=1"])
    func pieces(parameter: String) throws {
        let world = try world()
        let keys = (100..<300).map { "t/\($0)" }
        try fill(world, keys, value: String(repeating: "dnZ2", count: 1_000))
        let elements = try keys.map { try world.ask("GET", "/v1/kv/\($0)").body.dropFirst().dropLast() }
        let body = try world.ask("GET", "/v1/kv/t/?recurse" + parameter).body
        #expect(body.contains("\n") == (parameter == "&pretty"))
        let compact = body.utf8.filter { $0 != 0x20 && $0 != 0x0A }
        #expect(compact.elementsEqual("[\(elements.joined(separator: ","))]".utf8))
    }
}

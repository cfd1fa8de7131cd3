import Testing

@testable import ConsulDialect

@Suite("Requests that wait for a change") struct BlockingTests {
    @Test("a change of the key answers, and nothing else does")
    func key() throws {
        let world = try ConsulWorld()
        _ = try world.ask("PUT", "/v1/kv/a", "1")
        let index = try world.ask("GET", "/v1/kv/a").index
        let waiting = try world.client()
        try waiting.ask("GET", "/v1/kv/a?index=\(index)&wait=10s")
        for (method, path, body) in [("PUT", "b", "1"), ("PUT", "a", "1"), ("PUT", "a/b", "1")] {
            _ = try world.ask(method, "/v1/kv/\(path)", body)
        }
        #expect(try waiting.answer() == nil)
        _ = try world.ask("PUT", "/v1/kv/a", "2")
        let answer = try #require(try waiting.answer())
        #expect(answer.body.contains("Mg==") && answer.index > index)
        // A reader that is behind is answered at once.
        try waiting.ask("GET", "/v1/kv/a?index=\(index)")
        #expect(try waiting.answer() != nil)
    }

    @Test("a deletion answers, and who waits for what is not there hears of nothing but that")
    func absent() throws {
        let world = try ConsulWorld()
        _ = try world.ask("PUT", "/v1/kv/a", "1")
        let index = try world.ask("GET", "/v1/kv/a").index
        let waiting = try world.client()
        try waiting.ask("GET", "/v1/kv/a?index=\(index)")
        _ = try world.ask("DELETE", "/v1/kv/a")
        let gone = try #require(try waiting.answer())
        #expect(gone.status == 404 && gone.index > index)
        _ = try world.ask("PUT", "/v1/kv/elsewhere", "1")
        try waiting.ask("GET", "/v1/kv/a?index=\(gone.index)&wait=2s")
        _ = try world.ask("PUT", "/v1/kv/elsewhere", "2")
        world.pass(1_900)
        #expect(try waiting.answer() == nil)
        world.pass(300)
        let still = try #require(try waiting.answer())
        #expect(still.status == 404)
        try waiting.ask("GET", "/v1/kv/a?index=\(still.index)&wait=2s")
        _ = try world.ask("PUT", "/v1/kv/a", "2")
        #expect(try waiting.answer()?.status == 200)
    }

    @Test("who waits for a tree hears of every key in it, also of one that goes")
    func tree() throws {
        let world = try ConsulWorld()
        for key in ["w/a", "w/b"] { _ = try world.ask("PUT", "/v1/kv/\(key)", "1") }
        for (path, method, target) in [
            ("w/?recurse", "PUT", "w/c"), ("w/?keys", "DELETE", "w/a"), ("?recurse", "PUT", "other"),
        ] {
            let index = try world.ask("GET", "/v1/kv/\(path)").index
            let waiting = try world.client()
            try waiting.ask("GET", "/v1/kv/\(path)&index=\(index)")
            #expect(try waiting.answer() == nil)
            _ = try world.ask(method, "/v1/kv/\(target)", "new")
            #expect(try #require(try waiting.answer()).index > index)
        }
    }

    @Test("who waits when the server ends is answered, and its connection ends")
    func draining() throws {
        let world = try ConsulWorld()
        _ = try world.ask("PUT", "/v1/kv/a", "1")
        let waiting = try world.client()
        try waiting.ask("GET", "/v1/kv/a?index=\(try world.ask("GET", "/v1/kv/a").index)")
        world.server.drain()
        #expect(try waiting.answer()?.body.contains("MQ==") == true)
    }
}

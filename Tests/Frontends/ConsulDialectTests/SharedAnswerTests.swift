import Coordination
import HTTP
import Testing

@testable import ConsulDialect

@Suite("Identical blocking queries") struct SharedAnswerTests {
    private func watchers(_ count: Int, of path: String, in world: ConsulWorld) throws -> [ConsulWorld.Client]
    {
        let index = try world.ask("GET", path).index
        return try (0..<count).map { number in
            let client = try world.client()
            try client.ask(
                "GET", "\(path)&index=\(index)&wait=\(60 + number)s\(number % 2 == 0 ? "" : "&stale")")
            return client
        }
    }

    @Test("they share one evaluation when they begin and one for each change, and its memory is freed")
    func sharing() throws {
        let world = try ConsulWorld()
        let answers = world.server.sharedAnswers
        _ = try world.ask("PUT", "/v1/kv/tree/a", "1")
        var clients = try watchers(5, of: "/v1/kv/tree/?recurse", in: world)
        _ = try world.ask("PUT", "/v1/kv/other", "1")
        clients += try watchers(5, of: "/v1/kv/tree/?recurse", in: world)
        #expect(answers.counters.evaluations == 1)
        _ = try world.ask("PUT", "/v1/kv/tree/b", "2")
        let expected = try world.ask("GET", "/v1/kv/tree/?recurse")
        for client in clients {
            let answer = try #require(try client.answer())
            #expect(answer.body == expected.body && answer.index == expected.index)
        }
        #expect(answers.counters.evaluations == 2)
        world.pass(4_100)
        #expect(answers.counters.entries == 0)
    }

    @Test(
        "queries about a service wait without an evaluation",
        arguments: ["health/service", "catalog/service", "health/checks"])
    func waiting(route: String) throws {
        let world = try ConsulWorld()
        func register(port: Int) throws {
            let body = #"{"Node":"n","Address":"10.0.0.1","Service":{"Service":"web","Port":\#(port)}}"#
            #expect(try world.ask("PUT", "/v1/catalog/register", body).status == 200)
        }
        try register(port: 1)
        let path = "/v1/\(route)/web?dc="
        let before = try world.ask("GET", path)
        let clients = try watchers(2, of: path, in: world)
        let impatient = try world.client()
        try impatient.ask("GET", "\(path)&index=\(before.index)&wait=1s")
        #expect(world.server.sharedAnswers.counters.evaluations == 0)
        world.pass(1_500)
        let unchanged = try #require(try impatient.answer())
        #expect(unchanged.body == before.body && unchanged.index == before.index)
        try register(port: 2)
        let after = try world.ask("GET", path)
        for client in clients {
            let answer = try #require(try client.answer())
            #expect(answer.body == after.body && answer.index > before.index)
        }
    }

    @Test("a stored response is not used after a change")
    func staleness() throws {
        let world = try ConsulWorld()
        for value in ["1", "2", "3"] {
            _ = try world.ask("PUT", "/v1/kv/a", value)
            #expect(try world.ask("GET", "/v1/kv/a?raw&index=1&wait=1s").body == value)
        }
    }

    @Test("a body counts against the limit until its last holder has released it")
    func limit() {
        let answers = SharedAnswers(limitBytes: 100)
        var first: SharedBody? = answers.body([UInt8](repeating: 0, count: 60), isCompressed: false)
        #expect(!answers.body([UInt8](repeating: 0, count: 60), isCompressed: false).isCounted)
        #expect(answers.counters.bytes == 60)
        #expect(first?.isCounted == true)
        first = nil
        #expect(answers.counters.bytes == 0)
    }
}

import Coordination
import Testing

@testable import ConsulDialect

@Suite("Compiled policies and expired tokens") struct AccessUpkeepTests {
    private typealias AccessRules = ConsulDialect.AccessRules

    @Test("a policy is compiled again only when it changes")
    func compiledOnce() throws {
        let cache = PolicyCache(datacenter: "dc1")
        var policy = AccessPolicy(id: "a", name: "a", description: "", rules: #"acl = "read""#)
        let compiled = [try cache.rules(of: policy.document), try cache.rules(of: policy.document)]
        policy.datacenters = ["dc2"]
        let changed = try cache.rules(of: policy.document)
        #expect(compiled[0] === compiled[1] && compiled[0].rules.count == 1 && changed.rules.isEmpty)
    }

    @Test("shared policies decide as a search through all their rules does")
    func sharedPolicies() {
        func name(_ number: Int) -> [UInt8] { Array(String(number, radix: 3).utf8) }
        let levels: [AccessRules.Level] = [.read, .write, .deny, .list, .read]
        let rules = (0..<210).map { (number: Int) in
            AccessRules.Rule(
                subject: .key, name: name(number * number % 101), isPrefix: number % 3 > 0,
                level: levels[number % 5])
        }
        let rights = AccessRights(
            of: "", rules: Array(rules[200...]),
            policies: [CompiledRules(Array(rules[..<100])), CompiledRules(Array(rules[100..<200]))],
            allowsByDefault: false)
        func rank(_ rule: AccessRules.Rule) -> Int { rule.isPrefix ? rule.name.count : .max }
        for key in (0..<300).map(name) {
            let matching = rules.filter { $0.isPrefix ? key.starts(with: $0.name) : key == $0.name }
            let best = matching.map(rank).max()
            let found = matching.filter { rank($0) == best }.map(\.level)
            let expected = found.contains(.deny) ? [false, false] : [!found.isEmpty, found.contains(.write)]
            let actual = [rights.allows(.read, .key, key), rights.allows(.write, .key, key)]
            #expect(actual == expected)
        }
    }

    @Test("the leader deletes the expired tokens, and no others")
    func expiredTokens() throws {
        let world = try ConsulWorld { $0.access.isOn = true }
        let expiries: [UInt64] = [0, Timestamp.now + 3600] + Array(1...300)
        let tokens = expiries.enumerated().map {
            CatalogDocument(.token, "t\($0.offset)", json: .object(["Expires": .number($0.element)]))
        }
        let port = world.service.openPort { _ in }
        port.submit(
            .command(CatalogCommand.changeDocuments(tokens.map { .put($0, index: 0) }).command), token: 0)
        port.flush()
        world.pass(32_000)
        let left = try world.service.read { try CatalogReader($0).documents(.token).map(\.name) }
        #expect(left == ["t0", "t1"])
    }
}

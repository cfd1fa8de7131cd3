import Testing

@testable import ConsulDialect

@Suite("Filters") struct FilterTests {
    private let element = JSONValue.object([
        "Node": .text("n1"), "Port": .number(80), "Tags": .texts(["a", "b"]),
        "Meta": .object(["rack": .text("1"), "a.b": .text("c")]),
        "Checks": .list([.object(["Status": .text("passing")]), .object(["Status": .text("critical")])]),
    ])
    private let sample = JSONValue.object([
        "Node": .text(""), "Port": .number(0), "Tags": .list([]), "Meta": .null, "Omitted": .flag(false),
        "Checks": .list([.object(["Status": .text("")])]),
    ])

    @Test(
        "an element is taken or not",
        arguments: [
            ("Node == n1", true), (#"Node == "n2""#, false), ("Port==80", true), ("Port != 80", false),
            (#""a" in Tags"#, true), ("c in Tags", false), ("c not in Tags", true), ("Tags contains b", true),
            ("Tags not contains b", false), ("Tags is empty", false), ("Meta is not empty", true),
            (#"Meta.rack == "1""#, true), (#"Meta["a.b"] == c"#, true), ("rack in Meta", true),
            ("Checks.Status == critical", true), ("Node matches `^n[0-9]$`", true),
            ("Node not matches x", true), ("Checks.Status != passing", true),
            ("not Checks.Status == passing", false),
            ("Meta.absent != x", true), (#"Meta.absent == """#, false), ("Omitted == F", true),
            (#"Node == "n\061""#, true),
            ("not Node == n1 or Port == 80", true), ("not (Node == n1 or Port == 80)", false),
            (#"Node matches "n\\d""#, true), (#"Node == "n\u0031""#, true), (#"Node == "\"n1""#, false),
            ("Node == n1 and Port == 81", false), ("Node == n2 and Port == 80 or Port == 80", true),
        ])
    func taken(text: String, isTaken: Bool) throws {
        #expect(try Filter(text, of: sample).takes(element) == isTaken)
    }

    @Test("contains compares bytes, as Go does")
    func containsBytes() throws {
        func takes(_ filter: String, _ node: String) throws -> Bool {
            try Filter(filter, of: sample).takes(.object(["Node": .text(node)]))
        }
        #expect(try takes(#"Node contains "OK\r""#, "200 OK\r\n"))
        #expect(try takes("Node contains cafe", "cafe\u{301}"))
        #expect(try !takes("Node contains K", "\u{212A}"))
        #expect(try !takes("Node contains abcd", "abc"))
        #expect(try takes(#"Node contains """#, ""))
    }

    @Test(
        "what is no filter is refused",
        arguments: [
            "((", "Node", "Node ==", "Nonsense == 1", "Node.more == 1", "Node = 1", #"Node == "x"#,
            #"Node == "x\"#, #"Node == "\x""#,
            "Node == a b", "Port == x", "Omitted == maybe", "Tags == a", "Tags != a", "Tags not matches a",
            "Node matches `[`", String(repeating: "(", count: 500), "and", "Node is full",
        ])
    func refused(text: String) { #expect(throws: Filter.Fault.self) { try Filter(text, of: sample) } }
}

import Coordination
import Testing

@testable import ConsulDialect

@Suite("Regular expressions") struct PatternTests {
    @Test(
        "a pattern finds what Go's does",
        arguments: [
            ("", ["", "a"], []), ("abc", ["abc", "xabcx"], ["ab", "acb"]),
            ("^a.c$", ["abc"], ["xabc", "abcd", "a\nc"]),
            ("a|b|cd", ["xa", "b", "cd"], ["c", "d"]), ("^(ab)*$", ["", "ab", "abab"], ["a", "aba"]),
            ("^a+?b?$", ["a", "aab"], ["b", "abb"]), ("^a{2}$", ["aa"], ["a", "aaa"]),
            ("^a{1,3}$", ["a", "aaa"], ["", "aaaa"]), ("^a{2,}$", ["aa", "aaaaa"], ["a"]),
            ("a{x}", ["a{x}"], ["a"]),
            ("^[a-c_]+$", ["abc_"], ["", "d"]), ("^[^a-c]$", ["d", "é"], ["a"]),
            ("^[]a]$", ["]", "a"], ["b"]),
            (#"^\d+\.\w$"#, ["12.x"], ["12x", "x.x"]), (#"^[\D]$"#, ["x"], ["1"]),
            (#"\bweb\b"#, ["a web b"], ["webs"]),
            ("(?i)^WEB$", ["web", "Web"], ["we"]), ("^a(?i:b)c$", ["aBc", "abc"], ["Abc"]),
            ("(?m)^b$", ["a\nb\nc"], ["ab"]),
            ("^(?P<x>a)[[:digit:]]$", ["a1"], ["aa"]), (#"^\x41\x{e9}$"#, ["Aé"], ["A"]),
            ("^(|a)+$", ["", "aa"], ["b"]),
            ("^(a|ab)(c|bcd)$", ["abcd", "ac"], ["abc d"]), ("jud.*", ["judge"], ["nobody"]),
            ("^[[:print:]]+$", ["a b"], ["\t", "é"]), ("^[[:^alpha:]]$", ["1"], ["a"]),
            (#"^\Qa.\E+$"#, ["a.."], ["ab"]), (#"^\p{Lu}[\PL_]$"#, ["É1"], ["é1", "Éa"]),
            ("(?i)a(?-i:b)", ["Ab"], ["AB"]), (#"^\101\_$"#, ["A_"], ["1_"]),
            (#"^\p{Greek}+$"#, ["αβ"], ["ab"]), ("^a\0b$", ["a\0b"], ["a", "a\0c"]),
            (#"^(?<x>a)[(?<b]\(?<c\Q(?<d\E(?<y>e)$"#, ["a?<c(?<de"], ["aP<c(?<de"]),
        ] as [(String, [String], [String])])
    func finds(pattern: String, found: [String], others: [String]) throws {
        let compiled = try Pattern(pattern)
        for text in found { #expect(compiled.isFound(in: text), "\(pattern) in \(text)") }
        for text in others { #expect(!compiled.isFound(in: text), "\(pattern) in \(text)") }
    }

    @Test(
        "what is no pattern is refused in Go's words",
        arguments: [
            ("((", "missing closing ): `((`"), ("a)", "unexpected ): `a)`"),
            ("[a", "missing closing ]: `[a`"),
            ("*a", "missing argument to repetition operator: `*`"),
            ("a**", "invalid nested repetition operator: `**`"),
            (#"a\"#, "trailing backslash at end of expression: ``"),
            (#"\y"#, #"invalid escape sequence: `\y`"#),
            ("a{1001}", "invalid repeat count: `{1001}`"), ("[z-a]", "invalid character class range: `z-a`"),
        ])
    func refused(pattern: String, text: String) {
        #expect(throws: Pattern.Fault(text: "error parsing regexp: " + text)) { try Pattern(pattern) }
    }

    @Test(
        "groups take what Go's do",
        arguments: [
            ("^geo-(.*?)-([^-]+)$", "geo-db-main-master", ["geo-db-main-master", "db-main", "master"]),
            ("(a+)(a*)", "xaaa", ["aaa", "aaa", ""]), ("(a+?)(a*)", "xaaa", ["aaa", "a", "aa"]),
            ("(a|ab)(c|bcd)?", "abcd", ["abcd", "a", "bcd"]), ("(?P<n>x)?y", "y", ["y", ""]),
            ("a*", "baa", [""]),
            ("(b)|(a)", "ab", ["a", "", "a"]), ("(.)-(.)", "éé-ü", ["é-ü", "é", "ü"]),
        ])
    func groups(pattern: String, text: String, groups: [String]) throws {
        #expect(try Pattern(pattern).groups(in: text) == groups)
        #expect(try Pattern("(?:\(pattern))!").groups(in: text) == nil)
    }

    @Test("no pattern takes long, and none is large")
    func bounded() throws {
        // Twice as much for each further letter, where every way is tried.
        let slow = try Pattern("^(a+)+$")
        #expect(!slow.isFound(in: String(repeating: "a", count: 5_000) + "b"))
        for large in [
            "((a{100}){100}){100}", String(repeating: "(", count: 10_000), #"\pL{100}"#,
            String(repeating: #"(?:\pL){0}"#, count: 1_000), String(repeating: "a{0,1000}", count: 1_000),
        ] {
            #expect(throws: Pattern.Fault.self) { try Pattern(large) }
        }
    }

    @Test("without captures, empty groups cost nothing")
    func emptyGroups() throws {
        #expect(try Pattern("(){1000}abc").stepCount > 1000)
        #expect(try Pattern("(){1000}abc", captures: false).stepCount == Pattern("abc").stepCount)
    }

    @Test("a search is charged by the size of the program and the length of the text")
    func charges() {
        func fits(_ pattern: String, _ length: Int) -> Bool {
            let budget = RequestBudget(WorkAllowance(units: 256), loadableBytes: .max, maxResponseBytes: .max)
            let text = String(repeating: "a", count: length)
            return (try? Pattern(pattern).isFound(in: text, within: budget)) != nil
        }
        #expect(fits("b", 1_000) && fits("b{1000}", 10))
        #expect(!fits("b", 100_000) && !fits("b{1000}", 1_000))
    }
}

import Testing

@Suite("Chubby's statements") struct StatementTests {
    @Test("they are numbered without a gap, and each stands in the name of a test")
    func eachHasTest() {
        let tree = SourceTree.package
        let stated = tree.text("Tests/Conformance/chubby-statements.md").matches(of: /\n\| C(\d+) \|/)
            .compactMap {
                Int($0.1)
            }
        #expect(stated.count > 60 && stated == Array(1...stated.count))
        let lines =
            tree.tests.flatMap(\.lines)
            + tree.text("Tests/System/test_chubby.py").split(separator: "\n").map(String.init)
        let named = lines.filter { $0.contains("\"C") }.compactMap {
            $0.firstMatch(of: #/"((?:C\d+(?:, )?)+): /#)?.1
        }
        #expect(Set(named.flatMap { $0.matches(of: /\d+/).compactMap { Int($0.0) } }) == Set(stated))
    }
}

import Testing

@testable import GroupSimulation

@Suite("The judge of real groups") struct RecordedGroupTests {
    private func violation(_ files: String...) throws -> String? {
        let texts = files.map { (name: "file", text: $0.replacing(";", with: "\n") + "\n") }
        return try RecordedGroup(.viewsFIFO, files: texts).violation
    }

    @Test("two groups may have views of the same number, as long as one is left in the end")
    func lineages() throws {
        let stays = "is 1;view 1 1;view 2 1 3;delivers 3 1 b.1;ends"
        let yields =
            "is 2;view 1 2;sends b.1;delivers 2 1 b.1;excluded;yields;is 3;view 2 1 3;delivers 3 1 b.1;ends"
        #expect(try violation(stays, yields) == nil)
        #expect(try violation("is 1;view 1 1;ends", "is 2;view 1 2;ends") == "there are 2 groups in the end")
    }

    @Test("FIFO order is that of the sends, whatever numbers the group has given")
    func orderOfSends() throws {
        let sends = "is 1;view 1 1;sends x;sends y;"
        #expect(try violation(sends + "delivers 1 1 x;delivers 1 2 y;ends") == nil)
        #expect(
            try violation(sends + "delivers 1 1 y;delivers 1 2 x;ends")?.contains("x was sent before y")
                == true)
    }

    @Test("a multicast that nobody delivers must have been reported")
    func losses() throws {
        #expect(try violation("is 1;view 1 1;sends a.1;ends")?.contains("nobody delivers a.1") == true)
        #expect(try violation("is 1;view 1 1;sends a.1;lost 1 1;ends") == nil)
    }
}

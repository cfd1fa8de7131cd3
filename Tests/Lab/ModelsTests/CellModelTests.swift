import Models
import Testing

@Suite("The cell's model") struct CellModelTests {
    @Test(
        "in no state does a cache show what a write has replaced, or a client count on a lock that it has lost"
    )
    func holds() throws {
        let report = try ModelCatalogue.model("cell").run()
        #expect(report.verdict == .holds && report.distinctStates == 6679)
    }

    @Test("with clocks beyond the bound a client counts on a lock that it has lost")
    func slowClocks() throws {
        let report = try ModelCatalogue.model("cell", ["slow-clocks": .said]).run()
        #expect("\(report.verdict)".contains("nobody acts on a lock that is superseded"))
    }
}

import Models
import Testing

@Suite("The model of groups with state directories") struct DurableGroupModelTests {
    @Test("creation, a power failure and a lost disk lose nothing and create no second group")
    func holds() throws { #expect(try ModelCatalogue.model("durable-group").run().verdict == .holds) }

    @Test("an empty disk that votes in place of the lost one loses a multicast")
    func countingByName() throws {
        let report = try ModelCatalogue.model("durable-group", ["count-by-name": .said, "power-failures": 0])
            .run()
        #expect(report.verdict != .holds)
    }
}

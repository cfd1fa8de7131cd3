import ClusterSimulation
import Testing

@Suite("Migrations under simulation") struct MigrationRunTests {
    @Test("only one side accepts writes, none is lost, and most runs need several fences")
    func sweep() throws {
        var fences: UInt64 = 0
        for seed: UInt64 in 1...100 {
            var run = try MigrationRun(seed: seed)
            #expect(throws: Never.self, "seed \(seed)") { try run.run() }
            fences += run.fences
        }
        #expect(fences > 200)
    }

    @Test(
        "a fenced majority never loses an acknowledged write",
        arguments: [FenceRun.Product.zookeeper, .consul])
    func agents(product: FenceRun.Product) throws {
        var fences: UInt64 = 0
        for seed: UInt64 in 1...300 {
            var run = try FenceRun(seed: seed, product: product)
            #expect(throws: Never.self, "seed \(seed)") { try run.run() }
            fences += run.fences
        }
        #expect(fences > 300, "some attempts must fail")
    }
}

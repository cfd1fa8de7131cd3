import Testing

@testable import ZooKeeperDialect

private func record(_ latencies: some Sequence<Int64>) -> LatencyRecord {
    var record = LatencyRecord()
    for latency in latencies { record.add(latency) }
    return record
}

@Suite struct LatencyRecordTests {
    @Test("a record without answers says nothing but zeros")
    func empty() {
        let record = LatencyRecord()
        #expect(record.count == 0 && record.least == 0 && record.most == 0 && record.average == 0)
        #expect(record.quantile(0.99) == 0)
    }

    @Test("short times are exact, and the first one sets the least")
    func short() {
        let record = record([7, 3, 15, 3])
        #expect((record.least, record.most, record.average) == (3, 15, 7))
        #expect(record.quantile(0.5) == 3)
        #expect(record.quantile(0.75) == 7)
        #expect(record.quantile(1) == 15)
    }

    @Test(
        "a quantile is never less than the true one, and more by an eighth at most",
        arguments: [0.5, 0.9, 0.99, 1])
    func precision(share: Double) {
        // Each time is a little longer than the last, up to a quarter of an hour.
        let latencies = (0..<900).map { Int64($0 * $0) }
        let exact = latencies[Int((share * 900).rounded(.up)) - 1]
        let found = record(latencies).quantile(share)
        #expect(found >= exact)
        #expect(Double(found) <= Double(exact) * 1.125)
    }

    @Test("times beyond all buckets and before the request count as well")
    func extremes() {
        let record = record([-5, 1 << 40])
        #expect((record.least, record.most, record.count) == (0, 1 << 40, 2))
        #expect(record.quantile(0.5) == 0)
    }

    @Test("two records together say what one would have")
    func merging() {
        var merged = record([4, 90])
        merged.merge(record([1, 2000, 16]))
        merged.merge(LatencyRecord())
        let whole = record([4, 90, 1, 2000, 16])
        #expect(
            (merged.least, merged.most, merged.sum, merged.count) == (
                whole.least, whole.most, whole.sum, whole.count
            ))
        for share in [0.1, 0.5, 0.7, 0.9] { #expect(merged.quantile(share) == whole.quantile(share)) }
    }
}

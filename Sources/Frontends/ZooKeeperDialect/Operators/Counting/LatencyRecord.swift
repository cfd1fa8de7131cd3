/// How long answers took, in whole milliseconds as ZooKeeper counts them.
///
/// Up to 15 ms each has a bucket of its own, and further up eight share each doubling, so that a quantile is off by an
/// eighth at most.
struct LatencyRecord: Sendable {
    private(set) var count: Int64 = 0
    private(set) var sum: Int64 = 0
    /// 0 while nothing is counted.
    private(set) var least: Int64 = 0
    private(set) var most: Int64 = 0
    private var buckets = [Int64](repeating: 0, count: 16 + 8 * 17)

    mutating func add(_ milliseconds: Int64) {
        let latency = max(0, milliseconds)
        least = count == 0 ? latency : min(least, latency)
        most = max(most, latency)
        count += 1
        sum += latency
        buckets[Self.bucket(of: latency)] += 1
    }

    mutating func merge(_ other: LatencyRecord) {
        guard other.count > 0 else { return }
        least = count == 0 ? other.least : min(least, other.least)
        most = max(most, other.most)
        count += other.count
        sum += other.sum
        for (index, more) in other.buckets.enumerated() where more > 0 { buckets[index] += more }
    }

    /// 0 while nothing is counted.
    var average: Double { count == 0 ? 0 : Double(sum) / Double(count) }

    /// So many milliseconds, or fewer, took that share of the answers.
    func quantile(_ share: Double) -> Int64 {
        let rank = (share * Double(count)).rounded(.up)
        var seen: Int64 = 0
        for (index, more) in buckets.enumerated() {
            seen += more
            if more > 0, Double(seen) >= rank { return min(Self.upperBound(of: index), most) }
        }
        return most
    }

    private static func bucket(of latency: Int64) -> Int {
        guard latency >= 16 else { return Int(latency) }
        let doubling = min(63 - latency.leadingZeroBitCount, 20)
        guard latency >> (doubling - 3) < 16 else { return 16 + 8 * 17 - 1 }
        return 16 + 8 * (doubling - 4) + Int(latency >> (doubling - 3) & 7)
    }

    private static func upperBound(of bucket: Int) -> Int64 {
        guard bucket >= 16 else { return Int64(bucket) }
        let (doubling, eighth) = ((bucket - 16) / 8 + 4, Int64((bucket - 16) % 8))
        return (9 + eighth) << (doubling - 3) - 1
    }
}

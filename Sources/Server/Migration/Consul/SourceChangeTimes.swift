import Coordination
import NIOCore

/// When this follower has seen the indexes of Consul's KV store. Consul records no time for a change, but a change is at
/// least as old as the first sighting of an index that includes it.
struct SourceChangeTimes {
    /// Both parts ascend. Only the first element may be older than the longest lock-delay.
    private var sightings: [(index: Int64, time: NIODeadline)] = []

    mutating func observe(_ index: Int64, at now: NIODeadline) {
        // A lower index may come from a restored source, whose changes are new.
        if let last = sightings.last, index < last.index { sightings = [] }
        if sightings.last?.index != index { sightings.append((index, now)) }
        let horizon: TimeAmount = .milliseconds(Int64(KeyIndexImport.longestDelayMilliseconds))
        while sightings.count > 1, now - sightings[1].time > horizon { sightings.removeFirst() }
    }

    /// A lower bound of the age of the change with this index. It is 0 for a change that has not been seen.
    func millisecondsSince(_ index: Int64, at now: NIODeadline) -> UInt64 {
        sightings.first { $0.index >= index }.map { UInt64((now - $0.time).nanoseconds / 1_000_000) } ?? 0
    }
}

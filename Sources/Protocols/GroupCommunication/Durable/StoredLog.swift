import Automata

/// Identifies a log entry. The log whose last position is the greater one is the more up to date.
package struct LogPosition: Hashable, Comparable, Sendable {
    var epoch: UInt64 = 0
    package var index: UInt64 = 0

    package static func < (a: LogPosition, b: LogPosition) -> Bool { (a.epoch, a.index) < (b.epoch, b.index) }
}

package struct LogEntry: Hashable, Sendable {
    enum Content: Hashable, Sendable {
        /// The first entry of each epoch.
        case view([ProcessID])
        case multicast(PackedPayloads, from: ProcessID)
    }

    let epoch: UInt64
    let content: Content

    /// Includes an allowance for the entry itself, so that small entries also lead to a compaction.
    var bytes: Int {
        if case .multicast(let parcel, _) = content { parcel.whole.count + 64 } else { 256 }
    }
}

/// The result of applying all entries up to `position`.
package struct LogSnapshot: Hashable, Sendable {
    let position: LogPosition
    let view: View
    let table: DeliveryTable
    var state: Payload
}

/// A member's promise to accept no entries from the leader of an earlier epoch.
package struct EpochPromise: Hashable, Sendable {
    var epoch: UInt64 = 0
    /// Tells groups of one name apart. It is zero until the member has been in a group.
    var group: UInt64 = 0
    var voters: [Voter] = []
}

/// One change to a `StoredLog`.
package enum LogRecord: Hashable, Sendable {
    case promise(EpochPromise)
    /// Removes all entries. The next entry follows `start`, which is not after the snapshot.
    case snapshot(LogSnapshot, start: LogPosition)
    /// Replaces the entries from this index on.
    case entry(LogEntry, index: UInt64)
}

/// Records that the host must make durable, all or none.
package struct LogWrite: Hashable, Sendable {
    /// Whether they replace all earlier records.
    package let isReplacement: Bool
    package let records: [LogRecord]
}

/// The contents of a state directory.
package struct StoredLog: Hashable, Sendable {
    /// Chosen at random when the directory is initialized, so a member that has lost its disk is another voter.
    package let disk: UInt64
    private(set) var promise = EpochPromise()
    private(set) var snapshot: LogSnapshot?
    private(set) var start = LogPosition()
    private var entries: [LogEntry] = []

    package init(disk: UInt64) { self.disk = disk }

    package var last: LogPosition {
        entries.last.map { LogPosition(epoch: $0.epoch, index: start.index + UInt64(entries.count)) } ?? start
    }

    package var hasEntryOfPromisedEpoch: Bool { promise.epoch > 0 && last.epoch == promise.epoch }

    /// The index must be after `start`, and not after `last`.
    subscript(index: UInt64) -> LogEntry { entries[Int(index - start.index) - 1] }

    /// Returns false, and changes nothing, for a record that would leave a gap.
    @discardableResult
    package mutating func apply(_ record: LogRecord) -> Bool {
        switch record {
        case .promise(let promise): self.promise = promise
        case .snapshot(let snapshot, let start): (self.snapshot, self.start, entries) = (snapshot, start, [])
        case .entry(let entry, let index):
            guard index > start.index, index - 1 <= last.index else { return false }
            entries.removeLast(Int(last.index - (index - 1)))
            entries.append(entry)
        }
        return true
    }

    package mutating func apply(_ write: LogWrite) -> Bool {
        if write.isReplacement { self = StoredLog(disk: disk) }
        return write.records.allSatisfy { apply($0) }
    }

    /// Keeps the entries since the previous snapshot, so that a member that is a little behind needs no state transfer.
    mutating func compact(with next: LogSnapshot) {
        let previous: LogPosition = snapshot?.position ?? next.position
        entries.removeFirst(min(entries.count, Int(previous.index - start.index)))
        (snapshot, start) = (next, previous)
    }

    /// Records that restore this value.
    package var records: [LogRecord] {
        [.promise(promise)] + (snapshot.map { [.snapshot($0, start: start)] } ?? [])
            + entries.enumerated().map { .entry($1, index: start.index + UInt64($0) + 1) }
    }

    /// The last position of each epoch in the log, in ascending order.
    var epochEnds: [LogPosition] {
        var ends: [LogPosition] = [start]
        for (offset, entry) in entries.enumerated() {
            if ends.last?.epoch == entry.epoch { ends.removeLast() }
            ends.append(LogPosition(epoch: entry.epoch, index: start.index + UInt64(offset) + 1))
        }
        return ends
    }

    /// The last index up to which another log equals this one. Nil if they have no epoch in common.
    func match(withEpochEnds theirs: [LogPosition]) -> UInt64? {
        let ours = Dictionary(epochEnds.map { ($0.epoch, $0.index) }, uniquingKeysWith: max)
        return theirs.compactMap { end in ours[end.epoch].map { min($0, end.index) } }.max()
    }
}

import Automata

/// An application's multicasts, until every member has delivered them. They count from 1 through a life.
struct Outbox: Hashable, Sendable {
    /// At this the application waits.
    private static let limit = 32 << 20

    struct Batch: Hashable, Sendable {
        let first: UInt64
        let payloads: PackedPayloads

        var last: UInt64 { first + UInt64(payloads.count) - 1 }
    }

    private var batches = FIFO<Batch>()
    /// How many batches went out under the name that the process has now.
    private var sent = 0
    private(set) var accepted: UInt64 = 0
    private(set) var bytes = 0
    private var toldLost: ClosedRange<UInt64>?

    var isEmpty: Bool { batches.isEmpty }
    var unsent: Batch? { sent < batches.count ? batches[sent] : nil }
    var hasRoom: Bool { unsent == nil && bytes < Self.limit }
    /// The last of which nothing is kept here.
    var settled: UInt64 { batches.first.map { $0.first - 1 } ?? accepted }

    mutating func append(_ payloads: PackedPayloads) {
        guard payloads.count > 0 else { return }
        batches.append(Batch(first: accepted + 1, payloads: payloads))
        accepted += UInt64(payloads.count)
        bytes += payloads.whole.count
    }

    mutating func wasSent() { sent += 1 }

    mutating func drop(through number: UInt64) {
        while let batch = batches.first, batch.last <= number {
            _ = batches.popFirst()
            bytes -= batch.payloads.whole.count
            sent = max(0, sent - 1)
        }
    }

    /// The process is back under another name, in a group that has its multicasts up to `known`: all behind
    /// that go out again. Returns those that the group lacks and that are not here any more, unless they were
    /// returned before.
    mutating func resume(behind known: UInt64) -> ClosedRange<UInt64>? {
        drop(through: known)
        sent = 0
        guard known < settled else { return nil }
        var first = known + 1
        if let toldLost, toldLost.contains(first) { first = toldLost.upperBound + 1 }
        guard first <= settled else { return nil }
        toldLost = known + 1...settled
        return first...settled
    }
}

/// A batch with its sender's life and numbers, which travels as one multicast of the member below.
struct Parcel {
    let life: LifeID
    /// The first payload's number in the life, and among its sender's in the view.
    let first: UInt64
    let firstInView: UInt64
    let payloads: PackedPayloads

    init(_ batch: Outbox.Batch, of life: LifeID, firstInView: UInt64) {
        (self.life, first, self.firstInView, payloads) = (life, batch.first, firstInView, batch.payloads)
    }

    var last: UInt64 { first &+ UInt64(payloads.count) &- 1 }

    var packed: PackedPayloads {
        var label = ByteForm(reserving: 24)
        for word in [life.rawValue, first, firstInView] { label.append(word) }
        return PackedPayloads([Payload(label.bytes), payloads.whole])
    }

    /// Nil for what no member has put together.
    init?(_ packed: PackedPayloads) {
        var parts = packed.makeIterator()
        guard let label = parts.next()?.read({ (try $0.word(), try $0.word(), try $0.word()) }),
            let payloads = parts.next().flatMap(PackedPayloads.init), payloads.count > 0
        else { return nil }
        (life, first, firstInView, self.payloads) = (LifeID(label.0), label.1, label.2, payloads)
    }
}

import NIOCore

/// The sizes of the large requests of one connection that have no response yet. ZooKeeper responds in the
/// order of the requests, so the number of unanswered requests tells which ones these are.
struct UnansweredFrames {
    /// Smaller requests are bounded well enough by their number.
    private static let smallestBytes: Int = 1 << 10
    private static let mostBytes: Int = 16 << 20

    private var frames: CircularBuffer<(number: Int, bytes: Int)> = CircularBuffer(initialCapacity: 1)
    private var lastNumber: Int = 0
    private(set) var bytes: Int = 0

    /// The connection is not read until some of the requests are answered.
    var isFull: Bool { bytes >= Self.mostBytes }

    mutating func append(bytes count: Int) {
        lastNumber += 1
        guard count >= Self.smallestBytes else { return }
        frames.append((lastNumber, count))
        bytes += count
    }

    /// Forgets all requests but the newest `count`.
    mutating func keepLast(_ count: Int) {
        while let frame = frames.first, frame.number <= lastNumber - count {
            bytes -= frames.removeFirst().bytes
        }
    }
}

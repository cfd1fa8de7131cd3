/// What one command knows of nodes, in the order of their paths. Most commands are about one node and its parent, for which
/// a short array is all that it takes.
struct PathRows<Value: Sendable>: Sendable {
    private static var most: Int { 8 }

    private var few: [(path: [UInt8], value: Value)] = []
    /// All of them once there are more than a few.
    private var many = SortedChunks<PathKey, Value>()

    subscript(path: [UInt8]) -> Value? {
        many.count > 0 ? many[PathKey(path)] : few.first { $0.path == path }?.value
    }

    mutating func set(_ value: Value, for path: [UInt8]) {
        guard many.count == 0 else {
            many[PathKey(path)] = value
            return
        }
        let place = few.firstIndex { compareBytes($0.path, path) >= 0 } ?? few.count
        if place < few.count, few[place].path == path {
            few[place].value = value
            return
        }
        if few.isEmpty { few.reserveCapacity(2) }
        few.insert((path, value), at: place)
        guard few.count > Self.most else { return }
        for row in few { many[PathKey(row.path)] = row.value }
        few = []
    }

    func visit(_ body: ([UInt8], Value) throws -> Void) rethrows {
        for row in few { try body(row.path, row.value) }
        try many.visit { try body($0.path, $1) }
    }
}

/// A path in a map in memory.
private struct PathKey: Comparable, Sendable {
    let path: [UInt8]
    init(_ path: [UInt8]) { self.path = path }
    static func < (a: PathKey, b: PathKey) -> Bool { compareBytes(a.path, b.path) < 0 }
}

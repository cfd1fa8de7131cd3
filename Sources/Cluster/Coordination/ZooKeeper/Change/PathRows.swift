/// What one command knows of nodes, in the order of their paths. Most commands are about one node and its parent, for which
/// a short array is all that it takes.
struct PathRows<Value: Sendable>: Sendable {
    private static var most: Int { 8 }

    /// The runtime would copy a tuple element by element, through its metadata.
    private struct Row: Sendable {
        let path: [UInt8]
        var value: Value
    }

    private var few: [Row] = []
    /// All of them once there are more than a few.
    private var many = SortedChunks<PathKey, Value>()

    subscript(path: [UInt8]) -> Value? {
        many.count > 0 ? many[PathKey(path)] : place(of: path).map { few[$0].value }
    }

    /// Changes a value in place. Returns false if there is none.
    mutating func change(_ path: [UInt8], _ body: (inout Value) -> Void) -> Bool {
        if let place: Int = place(of: path) {
            body(&few[place].value)
            return true
        }
        var isFound: Bool = false
        many.change(PathKey(path)) { (value: inout Value) in
            body(&value)
            isFound = true
        }
        return isFound
    }

    private func place(of path: [UInt8]) -> Int? { few.indices.first { few[$0].path == path } }

    mutating func set(_ value: Value, for path: [UInt8]) {
        guard many.count == 0 else {
            many[PathKey(path)] = value
            return
        }
        let place = few.indices.first { compareBytes(few[$0].path, path) >= 0 } ?? few.count
        if place < few.count, few[place].path == path {
            few[place].value = value
            return
        }
        if few.isEmpty { few.reserveCapacity(2) }
        let row = Row(path: path, value: value)
        if place == few.count { few.append(row) } else { few.insert(row, at: place) }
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

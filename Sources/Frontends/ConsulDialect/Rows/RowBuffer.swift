import Coordination

/// Copies of the services or checks of one node, which outlive the cursor that found them. The memory is used
/// again for the next node.
final class RowBuffer<Row> {
    /// Valid until the next `load`.
    private(set) var rows: [Row] = []
    private var memory: UnsafeMutableRawBufferPointer = .allocate(byteCount: 2048, alignment: 1)
    private var ends: [Int] = []

    deinit { memory.deallocate() }

    /// Returns false, and holds no rows, if the node has more than `limit`.
    @discardableResult
    func load(
        _ table: CatalogReader.RowTable, of node: [UInt8], limit: Int = .max, in reader: CatalogReader,
        _ parse: (UnsafeRawBufferPointer) throws -> Row
    ) throws -> Bool {
        rows.removeAll(keepingCapacity: true)
        ends.removeAll(keepingCapacity: true)
        try reader.visitRows(of: table, from: node) { _, value in
            append(value)
            return ends.count <= limit
        }
        guard ends.count <= limit else { return false }
        var start: Int = 0
        for end: Int in ends {
            rows.append(try parse(UnsafeRawBufferPointer(rebasing: memory[start..<end])))
            start = end
        }
        return true
    }

    private func append(_ value: UnsafeRawBufferPointer) {
        let used: Int = ends.last ?? 0
        if used + value.count > memory.count {
            let larger: UnsafeMutableRawBufferPointer = .allocate(
                byteCount: 2 * (used + value.count), alignment: 1)
            larger.copyMemory(from: UnsafeRawBufferPointer(rebasing: memory[..<used]))
            memory.deallocate()
            memory = larger
        }
        UnsafeMutableRawBufferPointer(rebasing: memory[used...]).copyMemory(from: value)
        ends.append(used + value.count)
    }
}

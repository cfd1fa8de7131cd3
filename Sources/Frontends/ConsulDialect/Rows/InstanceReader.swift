import Coordination

/// Reads the instances of one service that a client may see, as stored rows.
final class InstanceReader {
    /// An instance, whose rows are valid until the reader reads the next one.
    typealias Rows = (node: NodeRow, service: ServiceRow)

    /// The least that the rows of an instance, its node and its checks cost.
    private static let unitsPerInstance: Int = 6

    private let seen: SeenCatalog
    private let index: CatalogIndex
    private let name: [UInt8]
    private let isReadable: Bool
    private let contents: NodeContents
    private var node: NodeRow?
    private var key: [UInt8] = []
    private var checkRows: [CheckRow] = []
    /// A superset of the nodes with a check that does not pass. Nil unless the index has been asked.
    private var failingNodes: [IndexContents.Posting]?

    init(of service: String, in seen: SeenCatalog, using index: CatalogIndex) {
        self.seen = seen
        self.index = index
        name = CatalogNames.identity(of: service)
        isReadable = seen.rights.allows(.read, .service, service)
        contents = NodeContents(in: seen, using: index)
    }

    /// The checks of the current instance. Those of its node come first.
    func checks(of service: ServiceRow) throws -> [CheckRow] {
        try contents.checks(of: service, into: &checkRows)
        return checkRows
    }

    /// The checks of the current instance that do not pass.
    func failingChecks(of service: ServiceRow) throws -> [CheckRow] {
        if let failingNodes, !IndexContents.contains(contents.node, in: failingNodes) { return [] }
        return try checks(of: service).filter { !$0.status.equals(CatalogCheck.passing) }
    }

    /// Visits the instances by node and ID, or in the order of `nearness`.
    func visit(_ nearness: Nearness = Nearness(node: ""), _ body: (Rows) throws -> Void) throws {
        guard isReadable else { return }
        guard nearness.node.isEmpty else {
            let named: [(place: [UInt8], node: String)] = try places().compactMap { place in
                try place.withUnsafeBytes(rows).map { (place, $0.node.name.text) }
            }
            for (place, _) in try nearness.sorted(named, in: seen, \.node) {
                if let found: Rows = try place.withUnsafeBytes(rows) { try body(found) }
            }
            return
        }
        try seen.all.visitRows(of: .offers, from: name) { key, _ in
            if let found: Rows = try rows(at: UnsafeRawBufferPointer(rebasing: key[name.count...])) {
                try body(found)
            }
            return true
        }
    }

    /// Visits the instances in random order until `body` returns false. The cost does not depend on the number of
    /// instances that remain.
    ///
    /// - Parameter expected: how many instances `body` takes at least, if there are so many.
    func visitShuffled(expecting expected: Int, _ body: (Rows) throws -> Bool) throws {
        guard isReadable else { return }
        var all: [[UInt8]] = try places(limit: IndexContents.smallNodeRows + 1)
        if all.count > IndexContents.smallNodeRows {
            all = try index.places(of: name, in: seen) ?? places()
            failingNodes = try index.candidates(for: .failingCheck, in: seen)
        }
        try seen.budget.expect(units: Self.unitsPerInstance * min(all.count, expected))
        // This is the shuffle of Fisher and Yates. It notes its swaps, because the index shares the array.
        var moved: [Int: Int] = [:]
        var random = SeededRandom()
        for step: Int in all.indices {
            let drawn: Int = Int.random(in: step..<all.count, using: &random)
            let place: Int = moved.updateValue(moved[step] ?? step, forKey: drawn) ?? drawn
            if let found: Rows = try all[place].withUnsafeBytes(rows), try !body(found) { return }
        }
    }

    /// The keys of the instances in the table of services.
    private func places(limit: Int = .max) throws -> [[UInt8]] {
        var found: [[UInt8]] = []
        try seen.all.visitRows(of: .offers, from: name) { key, _ in
            found.append([UInt8](UnsafeRawBufferPointer(rebasing: key[name.count...])))
            return found.count < limit
        }
        return found
    }

    /// Nil if the client may not read the node.
    private func rows(at place: UnsafeRawBufferPointer) throws -> Rows? {
        let end: Int = place.firstIndex(of: 0) ?? 0
        if contents.move(to: UnsafeRawBufferPointer(rebasing: place[...end])) {
            node = try contents.nodeRow()
        }
        key.removeAll(keepingCapacity: true)
        key.append(contentsOf: place)
        guard let node, let stored: UnsafeRawBufferPointer = try seen.all.row(key, of: .services) else {
            throw StoreError(.damaged, "a service is listed whose node is not there")
        }
        return seen.rights.allowsReading(.node, node.name) ? (node, try ServiceRow(stored)) : nil
    }
}

/// SplitMix64. The system's generator makes a system call for every number.
private struct SeededRandom: RandomNumberGenerator {
    private var state: UInt64 = UInt64.random(in: 0 ... .max)

    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed: UInt64 = (state ^ state >> 30) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        return mixed ^ mixed >> 31
    }
}

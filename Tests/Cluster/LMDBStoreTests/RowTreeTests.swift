import Dispatch
import Synchronization
import Testing

@testable import LayeredStore

/// A tree that leads too far to the left only makes a store slow, which no test of the store sees. These ask
/// for the nearest version exactly.
@Suite("The tree over a layer's versions")
struct RowTreeTests {
    enum Keys: CaseIterable {
        case random, ascending, descending, oneKey, shortWithZeros, longPrefixes, turns

        func key(_ number: Int, _ random: inout SeededNumbers) -> [UInt8] {
            func digits(_ value: Int) -> [UInt8] { bytes(String(1_000_000 + value)) }
            switch self {
            case .random: return bytes("random/") + digits(.random(in: 0..<100_000, using: &random))
            case .ascending: return digits(number)
            case .descending: return digits(100_000 - number)
            case .oneKey: return bytes("key")
            case .shortWithZeros:
                return (0..<Int.random(in: 1...9, using: &random)).map { _ in
                    [0, 0, 1, 255].randomElement(using: &random)!
                }
            case .longPrefixes:
                return [UInt8](repeating: 7, count: [5, 70, 300].randomElement(using: &random)!)
                    + digits(.random(in: 0..<500, using: &random))
            case .turns: return digits(number % 5) + digits(100_000 - number)
            }
        }
    }

    /// A list of which every version is in the tree.
    final class Rows: @unchecked Sendable {
        private let arena = Arena()
        let head: RowNode
        let tree: RowTree
        var undo = UndoLog()

        init() {
            head = Self.node([], 0, nil, arena)
            tree = RowTree(head: head)
        }

        private static func node(_ key: [UInt8], _ transaction: UInt64, _ next: RowNode?, _ arena: Arena)
            -> RowNode
        {
            key.withUnsafeBytes {
                RowNode(
                    at: arena.allocate(RowNode.byteCount(key: key.count, value: 0)), key: $0, value: nil,
                    transaction: transaction, next: next)
            }
        }

        func last(before key: [UInt8], _ transaction: UInt64) -> RowNode {
            key.withUnsafeBytes { tree.last(before: RowPlace(key: $0, transaction: transaction)) }
        }

        @discardableResult func add(_ key: [UInt8], by transaction: UInt64, behind before: RowNode) -> RowNode
        {
            let node = Self.node(key, transaction, before.next, arena)
            before.setNext(node, &undo)
            tree.add(node, &undo)
            return node
        }
    }

    /// How many of `sorted` are before the place.
    private func count(in sorted: [RowNode], before key: [UInt8], _ transaction: UInt64) -> Int {
        var (low, high) = (0, sorted.count)
        while low < high {
            let middle = (low + high) / 2
            let other = [UInt8](sorted[middle].key)
            if other == key ? sorted[middle].transaction > transaction : comesBefore(other, key) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }

    @Test("it leads to the nearest version, whatever transactions were taken back", arguments: Keys.allCases)
    func nearest(keys: Keys) throws {
        var random = SeededNumbers(seed: 1)
        let rows = Rows()
        var sorted = [rows.head]
        var (number, transaction) = (0, UInt64(1))
        while sorted.count < 3_000 {
            let earlier = sorted
            for _ in 0..<[1, 1, 3, 20, 100].randomElement(using: &random)! {
                number += 1
                let key = keys.key(number, &random)
                let position = count(in: sorted, before: key, transaction)
                try #require(rows.last(before: key, transaction) == sorted[position - 1])
                sorted.insert(rows.add(key, by: transaction, behind: sorted[position - 1]), at: position)
            }
            if Bool.random(using: &random) {
                rows.undo.keep()
                transaction += 1
            } else {
                rows.undo.takeBack()
                sorted = earlier
            }
            try #require(rows.tree.last == sorted.last)
        }
        #expect(Array(sequence(first: rows.head, next: \.next)) == sorted)
        for node in sorted.dropFirst() {
            let key = [UInt8](node.key)
            for (key, transaction) in [
                (key, node.transaction), (key, 0), (key + [0], .max), (key + [255], 0),
            ] {
                let nearest = sorted[count(in: sorted, before: key, transaction) - 1]
                try #require(rows.last(before: key, transaction) == nearest)
            }
        }
    }

    @Test("a reader never comes behind its place, while blocks are split and taken back")
    func whileWriting() {
        let rows = Rows()
        @Sendable func key(_ number: Int) -> [UInt8] { bytes(String(1_000_000 + number)) }
        for number in 0..<50 { rows.add(key(number * 10_000), by: 1, behind: rows.tree.last) }
        rows.undo.keep()
        let isOver = Atomic(false)
        let strays = Atomic(0)
        let (begun, ended) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        DispatchQueue(label: "reader").async {
            var random = SeededNumbers(seed: 2)
            begun.signal()
            repeat {
                let wanted = key(.random(in: 1..<500_000, using: &random))
                let found = rows.last(before: wanted, 1)
                let isNewer = equal(found.key, wanted) && found.transaction > 1
                if !isNewer, !comesBefore([UInt8](found.key), wanted) { strays.add(1, ordering: .relaxed) }
            } while !isOver.load(ordering: .relaxed)
            ended.signal()
        }
        begun.wait()
        var random = SeededNumbers(seed: 3)
        for transaction in UInt64(2)..<1_000 {
            for _ in 0..<20 {
                let added = key(.random(in: 0..<500_000, using: &random))
                rows.add(added, by: transaction, behind: rows.last(before: added, transaction))
            }
            if transaction % 8 == 0 { rows.undo.keep() } else { rows.undo.takeBack() }
        }
        isOver.store(true, ordering: .relaxed)
        ended.wait()
        #expect(strays.load(ordering: .relaxed) == 0)
    }

    @Test(
        "a layer is as it was after a transaction is taken back, and the next one writes where that one did")
    func layerRolledBack() {
        let layer = MemoryLayer()
        func append(_ keys: some Sequence<UInt8>, by transaction: UInt64) {
            for key in keys {
                [key].withUnsafeBytes {
                    _ = layer.insert($0, for: $0, in: .history, by: transaction, isLikelyLast: true)
                }
            }
        }
        append(1...40, by: 1)
        layer.commit()
        append(41...200, by: 2)
        layer.rollBack()
        append([201, 100], by: 2)
        layer.commit()
        let keys = sequence(first: layer.list(of: .history).first!, next: \.next).map { $0.key[0] }
        #expect(keys == Array(1...40) + [100, 201])
        #expect(layer.amount.versions == 42 && layer.amount.contentBytes == 84)
        #expect(MemoryLayer(withoutHistory: layer).isEmpty)
    }
}

import Coordination
import Glibc
import Synchronization
import Testing

@testable import LMDBStore
@testable import LayeredStore

/// Counts the pieces that are handed to the disk, and fails them when told to.
private final class Disk: Sendable {
    let pieces = Atomic<Int>(0)
    let failure = Atomic<Int32>(0)

    var options: LMDBStore.Options {
        var options = LMDBStore.Options()
        options.writeBack = { [self] _ in
            pieces.add(1, ordering: .relaxed)
            errno = failure.load(ordering: .relaxed)
            return errno == 0 ? 0 : -1
        }
        return options
    }

    func pieces(of store: LayeredStore, at pace: PointPace) throws -> Int {
        pieces.store(0, ordering: .relaxed)
        try store.synchronize(at: pace)
        return pieces.load(ordering: .relaxed)
    }
}

@Suite("A point in pieces") struct PieceTests {
    let directory = TestDirectory()
    private let disk = Disk()
    private let value = [UInt8](repeating: 7, count: 100)

    private func key(_ number: Int) -> [UInt8] { bytes("key\(100_000 + number)") }

    /// 24,000 rows, about 34 on each page.
    private func filled(pacedFromBytes: Int = .max, memoryBytes: Int = 256 << 20) throws -> LayeredStore {
        var options = disk.options
        (options.layers.pacedFromBytes, options.layers.memoryBytes) = (pacedFromBytes, memoryBytes)
        let store = try LMDBStore.open(directory.store, options: options)
        try store.write { for number in 0..<24_000 { try $0.append(value, for: key(number), in: .history) } }
        try store.synchronize()
        return store
    }

    @Test(
        "a large flush may pause only while it is ahead of the writes and memory is plentiful",
        arguments: [
            (0, 1, 256 << 20, false), (1, 1, 256 << 20, true), (2_000, 1, 256 << 20, false),
            (1, 16 << 20, 256 << 20, false), (1, 1, 640 << 10, false),
        ])
    func pauses(rowsMeanwhile: Int, pacedFromBytes: Int, memoryBytes: Int, expected: Bool) throws {
        let store = try filled(pacedFromBytes: pacedFromBytes, memoryBytes: memoryBytes)
        for number in 0..<2_000 { try store.write { try $0.put(value, for: key(number), in: .index) } }
        var written = 0
        var wasAhead: Bool?
        try store.synchronize(at: .gentle) { isAhead in
            if written > 0 || rowsMeanwhile == 0 { wasAhead = wasAhead ?? isAhead }
            while written < rowsMeanwhile {
                written += 1
                #expect(throws: Never.self) {
                    try store.write { try $0.put(value, for: key(written), in: .attachment) }
                }
            }
        }
        #expect(wasAhead == expected)
    }

    @Test("a piece is measured in pages, not in rows", arguments: [false, true])
    func pages(removes: Bool) throws {
        let store = try filled()
        func change(_ numbers: StrideTo<Int>) throws -> Int {
            for number in numbers {
                try store.write { transaction in
                    if removes {
                        _ = try transaction.remove(key(number), in: .history)
                    } else {
                        try transaction.put(value + [1], for: key(number), in: .history)
                    }
                }
            }
            return try disk.pieces(of: store, at: .gentle)
        }
        // 240 rows each time, and a piece has 48 KiB.
        let pagesOfPiece = (48 << 10) / Int(getpagesize())
        #expect(try change(stride(from: 0, to: 24_000, by: 100)) >= 200 / pagesOfPiece)
        #expect(try change(stride(from: 1_001, to: 1_241, by: 1)) <= 5)
        let found = try store.read { try $0.value(of: key(1_240), in: .history) }
        #expect(found == (removes ? nil : value + [1]))
    }

    @Test(
        "pieces are larger after large batches, and largest when the caller waits or memory runs out",
        arguments: [
            (PointPace.gentle, 1, 256 << 20, 16...30), (.gentle, 240, 256 << 20, 2...3),
            (.brisk, 1, 256 << 20, 1...1), (.gentle, 1, 64 << 10, 1...1),
        ])
    func paces(pace: PointPace, batch: Int, memoryBytes: Int, expected: ClosedRange<Int>) throws {
        _ = try filled()
        var options = disk.options
        options.layers.memoryBytes = memoryBytes
        let store = try LMDBStore.open(directory.store, options: options)
        for first in stride(from: 0, to: 240, by: batch) {
            try store.write { transaction in
                for row in first..<first + batch {
                    try transaction.put(value, for: key(row * 100), in: .history)
                }
            }
        }
        #expect(expected ~= (try disk.pieces(of: store, at: pace)))
    }

    @Test("history leaves memory before the point ends, and every row can be read at every step")
    func historyFirst() throws {
        let store = try LMDBStore.open(directory.store, options: disk.options)
        for number in 0..<3_000 {
            try store.write { transaction in
                try transaction.append(value + value + value, for: key(number), in: .history)
                try transaction.put(value, for: key(number), in: .index)
            }
        }
        let earlier = try store.openView()
        var sizes = [store.bytesWrittenSincePoint]
        var steps = try store.beginPoint()
        while try steps.next() {
            if sizes.last != store.bytesWrittenSincePoint { sizes.append(store.bytesWrittenSincePoint) }
            for view in [earlier, try store.openView()] {
                for number in [0, 1_500, 2_999] {
                    #expect(try view.value(of: key(number), in: .history) == value + value + value)
                    #expect(try view.value(of: key(number), in: .index) == value)
                }
            }
        }
        let row = key(0).count + RowNode.overhead
        #expect(sizes == [3_000 * (2 * row + 400), 3_000 * (row + 100), 0])
    }

    @Test("a piece that the disk does not take is a failed sync", arguments: [EIO, ENOSPC])
    func failed(code: Int32) throws {
        do {
            let store = try filled()
            try store.write { try $0.put([1], for: key(0), in: .history) }
            disk.failure.store(code, ordering: .relaxed)
            #expect(throws: StoreError.self) { try store.synchronize(at: .gentle) }
            disk.failure.store(0, ordering: .relaxed)
            #expect(store.syncFailure?.code == (code == EIO ? .failed : .full))
            #expect(throws: StoreError.self, "the system tells of the error only once") {
                try store.synchronize()
            }
        }
        let store = try LMDBStore.open(directory.store, options: disk.options)
        #expect(try store.read { try $0.value(of: key(0), in: .history) } == value)
    }
}

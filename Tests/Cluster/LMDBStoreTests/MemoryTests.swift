import Coordination
import Glibc
import Testing

@testable import LMDBStore
@testable import LayeredStore

@Suite("The store's memory") struct MemoryTests {
    let directory = TestDirectory()
    private let value = [UInt8](repeating: 7, count: 1_000)

    private func fill(_ store: LayeredStore, _ numbers: Range<Int>) throws {
        try store.write { for number in numbers { try $0.put(value, for: bytes("k\(number)"), in: .index) } }
    }

    /// The resident part of the data file, as the system tells it.
    private func mappedKiB() throws -> Int {
        let file = try #require(fopen("/proc/self/smaps", "r"))
        defer { fclose(file) }
        var (line, isOurs) = ([CChar](repeating: 0, count: 1_024), false)
        while let text = fgets(&line, 1_024, file).map({ String(cString: $0) }) {
            if text.hasSuffix("\(directory.store)/\(StoreDirectory.dataName)\n") { isOurs = true }
            if isOurs, text.hasPrefix("Rss:") { return try #require(Int(text.split(separator: " ")[1])) }
        }
        throw StoreError(.failed, "the data file is not mapped")
    }

    @Test("a point unmaps the file's pages, and a view that was open reads on")
    func unmapped() throws {
        let store = try LMDBStore.open(directory.store)
        try fill(store, 0..<8_000)
        try store.synchronize()
        let view = try store.openView()
        #expect(try contents(view, .index).count == 8_000)
        #expect(try mappedKiB() > 8_000)
        try fill(store, 8_000..<8_001)
        try store.synchronize()
        #expect(try mappedKiB() < 2_500)
        #expect(try contents(view, .index).map(\.value) == Array(repeating: value, count: 8_000))
    }

    @Test("only the writer's cursor moves the place at which a layer's next row is inserted")
    func finger() throws {
        let store = try LMDBStore.open(directory.store)
        try fill(store, 0..<10)
        let list = try store.read { try #require($0 as? LayeredView).layers[0].list(of: .index) }
        func placeAfterSeeking(in reader: any OrderedReader) throws -> [UInt8] {
            _ = try bytes("k3").withUnsafeBytes { try reader.cursor(in: .index).seek(atOrAfter: $0) }
            return [UInt8](list.finger.key)
        }
        #expect(try store.read { try placeAfterSeeking(in: $0) } == bytes("k8"))
        #expect(try store.write { try placeAfterSeeking(in: $0) } == bytes("k2"))
        _ = try store.write { try $0.cursor(in: .index).seek(atOrAfter: bytes("k7")) }
        #expect(try placeAfterSeeking(in: store.beginStaging()) == bytes("k6"))
    }

    @Test("a large file may have twice as much in memory")
    func large() throws {
        var options = LMDBStore.Options()
        (options.layers.memoryBytes, options.layers.largeFileBytes) = (1 << 20, 512 << 10)
        let store = try LMDBStore.open(directory.store, options: options)
        try fill(store, 0..<600)
        #expect(store.isBehind)
        try store.synchronize()
        try fill(store, 0..<600)
        #expect(!store.isBehind)
        try fill(store, 600..<1_200)
        #expect(store.isBehind && !store.isFull)
    }
}

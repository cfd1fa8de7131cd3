import Coordination
import Testing

@testable import LMDBStore
@testable import LayeredStore

@Suite("A store that is larger than the memory") struct ReadAheadTests {
    private func requests(for reads: [Range<Int>]) -> [Range<Int>] {
        var readAhead = ReadAhead()
        return reads.compactMap { readAhead.request(before: $0) }
    }

    private func scattered(_ number: Int) -> Int { 1_000_000 + number * 7_919 % 100_003 * 100 }

    @Test("reads nothing but a scattered value itself, in one request")
    func random() {
        let pages = (0..<1_000).map { scattered($0)..<scattered($0) + 1 }
        #expect(requests(for: pages).isEmpty)
        let values = (0..<1_000).map { scattered($0)..<scattered($0) + 3 }
        #expect(requests(for: values) == values)
    }

    @Test("reads two scans in large requests, although scattered reads come between")
    func scans() {
        let reads = (0..<10_000).flatMap { [$0, 50_000 + $0, scattered($0)] }.map { $0..<$0 + 1 }
        let requested = requests(for: reads)
        let pages = Set(requested.joined())
        #expect(requested.count < 400 && pages.count == requested.joined().count && pages.count < 20_300)
        #expect((1..<10_000).allSatisfy { pages.contains($0) && pages.contains(50_000 + $0) })
    }

    @Test("turns off the kernel's read-ahead once it has grown that large, and when it is opened")
    func threshold() throws {
        let directory = TestDirectory()
        var options = LMDBStore.Options()
        options.memoryBytes = 1 << 20
        let value = [UInt8](repeating: 7, count: 10_000)
        do {
            let store = try LMDBStore.open(directory.store, options: options)
            #expect(store.integrity?.exceedsMemory == false)
            try store.write {
                for key in 1...200 as ClosedRange<UInt8> { try $0.put(value, for: [key], in: .lease) }
            }
            try store.synchronize()
            #expect(store.integrity?.exceedsMemory == true)
        }
        let store = try LMDBStore.open(directory.store, options: options)
        #expect(store.integrity?.exceedsMemory == true)
        try store.read { reader in
            for key in 1...200 as ClosedRange<UInt8> {
                let stored = try reader.value(of: [key], in: .lease)
                #expect(stored == value)
            }
        }
    }
}

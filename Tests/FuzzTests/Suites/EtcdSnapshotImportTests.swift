import Automata
import Coordination
import Testing

@testable import EtcdDialect

@Suite("Malformed etcd snapshots") struct EtcdSnapshotImportTests {
    private func restore(_ input: [UInt8]) throws { try FuzzTarget.etcdSnapshot.parse(input) }

    /// The meta page of the sample, with `pages` from page 3 on, where the root is.
    private func file(root pages: [UInt8]) -> [UInt8] { BoltSample().input.dropLast(1024) + pages }

    private func leaf(_ elements: [BoltPage.Element]) -> [UInt8] {
        var page = BoltPage.leaf(id: 3, elements)
        page[12] = UInt8(page.count / 512 - 1)
        return page
    }

    @Test("entries that all refer to one large value are refused")
    func overlappingEntries() {
        let large = BoltPage.Element(key: [1], value: [UInt8](repeating: 0, count: 2000))
        var page = leaf([large] + repeatElement(BoltPage.Element(key: [], value: []), count: 99))
        for index in 1..<100 {
            var element: [UInt8] = []
            for word in [0, (100 - index) * BoltPage.elementBytes, 1, 2000] {
                element.appendLittleEndian(UInt32(word))
            }
            let start = BoltPage.headerBytes + index * BoltPage.elementBytes
            page.replaceSubrange(start..<start + element.count, with: element)
        }
        #expect(throws: EtcdSnapshotError.damaged("its entries overlap")) { try restore(file(root: page)) }
    }

    @Test("a branch page that refers to itself is refused")
    func cycle() {
        let page = BoltPage.branch(id: 3, [([0], 3), ([1], 3)])
        #expect(throws: EtcdSnapshotError.damaged("its B+tree contains a cycle")) {
            try restore(file(root: page))
        }
    }

    @Test("hundreds of buckets are refused")
    func manyBuckets() {
        let bucket = BoltPage.Element(key: [1], value: BoltPage.bucket(root: 1), isBucket: true)
        #expect(throws: EtcdSnapshotError.damaged("it has more than 256 buckets")) {
            try restore(file(root: leaf(Array(repeating: bucket, count: 257))))
        }
    }

    @Test("the reported size never exceeds the file", arguments: [1 << 54, UInt64.max])
    func reportedSize(pageCount: UInt64) throws {
        let input = BoltSample(pageCount: pageCount).input
        #expect(try BoltSample.withSnapshot(input) { try $0.summary().bytes } == 5 * 512)
    }

    @Test(
        "extreme numbers cause no overflow during or after the import",
        arguments: [
            BoltSample(subRevision: .max), BoltSample(version: .max), BoltSample(leaseSeconds: .max),
            BoltSample(authRevision: .max),
        ])
    func extremeNumbers(sample: BoltSample) {
        #expect(throws: Never.self) { try FuzzTarget.etcdSnapshot.accepts(sample.input) }
    }
}

import Glibc

/// Reads a file in the format of bbolt (see `BoltPage`), as it lies in memory that the system maps. Whatever stands in it:
/// what cannot be read throws `EtcdSnapshotError`.
final class BoltFile: @unchecked Sendable {
    typealias Entry = (key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer)

    /// A tree of entries: one of pages, or a page that is a value of the tree above.
    struct Bucket {
        fileprivate enum Root {
            case page(UInt64)
            case value(UnsafeRawBufferPointer)
        }
        fileprivate let root: Root
    }

    /// etcd has about a dozen buckets. Each is walked separately, so their number multiplies the work.
    private static let bucketLimit: Int = 256

    let bytes: UnsafeRawBufferPointer
    private var pageBytes = 0
    /// What its pages take; a file may be longer.
    private(set) var usedBytes = 0
    private var root = Bucket(root: .page(0))

    /// - Parameter trailingBytes: of the end of the file that are not part of it.
    init(_ path: String, trailingBytes: Int) throws(EtcdSnapshotError) {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw .unreadable(path, errno) }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0 else { throw .unreadable(path, errno) }
        let count = Int(status.st_size)
        guard count > trailingBytes, let memory = mmap(nil, count, PROT_READ, MAP_PRIVATE, file, 0),
            memory != MAP_FAILED
        else { throw .damaged("the file is too short") }
        bytes = UnsafeRawBufferPointer(start: memory, count: count)
        try findRoot(UnsafeRawBufferPointer(rebasing: bytes.dropLast(trailingBytes)))
    }

    deinit { munmap(UnsafeMutableRawPointer(mutating: bytes.baseAddress!), bytes.count) }

    /// The newer one of the two first pages that are whole.
    private func findRoot(_ file: UnsafeRawBufferPointer) throws(EtcdSnapshotError) {
        var newest: UInt64?
        for start in [0, 4096, 8192, 16_384, 65_536] where start + 80 <= file.count {
            let meta = UnsafeRawBufferPointer(rebasing: file[(start + 16)..<(start + 80)])
            guard Self.number(UInt32.self, meta, at: 0) == BoltPage.magic,
                Self.number(UInt32.self, meta, at: 4) == 2,
                Self.number(UInt64.self, meta, at: 56) == BoltPage.fnv1a(meta[..<56])
            else { continue }
            let transaction = Self.number(UInt64.self, meta, at: 48)
            guard newest.map({ $0 < transaction }) ?? true else { continue }
            newest = transaction
            pageBytes = Int(Self.number(UInt32.self, meta, at: 8))
            let used = UInt128(Self.number(UInt64.self, meta, at: 40)) * UInt128(pageBytes)
            usedBytes = min(Int(clamping: used), file.count)
            root = Bucket(root: .page(Self.number(UInt64.self, meta, at: 16)))
        }
        guard newest != nil, 512...(1 << 20) ~= pageBytes else {
            throw .damaged("the file is not an etcd database")
        }
    }

    /// In the order of their names.
    func buckets() throws -> [(name: [UInt8], bucket: Bucket)] {
        var found: [([UInt8], Bucket)] = []
        try visit(root) { entry, isBucket in
            guard isBucket, entry.value.count >= 16 else { return }
            guard found.count < Self.bucketLimit else {
                throw EtcdSnapshotError.damaged("it has more than \(Self.bucketLimit) buckets")
            }
            let page = Self.number(UInt64.self, entry.value, at: 0)
            // A small bucket is a page of its own behind its head.
            let root: Bucket.Root =
                page == 0 ? .value(UnsafeRawBufferPointer(rebasing: entry.value[16...])) : .page(page)
            found.append(([UInt8](entry.key), Bucket(root: root)))
        }
        return found
    }

    /// Nil where there is none.
    func bucket(_ name: String) throws -> Bucket? {
        try buckets().first { $0.name.elementsEqual(name.utf8) }?.bucket
    }

    /// Calls `body` with every entry, in the order of the keys.
    func visit(_ bucket: Bucket, _ body: (Entry) throws -> Void) throws {
        try visit(bucket) { entry, _ in try body(entry) }
    }

    private func visit(_ bucket: Bucket, _ body: (Entry, _ isBucket: Bool) throws -> Void) throws {
        // In a valid file no two elements share bytes, so a walk reads at most the size of the file. This
        // limit stops cycles, and entries that all refer to one large value.
        var unread = bytes.count
        switch bucket.root {
        case .value(let page): try visit(page, depth: 0, &unread, body)
        case .page(let id): try visit(try page(id), depth: 0, &unread, body)
        }
    }

    private func page(_ id: UInt64) throws -> UnsafeRawBufferPointer {
        guard id < UInt64(bytes.count / pageBytes) else {
            throw EtcdSnapshotError.damaged("a page is missing")
        }
        let start = Int(id) * pageBytes
        guard start + BoltPage.headerBytes <= bytes.count else {
            throw EtcdSnapshotError.damaged("a page is missing")
        }
        let pages = 1 + Int(Self.number(UInt32.self, bytes, at: start + 12))
        return UnsafeRawBufferPointer(rebasing: bytes[start..<min(bytes.count, start + pages * pageBytes)])
    }

    private func visit(
        _ page: UnsafeRawBufferPointer, depth: Int, _ unread: inout Int,
        _ body: (Entry, _ isBucket: Bool) throws -> Void
    ) throws {
        guard page.count >= BoltPage.headerBytes, depth < 64 else {
            throw EtcdSnapshotError.damaged("its B+tree contains a cycle")
        }
        let isLeaf = Self.number(UInt16.self, page, at: 8) == BoltPage.Kind.leaf.rawValue
        guard isLeaf || Self.number(UInt16.self, page, at: 8) == BoltPage.Kind.branch.rawValue else {
            throw EtcdSnapshotError.damaged("a page has an unexpected type")
        }
        for index in 0..<Int(Self.number(UInt16.self, page, at: 10)) {
            let element = BoltPage.headerBytes + index * BoltPage.elementBytes
            guard element + BoltPage.elementBytes <= page.count else {
                throw EtcdSnapshotError.damaged("a page is truncated")
            }
            unread -= BoltPage.elementBytes
            guard unread >= 0 else { throw EtcdSnapshotError.damaged("its B+tree contains a cycle") }
            func word(_ place: Int) -> Int { Int(Self.number(UInt32.self, page, at: element + 4 * place)) }
            guard isLeaf else {
                let below = Self.number(UInt64.self, page, at: element + 8)
                try visit(try self.page(below), depth: depth + 1, &unread, body)
                continue
            }
            let key = element + word(1)
            let value = key + word(2)
            guard value + word(3) <= page.count else {
                throw EtcdSnapshotError.damaged("a page is truncated")
            }
            unread -= word(2) + word(3)
            guard unread >= 0 else { throw EtcdSnapshotError.damaged("its entries overlap") }
            let entry = (
                key: UnsafeRawBufferPointer(rebasing: page[key..<value]),
                value: UnsafeRawBufferPointer(rebasing: page[value..<(value + word(3))])
            )
            try body(entry, word(0) & 1 == 1)
        }
    }

    private static func number<Number: FixedWidthInteger>(
        _: Number.Type, _ bytes: UnsafeRawBufferPointer, at offset: Int
    ) -> Number { Number(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: Number.self)) }
}

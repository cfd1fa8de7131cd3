import Coordination
import Glibc
import Testing

@testable import LMDBStore
@testable import LayeredStore

@Suite struct ChecksumTests {
    let directory = TestDirectory()
    private var data: String { "\(directory.store)/\(StoreDirectory.dataName)" }
    private var point: String { "\(directory.store)/\(PointFile.name)" }

    private func open(ignoresChecksums: Bool = false) throws -> LayeredStore {
        var options = LMDBStore.Options()
        options.synchronises = false
        options.ignoresChecksums = ignoresChecksums
        return try LMDBStore.open(directory.store, options: options)
    }

    /// Writes and removes short and long keys with small and large values, and flushes.
    private func churn(_ store: LayeredStore, _ random: inout SeededNumbers, rows: Int) throws {
        try store.write { transaction in
            for _ in 0..<rows {
                let table: StoreTable = Bool.random(using: &random) ? .index : .family
                let number = UInt8.random(in: 0...255, using: &random)
                let key = [UInt8](repeating: number, count: number % 40 == 0 ? 700 : 9)
                if Int.random(in: 0..<4, using: &random) == 0 {
                    try transaction.remove(key, in: table)
                } else {
                    let count = Int.random(in: 0..<30, using: &random) == 0 ? 9000 : 200
                    let byte = UInt8.random(in: 0...255, using: &random)
                    try transaction.put([UInt8](repeating: byte, count: count), for: key, in: table)
                }
            }
        }
        try store.synchronize()
    }

    /// Changes the file in place, as a disk would.
    private func overwrite(_ bytes: [UInt8], at offset: Int, in path: String? = nil) {
        let file = Glibc.open(path ?? data, O_WRONLY)
        defer { close(file) }
        #expect(pwrite(file, bytes, bytes.count, off_t(offset)) == bytes.count)
    }

    private func offset(of text: String) throws -> Int {
        let (file, wanted) = (try readFile(data), bytes(text))
        return try #require(file.indices.last { file[$0] == wanted[0] && file[$0...].starts(with: wanted) })
    }

    /// Nil if the body has thrown `.damaged`.
    private func unlessDamaged<R>(_ body: () throws -> R) throws -> R? {
        do { return try body() } catch let error as StoreError where error.code == .damaged { return nil }
    }

    /// A store with one recognizable row among many.
    private func storeWithBalance() throws -> LayeredStore {
        let store = try open()
        try store.write { transaction in
            for number in 100..<400 {
                let value = number == 250 ? "balance=1000" : String(repeating: "v", count: 100)
                try transaction.put(bytes(value), for: bytes("key\(number)"), in: .index)
            }
        }
        try store.synchronize()
        return store
    }

    @Test("a changed byte in a closed store is harmless or refused at the start")
    func flipWhileClosed() throws {
        var random = SeededNumbers(seed: 1)
        let expected: [[[UInt8]]]
        do {
            let store = try open()
            for _ in 0..<2 { try churn(store, &random, rows: 300) }
            expected = try image(store)
        }
        let whole = try readFile(data)
        var refused = 0
        for _ in 0..<300 {
            // Half of the changes hit a page's header or its offsets.
            let within = Int.random(in: 0..<(Bool.random(using: &random) ? 32 : 4096), using: &random)
            let offset = 4096 * Int.random(in: 0..<whole.count / 4096, using: &random) + within
            overwrite([whole[offset] ^ UInt8.random(in: 1...255, using: &random)], at: offset)
            if let store = try unlessDamaged({ try open() }) {
                #expect(same(try image(store), expected), "offset \(offset)")
            } else {
                refused += 1
            }
            overwrite([whole[offset]], at: offset)
        }
        #expect(refused > 60)
    }

    @Test("a changed byte in an open store reaches no reader and no later flush")
    func flipWhileOpen() throws {
        var random = SeededNumbers(seed: 2)
        do {
            let store = try open()
            for _ in 0..<3 { try churn(store, &random, rows: 200) }
        }
        let (whole, wholePoint) = (try readFile(data), try readFile(point))
        func change(_ store: LayeredStore) throws {
            var random = SeededNumbers(seed: 3)
            try churn(store, &random, rows: 20)
        }
        let expected: [[[UInt8]]]
        do {
            let store = try open()
            try change(store)
            expected = try image(store)
        }
        var detected = 0
        for _ in 0..<150 {
            try writeFile(whole, data)
            try writeFile(wholePoint, point)
            // The headers of a page's siblings are left out: LMDB may read them unverified, and then crash.
            let offset =
                4096 * Int.random(in: 0..<whole.count / 4096, using: &random)
                + Int.random(in: 2048..<4096, using: &random)
            let found = try unlessDamaged { () -> [[[UInt8]]] in
                let store = try open()
                overwrite([whole[offset] ^ 1], at: offset)
                try change(store)
                return try image(store)
            }
            if let found { #expect(same(found, expected), "offset \(offset)") } else { detected += 1 }
        }
        #expect(detected > 30)
    }

    @Test("a page is verified again after an earlier read has found it intact")
    func verifiedAgain() throws {
        let store = try storeWithBalance()
        func balance() throws -> [UInt8]? { try store.read { try $0.value(of: bytes("key250"), in: .index) } }
        #expect(try balance() == bytes("balance=1000"))
        overwrite(bytes("9"), at: try offset(of: "balance=1000") + 8)
        #expect { try balance() } throws: { "\($0)".contains("\(data) does not match its checksum") }
        // From then on nothing is read, not even from intact pages.
        #expect(try unlessDamaged { try store.read { try $0.value(of: bytes("key100"), in: .index) } } == nil)
        #expect(store.integrity?.damage != nil)
    }

    @Test("rows that LMDB moves from a damaged neighbor get no valid checksum")
    func damagedNeighbor() throws {
        let store = try storeWithBalance()
        let (offset, file) = (try offset(of: "balance=1000"), try readFile(data))
        let page = Array(file[(offset & ~4095)...].prefix(4096))
        // Deleting the keys behind that page makes LMDB refill their page from the damaged one.
        let later = (251..<400).map { bytes("key\($0)") }.filter { !page.contains($0) }
        try store.write { transaction in for key in later { try transaction.remove(key, in: .index) } }
        overwrite(bytes("9"), at: offset + 8)
        #expect(try unlessDamaged { try store.synchronize() } == nil)
    }

    @Test("a lost or misdirected write of a page is refused at the start")
    func lostWrite() throws {
        var random = SeededNumbers(seed: 4)
        let older: [UInt8]
        let expected: [[[UInt8]]]
        do {
            let store = try open()
            for _ in 0..<6 { try churn(store, &random, rows: 150) }
            older = try readFile(data)
            try churn(store, &random, rows: 150)
            expected = try image(store)
        }
        let newer = try readFile(data)
        var refused = 0
        for start in stride(from: 8192, to: older.count, by: 4096) {
            let page = start..<start + 4096
            for wrong in [older[page], newer[(start - 4096)..<start]] where wrong != newer[page] {
                overwrite(Array(wrong), at: start)
                if let store = try unlessDamaged({ try open() }) {
                    #expect(same(try image(store), expected), "page at \(start)")
                } else {
                    refused += 1
                }
                overwrite(Array(newer[page]), at: start)
            }
        }
        #expect(refused > 20)
    }

    @Test("a store without checksums opens, and has them from its next flush on")
    func migration() throws {
        _ = try storeWithBalance()
        var old = try #require(PointFile(in: directory.store, create: false).point)
        old.digest = nil
        try writeFile(old.encoded + old.encoded, point)
        do {
            let store = try open()
            try store.write { try $0.put([1], for: [2], in: .meta) }
            try store.synchronize()
        }
        overwrite(bytes("9"), at: try offset(of: "balance=1000") + 8)
        #expect(try unlessDamaged { try open() } == nil)
        let salvaged = try open(ignoresChecksums: true)
        #expect(try salvaged.read { try $0.value(of: bytes("key250"), in: .index) } == bytes("balance=9000"))
    }

    @Test("the checksums that commits maintain are those that a start computes")
    func incrementalDigest() throws {
        var random = SeededNumbers(seed: 5)
        for _ in 0..<8 {
            let store = try open()
            for _ in 0..<4 { try churn(store, &random, rows: Int.random(in: 1...400, using: &random)) }
        }
        _ = try open()
    }

    @Test("a scrub covers every page in use and finds damage that nobody reads")
    func scrub() throws {
        let store = try storeWithBalance()
        try store.write { try $0.put([UInt8](repeating: 7, count: 600_000), for: [1], in: .family) }
        try store.synchronize()
        func scrubAll() throws -> Int {
            var (next, verified): (Int?, Int) = (0, 0)
            while let page = next {
                let step = try store.scrub(from: page)
                (next, verified) = (step.nextPage, verified + step.verifiedBytes)
            }
            return verified
        }
        #expect(try scrubAll() == store.size.inUse - 2 * 4096)
        overwrite(bytes("9"), at: try offset(of: "balance=1000") + 8)
        #expect(try unlessDamaged(scrubAll) == nil)
        #expect(store.integrity?.damage != nil)
    }
}

/// Compares with `memcmp`, which is much faster than `==` in a debug build.
private func same(_ first: [[[UInt8]]], _ second: [[[UInt8]]]) -> Bool {
    first.elementsEqual(second) { $0.elementsEqual($1) { a, b in a.withUnsafeBytes { equal($0, b) } } }
}

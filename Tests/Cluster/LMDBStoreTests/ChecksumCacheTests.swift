import Coordination
import Glibc
import Testing

@testable import LMDBStore
@testable import LayeredStore

@Suite struct ChecksumCacheTests {
    let directory = TestDirectory()
    private var data: String { "\(directory.store)/\(StoreDirectory.dataName)" }
    private var cacheFiles: [String] {
        ["checksums", "pages.0", "pages.1"].map { "\(directory.store)/\($0)" }
    }

    private func open(cacheFromBytes: Int? = 0) throws -> LayeredStore {
        var options = LMDBStore.Options()
        options.synchronises = false
        options.checksumCacheFromBytes = cacheFromBytes
        return try LMDBStore.open(directory.store, options: options)
    }

    /// Rewrites enough rows to span several blocks of the cache.
    private func write(round: UInt8, to store: LayeredStore) throws {
        try store.write { transaction in
            for number in stride(from: 0, to: 1500, by: Int(round)) {
                try transaction.put(
                    [UInt8](repeating: round, count: 3000), for: bytes("key\(number)"), in: .index)
            }
        }
    }

    private func create(cacheFromBytes: Int? = 0) throws -> [[[UInt8]]] {
        let store = try open(cacheFromBytes: cacheFromBytes)
        try store.write { try $0.put(bytes("balance=1000"), for: bytes("account"), in: .family) }
        for round: UInt8 in 1...3 {
            try write(round: round, to: store)
            try store.synchronize()
        }
        return try image(store)
    }

    private func flipByte(at offset: Int, in path: String) throws {
        let flipped = [try readFile(path)[offset] ^ 1]
        let file = Glibc.open(path, O_WRONLY)
        defer { close(file) }
        #expect(pwrite(file, flipped, 1, off_t(offset)) == 1)
    }

    private func flipBalance() throws {
        let (file, wanted) = (try readFile(data), bytes("balance=1000"))
        // The only row of its table lies at the end of a page.
        let found = stride(from: 4096, through: file.count, by: 4096).flatMap { end in
            (end - 16..<end).filter { file[$0..<end].starts(with: wanted) }
        }
        #expect(!found.isEmpty)
        for offset in found { try flipByte(at: offset + 8, in: data) }
    }

    /// Only a start that uses the cache overlooks a damaged row.
    private func opensFromCache(cacheFromBytes: Int? = 0) throws -> Bool {
        try flipBalance()
        do {
            _ = try open(cacheFromBytes: cacheFromBytes)
            return true
        } catch let error as StoreError where error.code == .damaged { return false }
    }

    @Test("a store that was opened from its cache has the same rows, and goes on with valid checksums")
    func reopening() throws {
        var expected = try create()
        for round: UInt8 in 4...6 {
            let store = try open()
            #expect(try image(store) == expected)
            try write(round: round, to: store)
            try store.synchronize()
            expected = try image(store)
        }
        #expect(try image(open(cacheFromBytes: nil)) == expected)
        #expect(try opensFromCache())
    }

    @Test("damage is found by the read that meets it, and then by the next start")
    func damage() throws {
        _ = try create()
        try flipBalance()
        do {
            let store = try open()
            #expect(throws: StoreError.self) {
                try store.read { try $0.value(of: bytes("account"), in: .family) }
            }
        }
        #expect(#expect(throws: StoreError.self) { try open() }?.code == .damaged)
    }

    @Test("a crash between saving the cache and recording the flush leaves the cache valid")
    func interruptedFlush() throws {
        let expected = try create()
        do {
            let store = try open()
            try write(round: 4, to: store)
            try store.writeOut(store.seal())
            let environment = try #require(store.dataFile as? LMDBFile).environment
            environment.integrity.saveChecksums(flush: environment.pointFile.nextSequence)
        }
        #expect(try image(open()) == expected)
        #expect(try opensFromCache())
    }

    @Test("a damaged cache changes no row")
    func damagedCache() throws {
        let expected = try create()
        var random = SeededNumbers(seed: 1)
        for path in cacheFiles {
            for _ in 0..<5 {
                let offset = Int.random(in: 0..<(try readFile(path).count), using: &random)
                try flipByte(at: offset, in: path)
                #expect(try image(open()) == expected, "\(path) at \(offset)")
                try flipByte(at: offset, in: path)
            }
        }
    }

    @Test("a cache that an older release has not kept current is ignored", arguments: [false, true])
    func staleCache(isRewritten: Bool) throws {
        _ = try create()
        for (round, keepsCache) in [(4, false), (5, false), (6, isRewritten)] as [(UInt8, Bool)] {
            let store = try open(cacheFromBytes: keepsCache ? 0 : nil)
            try write(round: round, to: store)
            try store.synchronize()
        }
        #expect(try opensFromCache() == isRewritten)
    }

    @Test("a small store has no cache")
    func smallStore() throws {
        _ = try create(cacheFromBytes: 1 << 30)
        #expect(cacheFiles.allSatisfy { access($0, F_OK) != 0 })
        #expect(try !opensFromCache(cacheFromBytes: 1 << 30))
    }
}

import Member
import Simulation
import Testing

@testable import Coordination
@testable import EtcdDialect

@Suite("Paged and streamed lists") struct ListTests {
    private let service: MemoryService

    init() throws { service = try MemoryService() }

    private func key(_ number: Int) -> [UInt8] { Array("k\(100_000 + number)".utf8) }

    private func apply(_ commands: [KeyValueCommand]) {
        let port = service.openPort { _ in }
        for (token, command) in commands.enumerated() {
            port.submit(.command(command.command), token: UInt64(token))
        }
        port.flush()
        port.close()
    }

    private func fill(_ count: Int) { apply((0..<count).map { .put(PutOperation(key: key($0), value: [])) }) }

    private func firstPage(limit: Int64, end: [UInt8] = Array("l".utf8)) -> RangeQuery {
        var query = RangeQuery(range: KeyRange(key: Array("k".utf8), end: end))
        query.limit = limit
        return query
    }

    private func page(after result: RangeResult, of query: RangeQuery) -> RangeQuery? {
        guard result.more, let last = result.keyValues.last else { return nil }
        var next = query
        next.range.key = last.key + [0]
        if next.revision == 0 { next.revision = result.revision }
        return next
    }

    @Test("a scan returns in parts what one range returns", arguments: 1...4)
    func scan(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        fill(200)
        apply((0..<60).map { _ in .delete(DeleteOperation(range: KeyRange(key: key(random.index(200))))) })
        for _ in 0..<60 {
            var query = firstPage(limit: random.element([0, 0, 1, 10, 50, 200, 300]))
            query.range.key = key(random.index(100))
            query.range.end = random.element([nil, [], key(50), key(150), Array("l".utf8)])
            query.revision = random.element([0, 120, 201])
            (query.keysOnly, query.countOnly) = (random.coin(), random.chance(100_000))
            let bytes = random.element([1, 400, 100_000])
            try service.read { view in
                let reader = KeyValueReader(view)
                var (scan, merged) = (RangeScan(query), RangeResult())
                while !scan.isComplete {
                    #expect(!merged.more && merged.count == 0)
                    let part = try RangeResult(scan.next(bytes: bytes, in: reader))
                    #expect(part.keyValues.count <= bytes / 32 + 1)
                    let earlier = merged.keyValues
                    merged = part
                    merged.keyValues = earlier + part.keyValues
                }
                #expect(try merged == reader.range(query))
            }
        }
    }

    @Test("counts are those of a full walk, while keys change and lists interleave", arguments: 1...4)
    func exact(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        fill(900)
        let members = [PageCounts(), PageCounts(), PageCounts()]
        var lists: [RangeQuery] = []
        var derived = 0
        for _ in 0..<60 {
            while lists.count < 4 {
                let end = random.element([[], Array("l".utf8), key(700)])
                lists.append(firstPage(limit: Int64(random.number(in: 2...200)), end: end))
                lists[lists.count - 1].order = random.coin() ? .none : .ascending
            }
            let query = lists.remove(at: random.index(lists.count))
            let member = random.element(members)
            if member.page(before: query) != nil { derived += 1 }
            let result = try service.read { try KeyValueReader($0).range(query, counting: member) }
            var whole = query
            whole.limit = 0
            let expected = try service.read { try KeyValueReader($0).range(whole) }.keyValues
            #expect(result.count == expected.count && result.more == (expected.count > query.limit))
            #expect(result.keyValues == Array(expected.prefix(Int(query.limit))))
            if let next = page(after: result, of: query) { lists.append(next) }
            apply(
                (0..<random.index(10)).map { _ in
                    let key = key(random.index(1_000))
                    return random.coin()
                        ? .put(PutOperation(key: key, value: []))
                        : .delete(DeleteOperation(range: KeyRange(key: key)))
                })
        }
        #expect(derived > 10)
    }

    @Test("a list that three members serve in turn takes linear work")
    func linear() throws {
        let keys = 8_000
        fill(keys)
        let members = [PageCounts(), PageCounts(), PageCounts()]
        // Counting what remains for each page would take 25 steps per key.
        let allowance = WorkAllowance(units: 8 * keys)
        var (next, pages) = (Optional(firstPage(limit: 160)), 0)
        while let query = next {
            let result = try service.read {
                try KeyValueReader($0, within: allowance).range(query, counting: members[pages % 3])
            }
            #expect(result.count == keys - 160 * pages)
            (next, pages) = (page(after: result, of: query), pages + 1)
            apply([.put(PutOperation(key: [1], value: []))])
        }
        #expect(pages == 50)
    }

    @Test("counts are kept for a limited number of lists, with keys of a limited length")
    func limits() {
        let counts = PageCounts()
        var query = firstPage(limit: 10)
        for revision in 1...Int64(PageCounts.maxLists + 1) {
            counts.remember(query, count: revision, latestRevision: revision)
        }
        query.revision = 1
        #expect(counts.page(before: query) == nil)
        query.revision = 2
        #expect(counts.page(before: query)?.count == 2)
        query.range.end = [UInt8](repeating: 255, count: PageCounts.maxKeyBytes + 1)
        counts.remember(query, count: 5, latestRevision: 9)
        #expect(counts.page(before: query) == nil)
    }
}

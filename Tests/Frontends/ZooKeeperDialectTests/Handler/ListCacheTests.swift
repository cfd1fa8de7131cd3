import Testing

@testable import ZooKeeperDialect

@Suite("Lists that are asked for again") struct ListCacheTests {
    private let list = NameList([bytes("a"), bytes("b")])

    @Test("a list is there until a child comes or goes, and an earlier one does not take its place")
    func revisions() {
        let lists = ListCache()
        #expect(lists.names(of: bytes("/a"), at: 5) == nil)
        lists.keep(list, of: bytes("/a"), at: 5)
        #expect(lists.names(of: bytes("/a"), at: 5) == list)
        #expect(lists.names(of: bytes("/a"), at: 6) == nil)
        #expect(lists.names(of: bytes("/b"), at: 5) == nil)
        lists.keep(NameList([]), of: bytes("/a"), at: 4)
        #expect(lists.names(of: bytes("/a"), at: 5) == list)
        lists.keep(NameList([]), of: bytes("/a"), at: 6)
        #expect(lists.names(of: bytes("/a"), at: 6) == NameList([]))
    }

    @Test("there is room for so many bytes, from which the list goes that was asked for longest ago")
    func room() {
        let lists = ListCache(mostBytes: 25)
        lists.keep(list, of: bytes("/a"), at: 1)
        lists.keep(list, of: bytes("/b"), at: 1)
        #expect(lists.names(of: bytes("/a"), at: 1) != nil)
        lists.keep(list, of: bytes("/c"), at: 1)
        #expect(["/a", "/b", "/c"].map { lists.names(of: bytes($0), at: 1) != nil } == [true, false, true])
        lists.keep(NameList([bytes("longer than all")]), of: bytes("/d"), at: 1)
        lists.keep(NameList([bytes("longer than all the room that is there")]), of: bytes("/e"), at: 1)
        #expect(["/c", "/d", "/e"].map { lists.names(of: bytes($0), at: 1) != nil } == [false, true, false])
    }

    @Test("a list for which nobody asks goes")
    func unwanted() {
        let lists = ListCache()
        lists.keep(list, of: bytes("/a"), at: 1)
        lists.forgetUnwanted()
        #expect(lists.names(of: bytes("/a"), at: 1) != nil)
        lists.forgetUnwanted()
        lists.forgetUnwanted()
        #expect(lists.names(of: bytes("/a"), at: 1) == nil)
    }
}

import Testing
import TextForms

@testable import AdminAPI

@Suite("Usage and locks") struct AdminDataTests {
    private func groups(_ keys: [String], start: Int = 0, depth: Int = 1) -> [String: Int] {
        var usage = PrefixUsage(start: start, depth: depth)
        for key in keys { usage.add(Array(key.utf8), bytes: 1, isCurrent: true) }
        return Dictionary(
            uniqueKeysWithValues: usage.largest(100).map {
                (String(decoding: $0.prefix, as: UTF8.self), $0.amount.keys)
            })
    }

    @Test("a key counts for the directory at the requested depth, or for its own")
    func grouping() {
        let keys = ["/a/b/c", "/a/b/d", "/a/e", "/f", "g/h", "i"]
        #expect(groups(keys) == ["/a/": 3, "/": 1, "g/": 1, "": 1])
        #expect(groups(keys, depth: 2) == ["/a/b/": 2, "/a/": 1, "/": 1, "g/": 1, "": 1])
        #expect(groups(["/a/b/c", "/a/e"], start: 2) == ["/a/b/": 1, "/a/": 1])
        #expect(groups(["/a/b/c", "/a/e"], start: 3) == ["/a/b/": 1, "/a/": 1])
    }

    @Test("with more prefixes than fit, the largest survive, the total stays exact and the result says so")
    func bounded() {
        var usage = PrefixUsage(start: 0, depth: 1, capacity: 10)
        for number in 0..<1000 {
            usage.add(Array("\(number)/key".utf8), bytes: number == 17 ? 5000 : 1, isCurrent: true)
        }
        #expect(usage.prefixCount <= 10 && !usage.isExact)
        #expect(usage.largest(1).map(\.prefix) == [Array("17/".utf8)])
        #expect(usage.total == .init(keys: 1000, bytes: 5999))
    }

    @Test("the first in a queue holds the lock, or all readers before the first writer do")
    func queues() {
        func holders(_ shared: [Bool]) -> [String] {
            let queue = shared.enumerated().map {
                LockTable.Contender(owner: "\($0)", isShared: $1, order: $0)
            }
            return LockTable.resolve(queue.reversed()).filter(\.isHolder).map(\.owner)
        }
        #expect(holders([false, false]) == ["0"])
        #expect(holders([false, true]) == ["0"])
        #expect(holders([true, true, false, true]) == ["0", "1"])
    }

    @Test("lock znodes of the usual recipes are recognized, and registrations are not")
    func recipes() {
        #expect(LockTable.recipe(ofNode: "_c_1f-lock-0000000012")! == (12, false))
        #expect(LockTable.recipe(ofNode: "_c_1f-__READ__0000000003")! == (3, true))
        #expect(LockTable.recipe(ofNode: "9ab__lock__0000000000")! == (0, false))
        #expect(LockTable.recipe(ofNode: "member_0000000001") == nil)
        #expect(LockTable.recipe(ofNode: "lock-") == nil)
    }

    @Test("any text survives JSON, and a key that is not UTF-8 is escaped")
    func json() {
        let value: JSONValue = [
            "a": "\"\n\u{1}<é😀\\", "b": [1, Int.min], "c": String?.none, "d": true, "e": "true",
        ]
        #expect(JSONValue(decoding: Array(value.adminEncoded.utf8)) == value)
        #expect(JSONValue(key: [0x61, 0xFF]) == .text("a\\xff"))
    }

    @Test("a peer URL has a scheme, a host and a port, and nothing else")
    func peerURLs() {
        for url in ["http://a:1", "https://[::1]:2380", "http://a-b.c:65535"] {
            #expect(AdminServer.isPeerURL(url))
        }
        for url in [
            "a:1", "http://a", "http://:1", "http://a:0", "http://a:65536", "http://a:1/x", "http://a b:1",
        ] {
            #expect(!AdminServer.isPeerURL(url), "\(url)")
        }
    }
}

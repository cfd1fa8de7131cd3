import Coordination
import Testing

@testable import LMDBStore
@testable import LayeredStore

@Suite("A cursor that is confined to a prefix") struct ConfinedCursorTests {
    @Test("it skips deleted rows within the prefix, stops at those beyond it, and is unconfined when reused")
    func stopsAtDeletedRows() throws {
        let directory = TestDirectory()
        let store = try LMDBStore.open(directory.store)
        try store.write { transaction in
            for key in ["a1", "a2", "a3", "b1", "c1"] {
                try transaction.put([], for: bytes(key), in: .family)
            }
        }
        let walks: [[[UInt8]]] = try store.write { transaction in
            for key in ["a1", "a3", "b1"] { try transaction.remove(bytes(key), in: .family) }
            func walk(isConfined: Bool) throws -> [[UInt8]] {
                let cursor = try transaction.cursor(in: .family)
                if isConfined { cursor.confine(toPrefix: bytes("a")) }
                var keys: [[UInt8]] = []
                var stands = try cursor.seek(atOrAfter: bytes("a"))
                while stands {
                    keys.append([UInt8](cursor.key))
                    stands = try cursor.next()
                }
                return keys
            }
            return [try walk(isConfined: true), try walk(isConfined: false)]
        }
        #expect(walks == [[bytes("a2")], [bytes("a2"), bytes("c1")]])
    }
}

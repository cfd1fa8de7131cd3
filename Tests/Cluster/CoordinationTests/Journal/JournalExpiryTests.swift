import Testing

@testable import Coordination

@Suite("The expiry of the change history") struct JournalExpiryTests {
    private static let hour: Int64 = 3_600_000

    private func keys(_ store: JournaledStore) throws -> [String] { try store.lines().map(\.key) }

    @Test("a fast clock removes nothing early, however often the member restarts", arguments: [0, 1, 5])
    func fastClock(restarts: Int) throws {
        let store = try JournaledStore(milliseconds: 24 * Self.hour)
        try store.apply(JournaledStore.put("precious"))
        store.clockError = 400 * 24 * Self.hour
        for hour in 1...20 {
            if hour <= restarts { try store.restart() }
            store.now += Self.hour
            try store.apply(JournaledStore.put("other"))
        }
        #expect(try keys(store).first == "precious")
    }

    @Test("changes expire on time at a member that restarts more often than the retention")
    func restarts() throws {
        let store = try JournaledStore(milliseconds: 24 * Self.hour)
        for hour in 0...72 {
            try store.apply(JournaledStore.put("\(hour)"))
            try store.restart()
            try store.apply(JournaledStore.put("start"))
            store.now += Self.hour
        }
        #expect(try keys(store).first == "48")
    }

    @Test("a clock that was far behind does not stop the expiry for good")
    func slowClock() throws {
        let store = try JournaledStore(milliseconds: 24 * Self.hour)
        for hour in 0...72 {
            store.clockError = hour == 3 ? 0 : 50 * 365 * 24 * Self.hour
            try store.apply(JournaledStore.put("\(hour)"))
            store.now += Self.hour
        }
        #expect(try keys(store).first == "48")
    }
}

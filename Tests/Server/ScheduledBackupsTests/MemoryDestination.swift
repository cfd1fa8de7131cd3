import Synchronization

@testable import ScheduledBackups

final class MemoryDestination: BackupDestination {
    let stored = Mutex<[String: [UInt8]]>([:])
    let listedNames = Atomic(0)
    private let pageSize: Int

    init(_ names: [String] = [], pageSize: Int = 3) {
        self.pageSize = pageSize
        stored.withLock { for name in names { $0[name] = [] } }
    }

    var description: String { "memory" }
    var all: [String] { stored.withLock { $0.keys.sorted() } }

    func list(prefix: String, after start: String) -> (names: [String], hasMore: Bool) {
        let names = stored.withLock { $0.keys.filter { $0.hasPrefix(prefix) && $0 > start } }.sorted()
        listedNames.add(min(names.count, pageSize), ordering: .relaxed)
        return (Array(names.prefix(pageSize)), names.count > pageSize)
    }

    func store(_ name: String, from next: () throws -> [UInt8]?) throws {
        var bytes: [UInt8] = []
        while let piece = try next() { bytes += piece }
        stored.withLock { $0[name] = bytes }
    }

    func read(_ name: String, into receive: ([UInt8]) throws -> Void) throws {
        guard let bytes = stored.withLock({ $0[name] }) else { throw UnreadableFile(name, .missing) }
        try receive(bytes)
    }

    func remove(_ name: String) { stored.withLock { $0[name] = nil } }
}

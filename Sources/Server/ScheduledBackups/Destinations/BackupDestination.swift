/// Where scheduled backups and the change archive are kept. All calls block.
package protocol BackupDestination: Sendable, CustomStringConvertible {
    /// Returns the next names with that prefix that sort after `start`, in the order of their bytes.
    func list(prefix: String, after start: String) throws -> (names: [String], hasMore: Bool)
    /// Stores the pieces that `next` returns. If anything fails, nothing appears under that name.
    func store(_ name: String, from next: () throws -> [UInt8]?) throws
    /// Throws `UnreadableFile` if the fault lies with this file alone.
    func read(_ name: String, into receive: ([UInt8]) throws -> Void) throws
    /// A file that does not exist is no error, because several members delete those of a former member.
    func remove(_ name: String) throws
}

/// One file at a destination cannot be used, although another may serve in its place.
package struct UnreadableFile: Error, CustomStringConvertible {
    package enum Cause: Equatable, Sendable {
        case missing
        case damaged(String)
        /// It holds the whole message.
        case noKey(String)
    }

    package let name: String
    package let cause: Cause

    package init(_ name: String, _ cause: Cause) { (self.name, self.cause) = (name, cause) }

    package init(_ name: String, damage: String) { self.init(name, .damaged(damage)) }

    package var isDamaged: Bool { if case .damaged = cause { true } else { false } }

    package var description: String {
        switch cause {
        case .missing: "\(name) no longer exists"
        case .damaged(let reason): "\(name) is damaged: \(reason)"
        case .noKey(let message): message
        }
    }
}

extension BackupDestination {
    /// Calls `visit` for each name, in order, until that returns false.
    package func scan(prefix: String, after start: String = "", _ visit: (String) throws -> Bool) throws {
        var start: String = start
        while true {
            let (names, hasMore): ([String], Bool) = try list(prefix: prefix, after: start)
            guard try names.allSatisfy(visit), hasMore, let last: String = names.last else { return }
            start = last
        }
    }

    package func names(startingWith prefix: String) throws -> [String] {
        var names: [String] = []
        try scan(prefix: prefix) {
            names.append($0)
            return true
        }
        return names
    }

    package func store(_ name: String, _ bytes: [UInt8]) throws {
        var rest: [UInt8]? = bytes
        try store(name) { rest.take() }
    }
}

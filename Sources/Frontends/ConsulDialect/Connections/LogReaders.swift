import HTTP
import NIOCore
import Synchronization

/// Clients that follow the server's log, as `consul monitor` does. Any thread.
package final class LogReaders: Sendable {
    package enum Level: Comparable, Sendable {
        case debug, info, warning, error

        init?(name: String) {
            switch name.lowercased() {
            case "trace", "debug": self = .debug
            case "info", "": self = .info
            case "warn": self = .warning
            case "err", "error": self = .error
            default: return nil
            }
        }
    }

    private struct Reader {
        let level: Level
        let wantsJSON: Bool
        let connection: NIOLoopBound<HTTPConnection>
    }

    /// A reader that has not taken so many bytes misses lines, and holds nobody up.
    private static let backlogLimit = 1 << 20

    private let readers = Mutex([ObjectIdentifier: Reader]())

    package init() {}

    /// - Parameter line: without its end.
    package func tell(_ level: Level, _ line: (_ asJSON: Bool) -> String) {
        for reader in readers.withLock({ $0.values }) where level >= reader.level {
            let bytes = Array((line(reader.wantsJSON) + "\n").utf8)
            reader.connection.eventLoop.execute {
                let connection = reader.connection.value
                if connection.unwrittenBytes < Self.backlogLimit { connection.writeStream(bytes) }
            }
        }
    }

    /// Answers the connection's request with the lines from now on.
    func add(_ connection: HTTPConnection, from level: Level, wantsJSON: Bool, on loop: any EventLoop) {
        let reader = Reader(
            level: level, wantsJSON: wantsJSON, connection: NIOLoopBound(connection, eventLoop: loop))
        let id = ObjectIdentifier(connection)
        readers.withLock { $0[id] = reader }
        connection.beginStream(.ok, type: "text/plain; charset=utf-8")
        connection.flush()
    }

    /// False where it was none.
    @discardableResult
    func remove(_ connection: HTTPConnection) -> Bool {
        let id = ObjectIdentifier(connection)
        return readers.withLock { $0.removeValue(forKey: id) != nil }
    }
}

import Coordination

/// Which connections of an event loop watch which path, so that a change finds them.
///
/// An event loop watches the whole tree with one watcher, from its clients' first watch on, and keeps this
/// second index. It can then hold an answer back until every change up to the answer's revision was told: a
/// ZooKeeper client must hear of a change before it sees the result. Without a watch nothing is sent and
/// nothing waits.
struct WatchBoard {
    private var watchers: [[UInt8]: [ClientConnection]] = [:]
    /// How many watch everything below a path: without any, nobody looks further up than the parent.
    private(set) var recursive = 0

    mutating func add(_ connection: ClientConnection, _ path: [UInt8]) {
        watchers[path, default: []].append(connection)
    }

    mutating func remove(_ connection: ClientConnection, _ path: [UInt8]) {
        guard var those = watchers[path], let index = those.firstIndex(where: { $0 === connection }) else {
            return
        }
        those.remove(at: index)
        watchers[path] = those.isEmpty ? nil : those
    }

    mutating func countRecursive(_ difference: Int) { recursive += difference }

    /// Whom a change concerns, each once: who watches the node, its parent, or with everything below it one further up.
    func concerned(by path: [UInt8]) -> [ClientConnection] {
        var found = watchers[path] ?? []
        func add(_ path: [UInt8]) {
            for connection in watchers[path] ?? [] where !found.contains(where: { $0 === connection }) {
                found.append(connection)
            }
        }
        guard path != TreePath.root else { return found }
        var ancestor = TreePath.parent(of: path)
        add(ancestor)
        guard recursive > 0 else { return found }
        while ancestor != TreePath.root {
            ancestor = TreePath.parent(of: ancestor)
            add(ancestor)
        }
        return found
    }
}

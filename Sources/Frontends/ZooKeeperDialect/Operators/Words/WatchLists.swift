import Coordination

/// Who watches which nodes, in the three forms in which operators ask for it.
struct WatchLists {
    let sessions: [SessionWatches]

    init(_ sessions: [SessionWatches]) { self.sessions = sessions.sorted { $0.session < $1.session } }

    var paths: [(path: [UInt8], sessions: [SessionID])] {
        var byPath: [[UInt8]: [SessionID]] = [:]
        for watches in sessions {
            for path in watches.paths { byPath[path, default: []].append(watches.session) }
        }
        return byPath.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { ($0.key, $0.value) }
    }

    var total: Int { sessions.reduce(0) { $0 + $1.paths.count } }
    var pathCount: Int { Set(sessions.flatMap(\.paths)).count }

    var summary: String {
        "\(sessions.count) connections watching \(pathCount) paths\nTotal watches:\(total)\n"
    }

    var bySession: String {
        sessions.map { watches in
            JavaForms.hex(watches.session) + "\n"
                + watches.paths.map { "\t\(String(decoding: $0, as: UTF8.self))\n" }.joined()
        }.joined() + "\n"
    }

    var byPath: String {
        paths.map { path, sessions in
            String(decoding: path, as: UTF8.self) + "\n"
                + sessions.map { "\t\(JavaForms.hex($0))\n" }.joined()
        }.joined() + "\n"
    }
}

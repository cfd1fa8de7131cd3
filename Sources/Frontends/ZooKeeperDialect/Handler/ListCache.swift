import Synchronization

/// The long lists of children that clients have asked for of late: who asks again while none has come or gone is not to cost
/// another walk. Any thread.
final class ListCache: Sendable {
    private struct List {
        let names: NameList
        /// Of the last change of who the children are: the names are those of any view in which the node still has it.
        let revision: Int64
        /// In the order of all uses.
        var lastUse: UInt64
        /// Since somebody last looked for lists that nobody wants.
        var isWanted = true
    }

    private struct State {
        var lists: [[UInt8]: List] = [:]
        var bytes = 0
        var uses: UInt64 = 0

        mutating func remove(_ path: [UInt8]) {
            if let list = lists.removeValue(forKey: path) { bytes -= list.names.bytes.count }
        }
    }

    private let state = Mutex(State())
    private let mostBytes: Int

    /// - Parameter mostBytes: of all lists together.
    init(mostBytes: Int = 16 << 20) { self.mostBytes = mostBytes }

    func names(of path: [UInt8], at revision: Int64) -> NameList? {
        state.withLock { state in
            guard let names = state.lists[path], names.revision == revision else { return nil }
            state.uses += 1
            state.lists[path]!.lastUse = state.uses
            state.lists[path]!.isWanted = true
            return names.names
        }
    }

    /// Keeps the list, for which those go that were used longest ago.
    func keep(_ names: NameList, of path: [UInt8], at revision: Int64) {
        guard names.bytes.count <= mostBytes else { return }
        state.withLock { state in
            // Another thread may have read a later view.
            if let known = state.lists[path], known.revision >= revision { return }
            state.remove(path)
            while state.bytes + names.bytes.count > mostBytes,
                let oldest = state.lists.min(by: { $0.value.lastUse < $1.value.lastUse })
            {
                state.remove(oldest.key)
            }
            state.uses += 1
            state.lists[path] = List(names: names, revision: revision, lastUse: state.uses)
            state.bytes += names.bytes.count
        }
    }

    /// Forgets the lists for which nobody has asked since the last call.
    func forgetUnwanted() {
        state.withLock { state in
            for (path, list) in state.lists where !list.isWanted { state.remove(path) }
            for path in state.lists.keys { state.lists[path]!.isWanted = false }
        }
    }
}

import Coordination

/// The watches of one connection.
struct ClientWatches {
    /// What the client wants to hear of a path, from which revision on each; nil where it does not. What came before it
    /// the client has read.
    ///
    /// Apache's server keeps watches of nodes and watches of children apart. One that lasts is in both tables;
    /// one of everything below is in the first.
    struct Watch {
        var data = Trap()
        var children = Trap()
        /// Until they are taken back.
        var lastingData: Int64?
        var lastingChildren: Int64?
        var recursive: Int64?

        var isOver: Bool {
            !data.isSet && !children.isSet && lastingData == nil && lastingChildren == nil && recursive == nil
        }

        mutating func last(from revision: Int64) {
            lastingData = lastingData ?? revision
            lastingChildren = lastingChildren ?? revision
        }
    }

    /// A watch for one event. It may be set anew before what sprang it has been told here, as the client has read already
    /// what came of it: then it springs for that, and stays.
    struct Trap {
        /// From which revision on, as it was set last and, while changes up to then are not told, earlier.
        private var latest: Int64?
        private var earlier: [Int64] = []

        var isSet: Bool { latest != nil }

        /// `told`: every change up to it has sprung what it had to.
        mutating func set(at revision: Int64, told: Int64) {
            if let latest, latest < revision {
                if revision <= told { return }
                earlier.removeAll { $0 <= told && latest <= told }
                earlier.append(latest)
            }
            latest = revision
        }

        /// Whether it does, by a change at this revision.
        mutating func spring(at revision: Int64) -> Bool {
            guard let latest, latest < revision || earlier.contains(where: { $0 < revision }) else {
                return false
            }
            earlier.removeAll { $0 < revision }
            if latest < revision { self.latest = nil }
            return true
        }

        mutating func remove() { self = Trap() }
    }

    private var watches: [[UInt8]: Watch] = [:]

    var isEmpty: Bool { watches.isEmpty }
    var paths: some Sequence<[UInt8]> { watches.keys }
    /// As operators count them: one of a node and one of its children are two.
    private(set) var total = 0

    subscript(path: [UInt8]) -> Watch? { watches[path] }

    /// Whether the path was not watched before.
    mutating func change(_ path: [UInt8], _ body: (inout Watch) -> Void) -> Bool {
        guard var watch = watches[path] else {
            var watch = Watch()
            body(&watch)
            watches[path] = watch
            total += watch.total
            return true
        }
        total -= watch.total
        body(&watch)
        total += watch.total
        watches[path] = watch
        return false
    }

    /// Whether the path is no longer watched.
    mutating func take(_ path: [UInt8], _ body: (inout Watch) -> Void) -> Bool {
        guard var watch = watches[path] else { return false }
        total -= watch.total
        body(&watch)
        total += watch.total
        watches[path] = watch.isOver ? nil : watch
        return watch.isOver
    }

    /// Whether there is a watch of the kind.
    func contains(_ kind: WatcherKind, at path: [UInt8]) -> Bool {
        guard let watch = watches[path] else { return false }
        return switch kind {
        case .children: watch.children.isSet
        case .data: watch.data.isSet
        case .persistent: watch.lastingData != nil || watch.lastingChildren != nil
        case .persistentRecursive: watch.recursive != nil
        case .any: true
        }
    }
}

extension ClientWatches.Watch {
    /// Forgets what it wants of the kind.
    mutating func remove(_ kind: WatcherKind) {
        switch kind {
        case .children: children.remove()
        case .data: data.remove()
        case .persistent: (lastingData, lastingChildren) = (nil, nil)
        case .persistentRecursive: recursive = nil
        case .any: self = Self()
        }
    }

    /// What the client is to be told of a change of the node itself. What was for once is over then.
    mutating func onChange(_ kind: TreeChange.Kind, at revision: Int64) -> WatchedEvent.Kind? {
        func concerns(_ since: Int64?) -> Bool { since.map { $0 < revision } == true }
        let lasts = concerns(lastingData) || concerns(recursive)
        switch kind {
        case .accessChanged: return nil
        case .created, .dataChanged:
            guard data.spring(at: revision) || lasts else { return nil }
            return kind == .created ? .nodeCreated : .nodeDataChanged
        case .deleted:
            let (ofData, ofChildren) = (data.spring(at: revision), children.spring(at: revision))
            return ofData || ofChildren || lasts || concerns(lastingChildren) ? .nodeDeleted : nil
        }
    }

    /// The same of a child that has come or gone.
    mutating func onChildChange(at revision: Int64) -> Bool {
        children.spring(at: revision) || lastingChildren.map { $0 < revision } == true
    }

    /// The same of what stands somewhere below.
    func wantsDescendants(at revision: Int64) -> Bool { recursive.map { $0 < revision } == true }
}

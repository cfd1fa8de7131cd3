import Coordination

// What the client is told without asking again.
//
// A change of a znode that the client may not read has no effect on its watches. It neither sends an event nor ends a
// one-time watch, which `checkWatches` would reveal.
extension ClientConnection {
    func watch(_ path: [UInt8], _ body: (inout ClientWatches.Watch) -> Void) {
        let wasRecursive = watches[path]?.recursive != nil
        if watches.change(path, body) { endpoint.board.add(self, path) }
        if !wasRecursive, watches[path]?.recursive != nil { endpoint.board.countRecursive(1) }
        endpoint.beginFeed()
    }

    func unwatch(_ path: [UInt8], _ kind: WatcherKind) {
        take(path) { $0.remove(kind) }
    }

    private func take(_ path: [UInt8], _ body: (inout ClientWatches.Watch) -> Void) {
        let wasRecursive = watches[path]?.recursive != nil
        let isOver = watches.take(path, body)
        if wasRecursive, watches[path]?.recursive == nil { endpoint.board.countRecursive(-1) }
        if isOver { endpoint.board.remove(self, path) }
    }

    /// Forgets all of them.
    func unwatchAll() {
        for path in Array(watches.paths) { unwatch(path, .any) }
    }

    /// Tells the client of a change where one of its watches is for it.
    func told(_ change: TreeChange) {
        var isTold = false
        take(change.path) { watch in
            guard change.isVisible(to: actor), let kind = watch.onChange(change.kind, at: change.revision)
            else { return }
            isTold = true
            tell(WatchedEvent(kind: kind, path: change.path), zxid: change.revision)
        }
        if !isTold, let kind = change.kind.event, watchesFromAbove(change), change.isVisible(to: actor) {
            tell(WatchedEvent(kind: kind, path: change.path), zxid: change.revision)
        }
        guard change.kind == .created || change.kind == .deleted, change.path != TreePath.root else { return }
        let parent = TreePath.parent(of: change.path)
        guard let ofParent: ClientWatches.Watch = watches[parent],
            ofParent.children.isSet || ofParent.lastingChildren != nil, mayRead(parent, after: change)
        else { return }
        take(parent) { watch in
            guard watch.onChildChange(at: change.revision) else { return }
            tell(WatchedEvent(kind: .nodeChildrenChanged, path: parent), zxid: change.revision)
        }
    }

    /// History has only the ACL of the znode that changed, so this takes the present ACL of `path`. If that znode no
    /// longer exists, the ACL in the change decides.
    private func mayRead(_ path: [UInt8], after change: TreeChange) -> Bool {
        do {
            return actor.may(.read, by: try endpoint.access(of: path, after: change) ?? change.access)
        } catch {
            endpoint.note(failedReading: error)
            return false
        }
    }

    private func watchesFromAbove(_ change: TreeChange) -> Bool {
        guard endpoint.board.recursive > 0 else { return false }
        var path = change.path
        while path != TreePath.root {
            path = TreePath.parent(of: path)
            if watches[path]?.wantsDescendants(at: change.revision) == true { return true }
        }
        return false
    }

    // MARK: After a connection that was lost

    /// Sets watches anew, and tells at once what has become of them since the revision that the client knows.
    func rearm(_ wanted: RearmedWatches, in view: TreeView) throws {
        let known = wanted.relativeZxid
        for path in wanted.data {
            if let node: TreeNode = try view.node(at: path, withData: false) {
                guard node.stat.modRevision > known, actor.may(.read, by: node.access) else {
                    watch(path) { $0.data.set(at: view.revision, told: endpoint.told) }
                    continue
                }
                tell(WatchedEvent(kind: .nodeDataChanged, path: path))
            } else {
                tell(WatchedEvent(kind: .nodeDeleted, path: path))
            }
        }
        for path in wanted.exist {
            if let node: TreeNode = try view.node(at: path, withData: false),
                actor.may(.read, by: node.access)
            {
                tell(WatchedEvent(kind: .nodeCreated, path: path))
            } else {
                watch(path) { $0.data.set(at: view.revision, told: endpoint.told) }
            }
        }
        for path in wanted.child {
            if let node: TreeNode = try view.node(at: path, withData: false) {
                guard node.stat.childRevision > known, actor.may(.read, by: node.access) else {
                    watch(path) { $0.children.set(at: view.revision, told: endpoint.told) }
                    continue
                }
                tell(WatchedEvent(kind: .nodeChildrenChanged, path: path))
            } else {
                tell(WatchedEvent(kind: .nodeDeleted, path: path))
            }
        }
        guard !wanted.persistent.isEmpty || !wanted.persistentRecursive.isEmpty else { return }
        // These go on where they were, with what the client has missed: history has it, where it is not too old.
        for path in wanted.persistent { watch(path) { $0.last(from: known) } }
        for path in wanted.persistentRecursive { watch(path) { $0.recursive = known } }
        let exact = Set(wanted.persistent)
        try view.visitChanges(
            after: known,
            concerning: { path in
                exact.contains(path) || exact.contains(TreePath.parent(of: path))
                    || wanted.persistentRecursive.contains { TreePath.isWithin(path, $0) }
            }, onLasting)
        for path in wanted.persistent { watch(path) { $0.last(from: view.revision) } }
        for path in wanted.persistentRecursive { watch(path) { $0.recursive = view.revision } }
    }

    /// As `onChange`, for watches that last alone. A client can name any zxid, so it must be allowed to read the znode
    /// both then and now.
    private func onLasting(_ change: TreeChange) {
        func concerns(_ since: Int64?) -> Bool { since.map { $0 < change.revision } == true }
        if let kind = change.kind.event, change.isVisible(to: actor),
            concerns(watches[change.path]?.lastingData) || concerns(watches[change.path]?.recursive)
                || watchesFromAbove(change),
            mayRead(change.path, after: change)
        {
            tell(WatchedEvent(kind: kind, path: change.path), zxid: change.revision)
        }
        guard change.kind == .created || change.kind == .deleted else { return }
        let parent = TreePath.parent(of: change.path)
        if concerns(watches[parent]?.lastingChildren), mayRead(parent, after: change) {
            tell(WatchedEvent(kind: .nodeChildrenChanged, path: parent), zxid: change.revision)
        }
    }
}

extension TreeChange.Kind {
    fileprivate var event: WatchedEvent.Kind? {
        switch self {
        case .created: .nodeCreated
        case .deleted: .nodeDeleted
        case .dataChanged: .nodeDataChanged
        case .accessChanged: nil
        }
    }
}

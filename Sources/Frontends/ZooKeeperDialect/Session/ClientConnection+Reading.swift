import Coordination

// What is answered from a view of the tree, or without looking at it.
extension ClientConnection {
    /// Nil where the answer comes later, or the connection has ended.
    func answer(_ request: ZooKeeperRequest, in view: TreeView, _ number: UInt32) -> ZooKeeperReply? {
        do {
            return try read(request, in: view, number)
        } catch let refusal as TreeRefusal {
            return .refused(ZooKeeperError(refusal))
        } catch {
            endpoint.note(failedReading: error)
            end()
            return nil
        }
    }

    private func read(
        _ request: ZooKeeperRequest, in view: TreeView, _ number: UInt32
    ) throws -> ZooKeeperReply? {
        switch request {
        case .exists(let path, let watch):
            guard !path.contains(0) else { throw TreeRefusal.badArguments }
            let node = try node(at: path, in: view, withData: false)
            if let node, !actor.may(.read, by: node.access) { throw TreeRefusal.noAuthority }
            // A node that is not there can be waited for.
            if watch { self.watch(path) { $0.data.set(at: view.revision, told: endpoint.told) } }
            guard let node else { throw TreeRefusal.noNode }
            return .stat(node.stat)
        case .getData(let path, let watch):
            let node = try readable(path, in: view)
            if watch { self.watch(path) { $0.data.set(at: view.revision, told: endpoint.told) } }
            return .data(node.data, node.stat)
        case .getChildren(let path, let watch, let wantsStat):
            return try readChildren(of: path, watch, wantsStat, in: view, number)
        case .getACL(let path):
            guard let node = try node(at: path, in: view, withData: false) else { throw TreeRefusal.noNode }
            return .access(try shown(node.access), node.stat)
        case .getEphemerals(let prefix):
            return .names(NameList(try view.tree.ephemerals(of: actor.session, beginningWith: prefix)))
        case .getAllChildrenNumber(let path):
            _ = try readable(path, in: view, withData: false)
            let count = try view.tree.descendantCount(of: path.isEmpty ? TreePath.root : path)
            return .number(Int32(clamping: count))
        case .multiRead(let reads): return self.read(reads, in: view)
        case .multi(let changes):
            precondition(changes.isEmpty, "a change is no read")
            return .multi([])
        case .setWatches(let watches):
            try rearm(watches, in: view)
            return .done
        case .addWatch(let path, let isRecursive):
            self.watch(path) {
                if isRecursive {
                    $0.recursive = $0.recursive ?? view.revision
                } else {
                    $0.last(from: view.revision)
                }
            }
            return .number(0)
        case .checkWatches(let path, let kind):
            return watches.contains(kind, at: path) ? .done : .refused(.noWatcher)
        case .removeWatches(let path, let kind):
            guard watches.contains(kind, at: path) else { return .refused(.noWatcher) }
            unwatch(path, kind)
            return .done
        case .auth(let scheme, let credentials):
            return authenticate(scheme, credentials, number)
        case .whoAmI: return .identities(shownIdentities)
        case .sasl(let token): return onToken(token, number)
        case .reconfig(let wanted): return try reconfigure(wanted, in: view, number)
        case .change, .sync, .ping, .closeSession: preconditionFailure("\(request) is no read")
        }
    }

    private func node(at path: [UInt8], in view: TreeView, withData: Bool) throws -> TreeNode? {
        // How long the configuration is depends on what was said of the servers.
        let withData = withData || path == ClusterConfiguration.path
        guard var node = try view.node(at: path, withData: withData) else { return nil }
        endpoint.complete(&node, at: path)
        return node
    }

    private func readable(_ path: [UInt8], in view: TreeView, withData: Bool = true) throws -> TreeNode {
        guard let node = try node(at: path, in: view, withData: withData) else { throw TreeRefusal.noNode }
        guard actor.may(.read, by: node.access) else { throw TreeRefusal.noAuthority }
        return node
    }

    /// A request of a few bytes for each may ask for the same large node many times.
    private static let multiReadBytes = 64 << 20

    private func read(_ reads: [MultiReadOperation], in view: TreeView) -> ZooKeeperReply {
        var results: [MultiResult] = []
        var bytes = 0
        for read in reads {
            let result = result(of: read, in: view)
            bytes += result.contentBytes
            guard bytes <= Self.multiReadBytes else { return .refused(.marshallingError) }
            results.append(result)
        }
        return .multi(results)
    }

    private func result(of read: MultiReadOperation, in view: TreeView) -> MultiResult {
        do {
            switch read {
            case .getData(let path):
                let node = try readable(path, in: view)
                return .data(node.data, node.stat)
            case .getChildren(let path):
                _ = try readable(path, in: view, withData: false)
                return .names(try view.tree.children(of: path.isEmpty ? TreePath.root : path))
            }
        } catch let refusal as TreeRefusal {
            return .refused(ZooKeeperError(refusal))
        } catch {
            endpoint.note(failedReading: error)
            return .refused(.systemError)
        }
    }

    // MARK: Children

    /// More names than this are put together on another thread.
    private static var namesPerTurn: Int64 { 2000 }

    private func readChildren(
        of path: [UInt8], _ watch: Bool, _ wantsStat: Bool, in view: TreeView, _ number: UInt32
    ) throws -> ZooKeeperReply? {
        let node = try readable(path, in: view, withData: false)
        let path = path.isEmpty ? TreePath.root : path
        guard node.stat.childCount > Self.namesPerTurn else {
            if watch { self.watch(path) { $0.children.set(at: view.revision, told: endpoint.told) } }
            return Self.reply(try view.tree.children(of: path), node.stat, wantsStat)
        }
        let lists = endpoint.server.lists
        if let names = lists.names(of: path, at: node.stat.childRevision) {
            if watch { self.watch(path) { $0.children.set(at: view.revision, told: endpoint.told) } }
            return Self.reply(names, node.stat, wantsStat)
        }
        let later = try view.openView()
        let revision = try TreeReader(later).revision()
        if watch { self.watch(path) { $0.children.set(at: revision, told: endpoint.told) } }
        endpoint.inBackground(for: self, number, revision: revision) {
            defer { later.close() }
            let tree = TreeReader(later)
            guard let node = try tree.node(at: path, withData: false) else { throw TreeRefusal.noNode }
            let names = try tree.children(of: path)
            lists.keep(names, of: path, at: node.stat.childRevision)
            return Self.reply(names, node.stat, wantsStat)
        }
        return nil
    }

    private static func reply(_ names: NameList, _ stat: NodeStat, _ wantsStat: Bool) -> ZooKeeperReply {
        wantsStat ? .children(names, stat) : .names(names)
    }

    /// What another thread has read.
    func onRead(_ number: UInt32, _ reply: Result<ZooKeeperReply, any Error>, revision: Int64) {
        guard !hasEnded else { return }
        switch reply {
        case .success(let reply): requests.answer(number, reply, revision: revision)
        case .failure(let refusal as TreeRefusal):
            requests.answer(number, .refused(ZooKeeperError(refusal)), revision: revision)
        case .failure(let error):
            endpoint.note(failedReading: error)
            return end()
        }
        advance()
    }
}

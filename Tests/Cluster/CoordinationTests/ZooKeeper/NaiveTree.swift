import Coordination

/// The tree as one would write it down first: a dictionary of paths, which is looked through for everything. What the
/// real one is compared with.
struct NaiveTree {
    struct Node: Hashable {
        var data: [UInt8]?
        var access = [AccessEntry(.all, .anyone)]
        var kind = NodeKind.persistent
        var owner: SessionID?
        var createRevision: Int64 = 0
        var modRevision: Int64 = 0
        var childRevision: Int64 = 0
        var createTime: Int64 = 0
        var modTime: Int64 = 0
        var version: Int64 = 0
        var accessVersion: Int64 = 0
        var childrenMade: Int64 = 0
    }

    struct Session {
        var attachment: Int64 = 1
        var lastChange: Int64 = 0
        var password: [UInt8]
    }

    struct Change: Hashable {
        var kind: TreeChange.Kind
        var path: String
        var access: [AccessEntry]
        var revision: Int64
    }

    private static let builtIn = ["/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"]

    private(set) var nodes: [String: Node]
    private(set) var sessions: [SessionID: Session] = [:]
    /// The prefix of the keys that the nodes have as well; empty where they have none.
    private(set) var mirror: [UInt8] = []
    private var lastSession: Int64 = 0
    /// Of the ledger, and of the last change of the tree.
    private(set) var revision: Int64 = 1
    private(set) var treeRevision: Int64 = 0
    /// Of the last command.
    private(set) var changes: [Change] = []
    /// Nodes whose limits have come with the command that is executed: they hold from the next one on.
    private(set) var newLimits: Set<String> = []

    init() {
        nodes = Dictionary(uniqueKeysWithValues: Self.builtIn.map { ($0, Node(data: [])) })
        nodes["/zookeeper/config"]!.access = [AccessEntry(.read, .anyone)]
        nodes["/zookeeper/config"]!.accessVersion = -1
    }

    // MARK: commands

    mutating func apply(_ command: TreeCommand) -> TreeOutcome {
        begin()
        switch command {
        case .openSession(let span, let password):
            lastSession += 1
            sessions[SessionID(lastSession)] = Session(password: password)
            return .attached(
                SessionID(lastSession), attachment: 1, milliseconds: span, revision: treeRevision)
        case .resumeSession(let id, let span, let password):
            guard var session = sessions[id], session.password == password else {
                return refused(.sessionExpired)
            }
            session.attachment += 1
            session.lastChange = 0
            sessions[id] = session
            return .attached(id, attachment: session.attachment, milliseconds: span, revision: treeRevision)
        case .closeSession(let id, let attachment):
            guard let session = sessions[id] else { return refused(.sessionExpired) }
            guard session.attachment == attachment else { return refused(.sessionMoved) }
            end(id)
            return .closed(revision: treeRevision)
        case .change(let request): return apply(request)
        case .collect(let paths, let time):
            for path in paths { _ = try? collect(text(path), at: time) }
            close()
            return .changed([], revision: treeRevision)
        case .mirror(let prefix):
            guard prefix != mirror else { return .changed([], revision: treeRevision) }
            let before = keys
            mirror = prefix
            if !before.isEmpty || !keys.isEmpty { revision += 1 }
            return .changed([], revision: treeRevision)
        case .configure(let text, let time):
            let path = "/zookeeper/config"
            guard nodes[path]!.data != text else { return .changed([], revision: treeRevision) }
            var actor = TreeActor(session: SessionID(0), attachment: 0)
            actor.isSuperuser = true
            let operation = TreeOperation.setData(bytes(path), text, version: nil)
            _ = try? execute(operation, for: TreeChangeRequest([operation], by: actor, at: time))
            close()
            return .changed([], revision: treeRevision)
        }
    }

    private mutating func apply(_ request: TreeChangeRequest) -> TreeOutcome {
        guard let session = sessions[request.actor.session] else { return refused(.sessionExpired) }
        guard session.attachment == request.actor.attachment else { return refused(.sessionMoved) }
        if request.actor.number > 0 {
            guard session.lastChange >= request.actor.predecessor, session.lastChange < request.actor.number
            else {
                return refused(.outOfOrder)
            }
            sessions[request.actor.session]!.lastChange = request.actor.number
        }
        let before = self
        var answers: [TreeAnswer] = []
        for (index, operation) in request.operations.enumerated() {
            do throws(TreeRefusal) {
                answers.append(try execute(operation, for: request))
            } catch {
                self = before
                return .refused(error, operation: index, revision: treeRevision)
            }
        }
        close()
        return .changed(answers, revision: treeRevision)
    }

    /// A change of another family.
    mutating func skipRevision() { revision += 1 }

    mutating func end(_ session: SessionID) {
        begin()
        guard sessions.removeValue(forKey: session) != nil else { return }
        for path in ephemerals(of: session) { remove(path) }
        close()
    }

    private mutating func begin() {
        changes = []
        newLimits = []
    }

    private mutating func close() {
        guard !changes.isEmpty else { return }
        revision += 1
        treeRevision = revision
    }

    private func refused(_ refusal: TreeRefusal) -> TreeOutcome {
        .refused(refusal, operation: 0, revision: treeRevision)
    }

    // MARK: operations

    private mutating func execute(
        _ operation: TreeOperation, for request: TreeChangeRequest
    ) throws(TreeRefusal) -> TreeAnswer {
        let actor = request.actor
        switch operation {
        case .create(let create): return try self.create(create, for: request)
        case .delete(let path, let version):
            let path = text(path)
            guard path.contains("/"), !path.contains("\0"), !Self.builtIn.contains(path) else {
                throw .badArguments
            }
            try allow(.delete, Self.parent(of: path), actor)
            guard let node = nodes[path] else { throw .noNode }
            if let version, version != node.version { throw .badVersion }
            guard children(of: path).isEmpty else { throw .notEmpty }
            remove(path)
            return .done
        case .setData(let path, let data, let version):
            let path = text(path)
            guard Self.isValid(path) else { throw .badArguments }
            try allow(.write, path, actor)
            let growth = (data?.count ?? 0) - (nodes[path]!.data?.count ?? 0)
            if request.enforcesQuotas { try admit(0, growth, at: path) }
            if let version, version != nodes[path]!.version { throw .badVersion }
            nodes[path]!.data = data
            nodes[path]!.version += 1
            nodes[path]!.modRevision = revision + 1
            nodes[path]!.modTime = max(request.time, nodes[path]!.createTime)
            note(.dataChanged, path)
            return .changed(stat(path))
        case .setAccess(let path, let access, let version):
            let path = text(path)
            guard Self.isValid(path) else { throw .badArguments }
            let settled = try Self.settle(access, actor)
            try allow(.administer, path, actor)
            if let version, version != nodes[path]!.accessVersion { throw .badVersion }
            nodes[path]!.access = settled
            nodes[path]!.accessVersion += 1
            note(.accessChanged, path)
            return .changed(stat(path))
        case .check(let path, let version):
            let path = text(path)
            guard Self.isValid(path) else { throw .badArguments }
            try allow(.read, path, actor)
            if let version, version != nodes[path]!.version { throw .badVersion }
            return .done
        case .collect(let path): return try collect(text(path), at: request.time)
        }
    }

    private mutating func create(
        _ create: TreeOperation.Create, for request: TreeChangeRequest
    ) throws(TreeRefusal) -> TreeAnswer {
        var path = text(create.path)
        guard path.contains("/"), !path.contains("\0") else { throw .badArguments }
        let access = try Self.settle(create.access, request.actor)
        let parent = Self.parent(of: path)
        try allow(.create, parent, request.actor)
        if create.isSequential {
            path += String(String(10_000_000_000 + nodes[parent]!.childrenMade).dropFirst())
        }
        guard Self.isValid(path) else { throw .badArguments }
        if nodes[path] != nil { throw .nodeExists }
        if nodes[parent]!.owner != nil { throw .noChildrenForEphemerals }
        if request.enforcesQuotas { try admit(1, create.data?.count ?? 0, at: path) }
        var node = Node(data: create.data, access: access, kind: create.kind)
        if create.kind == .ephemeral { node.owner = request.actor.session }
        (node.createRevision, node.modRevision, node.childRevision) = (
            revision + 1, revision + 1, revision + 1
        )
        (node.createTime, node.modTime) = (request.time, request.time)
        nodes[path] = node
        nodes[parent]!.childrenMade += 1
        nodes[parent]!.childRevision = revision + 1
        if let target = Self.target(path, "zookeeper_limits") { newLimits.insert(target) }
        note(.created, path)
        return .created(bytes(path), stat(path))
    }

    private mutating func collect(_ path: String, at time: Int64) throws(TreeRefusal) -> TreeAnswer {
        guard path.contains("/"), !path.contains("\0"), !Self.builtIn.contains(path) else {
            throw .badArguments
        }
        guard let node = nodes[path] else { throw .noNode }
        guard children(of: path).isEmpty else { throw .notEmpty }
        switch node.kind {
        case .container where node.childrenMade > 0: break
        case .timed(let span) where time - node.modTime > span: break
        default: throw .badVersion
        }
        remove(path)
        return .done
    }

    private mutating func remove(_ path: String) {
        note(.deleted, path)
        if let target = Self.target(path, "zookeeper_limits"), !newLimits.contains(target) {
            let usage = "/zookeeper/quota" + target + "/zookeeper_stats"
            if nodes[usage] != nil { nodes[usage]!.data = shown(usage).data }
        }
        nodes[path] = nil
        nodes[Self.parent(of: path)]!.childRevision = revision + 1
    }

    private mutating func note(_ kind: TreeChange.Kind, _ path: String) {
        changes.append(Change(kind: kind, path: path, access: nodes[path]!.access, revision: revision + 1))
    }
}

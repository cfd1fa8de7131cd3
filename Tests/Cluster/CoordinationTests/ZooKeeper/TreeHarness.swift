import Coordination
import Testing

/// The tree on a ledger in memory, with one session that is open from the beginning.
final class TreeHarness {
    let space: SpaceHarness
    private(set) var client: TreeActor
    /// What changes are said to be asked for at.
    var time: Int64 = 1000

    init(store: MemoryStore = MemoryStore()) throws {
        space = try SpaceHarness(store: store)
        client = TreeActor(session: SessionID(0), attachment: 0)
        client = try open()
    }

    @discardableResult
    func apply(_ command: TreeCommand) throws -> TreeOutcome {
        try #require(try space.apply(command.command) as? TreeOutcome)
    }

    func open(_ password: String = "secret", milliseconds: Int64 = 10_000) throws -> TreeActor {
        let outcome = try apply(.openSession(milliseconds: milliseconds, password: bytes(password)))
        guard case .attached(let session, let attachment, _, _) = outcome else {
            throw outcome.refusal ?? .badArguments
        }
        return TreeActor(session: session, attachment: attachment)
    }

    /// All of them together; `actor` is the first session unless given.
    func change(
        _ operations: [TreeOperation], by actor: TreeActor? = nil, enforcingQuotas: Bool = false
    ) throws -> TreeOutcome {
        var request = TreeChangeRequest(operations, by: actor ?? client, at: time)
        request.enforcesQuotas = enforcingQuotas
        return try apply(.change(request))
    }

    /// One alone. Throws its refusal.
    @discardableResult
    func change(
        _ operation: TreeOperation, by actor: TreeActor? = nil, enforcingQuotas: Bool = false
    ) throws -> TreeAnswer {
        switch try change([operation], by: actor, enforcingQuotas: enforcingQuotas) {
        case .changed(let answers, _): return try #require(answers.first)
        case let outcome: throw try #require(outcome.refusal)
        }
    }

    /// Returns the path as it has become.
    @discardableResult
    func create(
        _ path: String, _ data: String = "", kind: NodeKind = .persistent, isSequential: Bool = false,
        access: [AccessEntry] = [AccessEntry(.all, .anyone)], by actor: TreeActor? = nil
    ) throws -> String {
        let create = TreeOperation.Create(
            path: bytes(path), data: bytes(data), access: access, kind: kind, isSequential: isSequential)
        guard case .created(let path, _) = try change(.create(create), by: actor) else {
            throw TreeRefusal.badArguments
        }
        return text(path)
    }

    func delete(_ path: String, version: Int64? = nil, by actor: TreeActor? = nil) throws {
        try change(.delete(bytes(path), version: version), by: actor)
    }

    @discardableResult
    func set(_ path: String, _ data: String, version: Int64? = nil, by actor: TreeActor? = nil) throws
        -> NodeStat
    {
        let answer = try change(.setData(bytes(path), bytes(data), version: version), by: actor)
        guard case .changed(let stat) = answer else { throw TreeRefusal.badArguments }
        return stat
    }

    // MARK: reading

    func read<R>(_ body: (TreeReader) throws -> R) throws -> R {
        try space.store.read { try body(TreeReader($0)) }
    }

    func node(_ path: String) throws -> TreeNode? { try read { try $0.node(at: bytes(path)) } }

    func stat(_ path: String) throws -> NodeStat { try #require(try node(path)).stat }

    func children(_ path: String) throws -> [String] {
        try read { reader in
            var names: [String] = []
            try reader.visitChildren(of: bytes(path)) {
                names.append(text([UInt8]($0)))
                return true
            }
            return names
        }
    }

    /// `created /a`, of the last command.
    var changes: [String] {
        get throws {
            try space.events.filter { $0.space == .tree }.map {
                let change = try TreeChange($0)
                return "\(change.kind) \(text(change.path))"
            }
        }
    }
}

extension TreeOutcome {
    var refusal: TreeRefusal? {
        if case .refused(let refusal, _, _) = self { return refusal }
        return nil
    }
}

extension TreeOperation {
    static func create(_ path: String, _ data: String = "", kind: NodeKind = .persistent) -> TreeOperation {
        .create(Create(path: bytes(path), data: bytes(data), kind: kind))
    }
}

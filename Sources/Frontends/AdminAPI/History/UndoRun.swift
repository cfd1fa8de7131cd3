import ChubbyProtocol
import Coordination
import Endpoints

/// Applies the steps of an `UndoPlan` in transactions of moderate size, between which other clients' writes go on.
struct UndoRun {
    private typealias Steps = ArraySlice<UndoPlan.Step>

    private static let maxSteps: Int = 256
    private static let maxBytes: Int = 1 << 20
    private static let sessionMilliseconds: Int64 = 60_000
    private static let conflict: String = "it has changed meanwhile"

    private let server: AdminServer
    private let client: ClientLabel
    /// Nil for an administrator.
    private let viewer: Viewer?
    var report: UndoReport
    /// ZooKeeper's writes need a session. It owns no znode.
    private var actor: TreeActor?

    init(of request: UndoRequest, on server: AdminServer, report: UndoReport) {
        (self.server, client, viewer, self.report) = (server, request.client, request.viewer, report)
    }

    /// The data was there before, so quotas of a prefix or a znode do not stop an administrator from bringing it back.
    private var passesQuotas: Bool { viewer?.mayAdminister ?? true }

    mutating func apply(_ steps: [UndoPlan.Step]) async throws {
        var rest: Steps = steps[...]
        while !rest.isEmpty {
            guard !Task.isCancelled else { throw AdminFailure.conflict("the client has disconnected") }
            let group: Steps = Self.nextGroup(of: rest)
            rest = rest.dropFirst(group.count)
            if group.first?.write is CellUndoWrite {
                try await applyToCell(group)
            } else {
                try await applyOrSplit(group)
            }
        }
    }

    /// After a failure, the session is left to expire.
    mutating func finish() async {
        guard let actor: TreeActor = actor.take() else { return }
        _ = try? await server.call(
            .command(TreeCommand.closeSession(actor.session, attachment: actor.attachment).command))
    }

    /// Chubby's master takes the writes of a group in any order, so none of them may depend on another.
    private static func nextGroup(of steps: Steps) -> Steps {
        var bytes: Int = 0
        func level(_ step: UndoPlan.Step) -> [Int] {
            guard step.write is CellUndoWrite else { return [] }
            return [
                step.action == .delete ? 0 : 1, step.key.count { $0 == UInt8(ascii: "/") },
                step.key.starts(with: "/acl/".utf8) ? 0 : 1,
            ]
        }
        let first: [Int]? = steps.first.map(level)
        let group: Steps = steps.prefix(maxSteps).prefix { (step: UndoPlan.Step) in
            bytes += step.bytes
            return bytes <= maxBytes && level(step) == first
        }
        return group.isEmpty ? steps.prefix(1) : group
    }

    /// A refused transaction is halved until the keys that it was refused for are known.
    private mutating func applyOrSplit(_ steps: Steps) async throws {
        guard let reason: String = try await refusal(of: steps) else {
            for step in steps { report.count(step) }
            return
        }
        guard steps.count > 1 else { return report.skip(steps[steps.startIndex].key, because: reason) }
        try await applyOrSplit(steps.prefix(steps.count / 2))
        try await applyOrSplit(steps.dropFirst(steps.count / 2))
    }

    /// Nil if all of the steps have taken effect; otherwise none has.
    private mutating func refusal(of steps: Steps) async throws -> String? {
        var transaction = KeyValueTransaction()
        var (treeWrites, consulOperations): ([TreeUndoWrite], [TransactionOperation]) = ([], [])
        for step in steps {
            switch step.write {
            case let write as KeyValueUndoWrite:
                transaction.compares.append(write.condition)
                transaction.success.append(write.operation)
            case let write as TreeUndoWrite: treeWrites.append(write)
            case let operation as KeyOperation: consulOperations.append(.key(operation))
            default:
                throw AdminFailure(status: 500, "\(type(of: step.write)) does not fit into a transaction")
            }
        }
        if !treeWrites.isEmpty { return try await refusal(of: treeWrites) }
        guard !consulOperations.isEmpty else { return try await refusal(of: transaction) }
        switch try await outcome(of: CatalogCommand.transaction(consulOperations).command) as CatalogOutcome {
        case .refused(let refusal, _): throw AdminFailure(refusal: refusal)
        case .failedTransaction: return Self.conflict
        default: return nil
        }
    }

    private func refusal(of transaction: KeyValueTransaction) async throws -> String? {
        let rules: AccessRules = try server.service.read { try UserReader($0).rules() }
        var command: Command = KeyValueCommand.transaction(transaction).command
        // The user root exists while authentication is enabled.
        let root: ActingUser? =
            rules.areEnabled ? ActingUser(name: Array("root".utf8), rulesRevision: rules.revision) : nil
        if let user: ActingUser = viewer.map({ $0.etcdUser(rules) }) ?? root {
            command = ActingCommand(command, by: user).encoded
        }
        switch try await outcome(of: command) as KeyValueOutcome {
        case .transaction(let result, _): return result.succeeded ? nil : Self.conflict
        case .refused(.ledger(let refusal), _): throw AdminFailure(refusal: refusal)
        case let other: throw AdminFailure(status: 500, "unexpected result of a transaction: \(other)")
        }
    }

    private mutating func refusal(of writes: [TreeUndoWrite]) async throws -> String? {
        guard try !server.service.read({ view in try writes.contains { try $0.isOutdated(in: view) } }) else {
            return Self.conflict
        }
        var request = TreeChangeRequest(
            writes.flatMap(\.operations), by: try await liveActor(), at: ClientTraffic.unixMilliseconds)
        request.enforcesQuotas = !passesQuotas
        let change: [ServiceRequest] =
            writes.allSatisfy(\.operations.isEmpty)
            ? [] : [serviceRequest(for: TreeCommand.change(request).command)]
        let counters: [SequenceCounters.Counter] = writes.compactMap(\.counter)
        // Submitted together, they leave a client little chance to create a sequential child in between.
        let answers: [Result<ServiceAnswer, ServiceError>] = await server.call(
            all: change + (counters.isEmpty ? [] : [.command(SequenceCounters(counters).command)]))
        switch answers.dropFirst(change.count).first {
        case .failure(let error)?: throw error
        case .success(.outcome(TreeOutcome.refused(.ledger(let refusal), _, _), _))?:
            throw AdminFailure(refusal: refusal)
        case .success?, nil: break
        }
        guard !change.isEmpty,
            case .refused(let refusal, _, _) = try AdminServer.outcome(in: answers[0].get()) as TreeOutcome
        else { return nil }
        switch refusal {
        case .ledger(let refusal): throw AdminFailure(refusal: refusal)
        case .sessionExpired, .sessionMoved, .outOfOrder:
            throw AdminFailure.unavailable("its ZooKeeper session has expired")
        case .notEmpty: return "it has children that stay"
        case .noNode, .noChildrenForEphemerals:
            return "it or its parent has changed meanwhile, or was skipped"
        case .badVersion, .nodeExists: return Self.conflict
        case .noAuthority: return UndoPlan.SkipReason.permission.rawValue
        case .badArguments, .invalidAccess, .quotaExceeded:
            return "ZooKeeper refuses it: \(refusal)"
        }
    }

    private mutating func liveActor() async throws -> TreeActor {
        if let actor {
            try await server.call(.renewLeases([actor.session.lease(over: actor.attachment)]))
            return actor
        }
        let session: (id: SessionID, attachment: Int64) = try await server.openTreeSession(
            milliseconds: Self.sessionMilliseconds)
        var superuser = TreeActor(session: session.id, attachment: session.attachment)
        superuser.isSuperuser = true
        let opened: TreeActor =
            viewer?.actor(session: session.id, attachment: session.attachment) ?? superuser
        actor = opened
        return opened
    }

    private mutating func applyToCell(_ steps: Steps) async throws {
        let writes: [[CellRestoration]] = steps.map { ($0.write as? CellUndoWrite)?.restorations ?? [] }
        var all: [CellRestoration] = writes.flatMap(\.self)
        for index in all.indices { all[index].passesPrefixQuotas = passesQuotas }
        var refusals: ArraySlice<CellRefusal?> = await server.host.restore(all, for: client)[...]
        var failure: AdminFailure?
        for (step, own) in zip(steps, writes) {
            let refusal: CellRefusal? = refusals.prefix(own.count).compactMap(\.self).first
            refusals = refusals.dropFirst(own.count)
            switch refusal?.kind {
            case nil: report.count(step)
            case .unavailable?:
                failure = .unavailable(
                    "the leader is not the Chubby master yet, or does not serve the Chubby API")
            case .overLimit?: failure = .conflict(refusal?.description ?? "")
            default: report.skip(step.key, because: refusal?.description ?? "")
            }
        }
        if let failure { throw failure }
    }

    private func outcome<Outcome: SpaceOutcome>(of command: Command) async throws -> Outcome {
        try AdminServer.outcome(in: try await server.call(serviceRequest(for: command)))
    }

    private func serviceRequest(for command: Command) -> ServiceRequest {
        let request: ServiceRequest = server.traffic.request(for: command, from: client)
        return passesQuotas ? request.passingPrefixQuotas : request
    }
}

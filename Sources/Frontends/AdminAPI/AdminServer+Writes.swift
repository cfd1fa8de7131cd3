import Coordination

// What an undo and the web console need to write keys.
extension AdminServer {
    func outcome<Outcome: SpaceOutcome>(of command: Command, from client: ClientLabel) async throws -> Outcome
    {
        try Self.outcome(in: try await call(traffic.request(for: command, from: client)))
    }

    static func outcome<Outcome: SpaceOutcome>(in answer: ServiceAnswer) throws -> Outcome {
        guard case .outcome(let outcome as Outcome, _) = answer else {
            throw AdminFailure(status: 500, "unexpected result of a write: \(answer)")
        }
        return outcome
    }

    /// ZooKeeper's writes need a session. It opens under the NOSPACE alarm too, so that znodes can be deleted.
    func openTreeSession(milliseconds: Int64) async throws -> (id: SessionID, attachment: Int64) {
        let password: [UInt8] = (0..<16).map { _ in .random(in: 0 ... .max) }
        var command: Command = TreeCommand.openSession(milliseconds: milliseconds, password: password).command
        if service.status.alarms.contains(where: { $0.kind == .noSpace }) {
            command = QuotaExemptCommand(command).command
        }
        switch try await call(.command(command)) {
        case .outcome(TreeOutcome.attached(let session, let attachment, _, _), _):
            return (session, attachment)
        case .outcome(TreeOutcome.refused(.ledger(let refusal), _, _), _):
            throw AdminFailure(refusal: refusal)
        case let other: throw AdminFailure(status: 500, "cannot open a ZooKeeper session: \(other)")
        }
    }

    func leader() throws -> ServiceMember {
        let status: ServiceStatus = service.status
        guard let leader: ServiceMember = status.members.first(where: { $0.id == status.leaderID }) else {
            throw ServiceError.noLeader
        }
        return leader
    }
}

extension AdminFailure {
    init(refusal: LedgerRefusal) {
        self =
            switch refusal {
            case .noSpace: .conflict("the store is full, or a storage quota has been reached")
            case .corrupt: AdminFailure(ServiceError.corrupt)
            case .readOnly: .conflict(LedgerRefusal.readOnlyReason)
            case .rulesChanged, .userMissing: .conflict("etcd's users or roles have changed meanwhile")
            case .permissionDenied: .denied("your roles do not allow this write")
            default: .conflict("the write was refused: \(refusal)")
            }
    }
}

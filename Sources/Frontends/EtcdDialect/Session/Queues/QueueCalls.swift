import Coordination
import EtcdProtobuf

/// The services Lock and Election, but for those calls that wait for others.
extension UnaryCall {
    func onQueueRequest(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        switch method {
        case .unlock:
            let key = [UInt8](try decode(EtcdUnlockRequest.self, message).key)
            guard !key.isEmpty else { throw .keyNotProvided }
            try change(.delete(DeleteOperation(range: KeyRange(key: key)))) { _ in nil }
        case .proclaim:
            let request = try decode(EtcdProclaimRequest.self, message)
            guard request.hasLeader else { throw .leaderNotGiven }
            let (leader, value) = (request.leader, [UInt8](request.value))
            let proclamation = KeyValueTransaction.proclamation(
                of: value, [UInt8](leader.key), createdAt: leader.rev, LeaseID(leader.lease))
            try change(.transaction(proclamation)) { outcome in
                if case .transaction(let result, _) = outcome, result.succeeded { return nil }
                return .notElected
            }
        case .resign:
            let request = try decode(EtcdResignRequest.self, message)
            guard request.hasLeader else { throw .leaderNotGiven }
            // Who does not lead has nothing to resign from, and is told that it is done.
            let key = [UInt8](request.leader.key)
            let departure = KeyValueTransaction.departure(
                key, if: .isCreated(key, at: request.leader.rev))
            try change(.transaction(departure)) { _ in nil }
        case .electionLeader:
            let queue = KeyQueue(name: [UInt8](try decode(EtcdLeaderRequest.self, message).name))
            readLinearizably(
                .other { call, reader in
                    try call.endpoint.judge(call.credential, in: reader) { $0.mayRead(queue.range) }
                    guard let leader = try reader.range(queue.first).keyValues.first else {
                        throw EtcdFault.nobodyElected
                    }
                    let revision = try reader.revision()
                    try call.respond { writer, header throws(EtcdFault) in
                        writer.header(header, revision: revision)
                        writer.keyValue(leader, field: 2)
                    }
                })
        default: preconditionFailure("\(method) is none of the services Lock and Election")
        }
    }

    /// The response to it is a header, unless `judge` finds a fault in what it came to.
    private func change(
        _ command: KeyValueCommand, _ judge: @escaping (KeyValueOutcome) -> EtcdFault?
    ) throws(EtcdFault) {
        try endpoint.refuseMirroredWrite(command)
        submit(try request(for: command.command)) {
            call, answer throws(EtcdFault) in
            guard case .outcome(let outcome as KeyValueOutcome, _) = answer else {
                throw EtcdFault(.internalError, "etcdserver: unexpected answer \(answer)")
            }
            if case .refused(let refusal, _) = outcome { throw EtcdFault(refusal) }
            if let fault = judge(outcome) { throw fault }
            try call.respond { writer, header throws(EtcdFault) in
                writer.header(header, revision: outcome.revision)
            }
        }
    }
}

extension KeyValueOutcome {
    fileprivate var revision: Int64 {
        switch self {
        case .put(_, let revision), .deleted(_, _, let revision), .transaction(_, let revision),
            .compacted(let revision), .refused(_, let revision):
            revision
        case .responseTooLarge(let applied): applied.revision
        }
    }
}

import Coordination
import ProtobufWire
import SynodClient

/// The unary calls of etcd's API that `EtcdClient` makes. The server's own frontend needs gRPC and its C libraries.
final class EtcdFrontend {
    let watches: WatchFrontend
    private let member: InProcessMember
    private var leases: [(id: Int64, host: Int)] = []

    init(_ member: InProcessMember) { (self.member, watches) = (member, WatchFrontend(member)) }

    private var limits: ServiceLimits { member.service.limits }
    private var revision: Int64 { member.service.status.revision }

    static func isWrite(_ path: String, _ request: [UInt8]) -> Bool {
        guard path == "/etcdserverpb.KV/Txn" else {
            return path == "/etcdserverpb.KV/Put" || path == "/etcdserverpb.KV/DeleteRange"
        }
        return (try? KeyValueTransaction(WireMessage(request[...])).isReadOnly) == false
    }

    /// Throws an `AttemptFailure`.
    func respond(to path: String, _ bytes: [UInt8], from caller: Connection) throws -> [UInt8] {
        guard bytes.count <= limits.requestBytes else {
            throw AttemptFailure(.invalidArgument, "request is too large")
        }
        do { return try respond(to: path, try WireMessage(bytes[...]), from: caller) } catch let refusal
            as KeyValueRefusal
        {
            throw AttemptFailure(refusal)
        } catch {
            throw error as? AttemptFailure ?? AttemptFailure(.dataLoss, "\(error)")
        }
    }

    private func respond(to path: String, _ request: WireMessage, from caller: Connection) throws -> [UInt8] {
        let number: Int64 = request.number(1)
        switch path {
        case "/etcdserverpb.KV/Range":
            let query = RangeQuery(request)
            if let refusal: KeyValueRefusal = query.refusal { throw refusal }
            return EtcdResponse.encode(
                .range(try member.service.read { try KeyValueReader($0).range(query) }))
        case "/etcdserverpb.KV/Put":
            return try write(.put(PutOperation(request)), unless: PutOperation(request).refusal)
        case "/etcdserverpb.KV/DeleteRange":
            return try write(.delete(DeleteOperation(request)), unless: DeleteOperation(request).refusal)
        case "/etcdserverpb.KV/Txn":
            let transaction = try KeyValueTransaction(request)
            return try write(
                .transaction(transaction),
                unless: transaction.refusal(maximumOperations: limits.transactionOperations))
        case "/etcdserverpb.KV/Compact": return try write(.compact(revision: number), unless: nil)
        case "/etcdserverpb.Lease/LeaseGrant":
            // As long as a real ID, which keeps the keys of locks apart from short keys of the test.
            let id: Int64 = 1 << 60 + Int64(leases.count)
            leases.append((id, caller.host))
            return try change(.grantLease(LeaseID(id), seconds: max(number, limits.minimumLeaseSeconds)))
        case "/etcdserverpb.Lease/LeaseRevoke": return try change(.revokeLease(LeaseID(number)))
        case "/etcdserverpb.Lease/LeaseKeepAlive":
            return try seconds(.renewLease(LeaseID(number)), of: number)
        case "/etcdserverpb.Lease/LeaseTimeToLive":
            return try seconds(.leaseTimeToLive(LeaseID(number)), of: number)
        case "/etcdserverpb.Auth/Authenticate":
            throw AttemptFailure(.failedPrecondition, "authentication is not enabled")
        default: throw AttemptFailure(.unimplemented, "\(path) is not supported")
        }
    }

    func expire(_ leases: [Int64]) {
        _ = member.submit(.command(LedgerCommand.expireLeases(leases.map { LeaseID($0) }).command))
    }

    func expireLeases(of host: Int) { expire(leases.filter { $0.host == host }.map(\.id)) }

    private func outcome(of command: Command) throws -> (any SpaceOutcome)? {
        guard case .outcome(let outcome, _) = try member.submit(.command(command)).get() else { return nil }
        return outcome
    }

    private func write(_ command: KeyValueCommand, unless refusal: KeyValueRefusal?) throws -> [UInt8] {
        if let refusal { throw refusal }
        switch try outcome(of: command.command) as? KeyValueOutcome {
        case .put(let previous, let revision):
            return EtcdResponse.encode(.put(previous: previous, revision: revision))
        case .deleted(let count, let previous, let revision):
            return EtcdResponse.encode(.deleted(count: count, previous: previous, revision: revision))
        case .transaction(let outcome, let revision):
            return EtcdResponse.encode(.transaction(outcome, revision: revision))
        case .compacted(let revision): return EtcdResponse.message(at: revision) { _ in }
        case .refused(let refusal, _): throw refusal
        case .responseTooLarge: throw KeyValueRefusal.responseTooLarge
        case nil: throw KeyValueRefusal.unknownCommand
        }
    }

    private func change(_ command: LedgerCommand) throws -> [UInt8] {
        switch try outcome(of: command.command) as? LedgerOutcome {
        case .leaseGranted(let lease, let seconds, let revision):
            return EtcdResponse.lease(lease.rawValue, seconds, at: revision)
        case .leaseRevoked(let revision), .done(let revision):
            return EtcdResponse.message(at: revision) { _ in }
        case .refused(let refusal, _): throw KeyValueRefusal.ledger(refusal)
        case nil: throw KeyValueRefusal.unknownCommand
        }
    }

    private func seconds(_ request: ServiceRequest, of lease: Int64) throws -> [UInt8] {
        switch try member.submit(request).get() {
        case .leaseRenewed(let seconds), .leaseTimeToLive(let seconds, _):
            EtcdResponse.lease(lease, seconds, at: revision)
        case .outcome, .ready, .done: throw KeyValueRefusal.unknownCommand
        }
    }
}

// Clients tell etcd's errors apart by their texts.
extension AttemptFailure {
    fileprivate init(_ code: CallStatus.Code, _ text: String) {
        self = .status(CallStatus(code: code, message: "etcdserver: " + text))
    }

    fileprivate init(_ refusal: KeyValueRefusal) {
        switch refusal {
        case .compacted: self.init(.outOfRange, "mvcc: required revision has been compacted")
        case .futureRevision: self.init(.outOfRange, "mvcc: required revision is a future revision")
        case .duplicateKey: self.init(.invalidArgument, "duplicate key given in txn request")
        case .tooManyOperations: self.init(.invalidArgument, "too many operations in txn request")
        case .emptyKey: self.init(.invalidArgument, "key is not provided")
        case .responseTooLarge: self.init(.resourceExhausted, "the response is too large")
        case .ledger(.leaseNotFound): self.init(.notFound, "requested lease not found")
        case .ledger(.leaseTooLong): self.init(.outOfRange, "too large lease TTL")
        case .ledger(.noSpace): self.init(.resourceExhausted, "mvcc: database space exceeded")
        case .keyNotFound, .valueProvided, .leaseProvided, .unknownCommand, .ledger:
            self.init(.invalidArgument, "\(refusal)")
        }
    }
}

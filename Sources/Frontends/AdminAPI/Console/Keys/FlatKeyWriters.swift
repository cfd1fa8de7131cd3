import Coordination
import Endpoints

struct EtcdWriter: KeyWriter {
    let call: ConsoleCall

    func put(_ entry: KeyEntry, at key: [UInt8]) async throws {
        var put = PutOperation(key: key, value: entry.value)
        put.ignoreLease = entry.version > 0
        try await write([.put(put)], if: [(key, entry.version)])
    }

    func delete(_ key: [UInt8], version: Int64) async throws {
        try await write([.delete(DeleteOperation(range: KeyRange(key: key)))], if: [(key, version)])
    }

    func deleteTree(_ directory: [UInt8]) async throws {
        let range = KeyRange(key: directory, end: directory.dropLast() + [DataAPI.slash + 1])
        // Otherwise the confirmed count would leave keys out.
        guard call.viewer.mayRead(range) else {
            throw AdminFailure.denied("your roles do not allow reading the whole tree")
        }
        _ = try await outcome(of: .delete(DeleteOperation(range: range)))
    }

    func copy(_ entry: KeyEntry, from key: [UInt8], to target: [UInt8], deletesSource: Bool) async throws {
        var operations: [KeyValueTransaction.Operation] = [
            .put(PutOperation(key: target, value: entry.value))
        ]
        if deletesSource { operations.append(.delete(DeleteOperation(range: KeyRange(key: key)))) }
        try await write(operations, if: [(key, entry.version), (target, 0)])
    }

    private func write(
        _ operations: [KeyValueTransaction.Operation], if expected: [(key: [UInt8], version: Int64)]
    ) async throws {
        var transaction = KeyValueTransaction()
        transaction.compares = expected.map {
            Compare(range: KeyRange(key: $0.key), relation: .equal, operand: .modRevision($0.version))
        }
        transaction.success = operations
        guard case .transaction(let result, _) = try await outcome(of: .transaction(transaction)),
            result.succeeded
        else { throw AdminFailure.keyChanged }
    }

    /// The command in the name of the viewer's etcd user, if it needs one.
    func signed(_ command: Command) throws -> Command {
        let user: ActingUser? = call.viewer.etcdUser(
            try call.server.service.read { try UserReader($0).rules() })
        return user.map { ActingCommand(command, by: $0).encoded } ?? command
    }

    private func outcome(of command: KeyValueCommand) async throws -> KeyValueOutcome {
        if try call.server.service.read({ try MirroredKeys(in: $0) })?.areWritten(by: command) == true {
            throw AdminFailure.conflict(MirroredKeys.refusalReason)
        }
        let outcome: KeyValueOutcome = try await call.outcome(of: try signed(command.command))
        guard case .refused(let refusal, _) = outcome else { return outcome }
        if case .ledger(let reason) = refusal { throw AdminFailure(refusal: reason) }
        throw AdminFailure.conflict("etcd refuses the write: \(refusal)")
    }
}

struct ConsulWriter: KeyWriter {
    let call: ConsoleCall

    /// An existing key keeps its flags unless the request has some.
    func put(_ entry: KeyEntry, at key: [UInt8]) async throws {
        guard call.viewer.consulAllows({ $0.mayWrite(key: key) }) else { throw Self.denial }
        // A transaction can store such a key, so it can be edited and imported. Only an import sends flags.
        guard key.first != DataAPI.slash || entry.version > 0 || call.arguments["flags"] != nil else {
            throw Self.leadingSlash
        }
        let flags: UInt64 =
            try call.arguments["flags"] == nil
            ? call.server.service.read { try CatalogReader($0).key(key)?.flags ?? 0 } : entry.flags
        try await write(.put(key, value: entry.value, flags: flags, .index(UInt64(entry.version))))
    }

    func delete(_ key: [UInt8], version: Int64) async throws {
        guard call.viewer.consulAllows({ $0.mayWrite(key: key) }) else { throw Self.denial }
        try await write(.delete(key, index: UInt64(version)))
    }

    func deleteTree(_ directory: [UInt8]) async throws {
        guard call.viewer.consulAllows({ $0.mayWrite(below: directory) }) else { throw Self.denial }
        try await write(.deleteTree(directory))
    }

    func copy(_ entry: KeyEntry, from key: [UInt8], to target: [UInt8], deletesSource: Bool) async throws {
        guard
            call.viewer.consulAllows({ $0.mayWrite(key: target) && (!deletesSource || $0.mayWrite(key: key)) }
            )
        else { throw Self.denial }
        guard target.first != DataAPI.slash else { throw Self.leadingSlash }
        var operations: [KeyOperation] = [
            .checkIndex(key, UInt64(entry.version)),
            .put(target, value: entry.value, flags: entry.flags, .index(0)),
        ]
        if deletesSource { operations.append(.delete(key, index: nil)) }
        try await submit(.transaction(operations.map { .key($0) }))
    }

    private static let leadingSlash: AdminFailure = .invalid("a Consul key does not start with a slash")
    private static let denial: AdminFailure = .denied("your token does not allow this write")

    private func write(_ operation: KeyOperation) async throws {
        try await submit(.key(operation, fence: nil))
    }

    private func submit(_ command: CatalogCommand) async throws {
        switch try await call.outcome(of: command.command) as CatalogOutcome
        {
        case .refused(let refusal, _): throw AdminFailure(refusal: refusal)
        case .refusedKey, .failedTransaction: throw AdminFailure.keyChanged
        default: break
        }
    }
}

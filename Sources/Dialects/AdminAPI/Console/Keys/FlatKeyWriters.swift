import Coordination

struct EtcdWriter: KeyWriter {
    let call: ConsoleCall

    func put(_ entry: KeyEntry, at key: [UInt8]) async throws {
        var put = PutOperation(key: key, value: entry.value)
        put.ignoreLease = entry.version > 0
        try await write(.put(put), if: key, has: entry.version)
    }

    func delete(_ key: [UInt8], version: Int64) async throws {
        try await write(.delete(DeleteOperation(range: KeyRange(key: key))), if: key, has: version)
    }

    func deleteTree(_ directory: [UInt8]) async throws {
        let range = KeyRange(key: directory, end: directory.dropLast() + [DataAPI.slash + 1])
        // Otherwise the confirmed count would leave keys out.
        guard call.viewer.mayRead(range) else {
            throw AdminFailure.denied("your roles do not allow reading the whole tree")
        }
        _ = try await outcome(of: .delete(DeleteOperation(range: range)))
    }

    private func write(_ operation: KeyValueTransaction.Operation, if key: [UInt8], has version: Int64)
        async throws
    {
        var transaction = KeyValueTransaction()
        transaction.compares = [
            Compare(range: KeyRange(key: key), relation: .equal, operand: .modRevision(version))
        ]
        transaction.success = [operation]
        guard case .transaction(let result, _) = try await outcome(of: .transaction(transaction)),
            result.succeeded
        else { throw AdminFailure.keyChanged }
    }

    private func outcome(of command: KeyValueCommand) async throws -> KeyValueOutcome {
        let user: ActingUser? = call.viewer.etcdUser(
            try call.server.service.read { try UserReader($0).rules() })
        let outcome: KeyValueOutcome = try await call.outcome(
            of: user.map { ActingCommand(command.command, by: $0).encoded } ?? command.command)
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
        guard key.first != DataAPI.slash else {
            throw AdminFailure.invalid("a Consul key does not start with a slash")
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

    private static let denial: AdminFailure = .denied("your token does not allow this write")

    private func write(_ operation: KeyOperation) async throws {
        switch try await call.outcome(of: CatalogCommand.key(operation, fence: nil).command) as CatalogOutcome
        {
        case .refused(let refusal, _): throw AdminFailure(refusal: refusal)
        case .refusedKey: throw AdminFailure.keyChanged
        default: break
        }
    }
}

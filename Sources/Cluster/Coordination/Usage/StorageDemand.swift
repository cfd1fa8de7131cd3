/// How a command is treated when its API has reached a storage quota.
///
/// This is stricter than `SpaceCommand.takesRoom`, which decides the result of a committed command under the
/// NOSPACE alarm and therefore cannot change between releases.
package enum StorageDemand: Hashable, Sendable {
    /// The command deletes data, or opens, renews or ends a session. It is never refused.
    case exempt
    /// The command keeps a lock or a health check current, and stores a value of the client's choice.
    case upkeep
    /// The command stores data.
    case growth

    /// Classifies a command in the form that `EntryPayload.withCommand` provides.
    package init(_ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, in ledger: Ledger) {
        guard !ledger.takesRoom(payload, version: version, of: space) else {
            let isSession = space == .tree && Self.opensSession(payload, version: version)
            self = isSession ? .exempt : .growth
            return
        }
        let demand = try? ActingCommand.open(payload, version: version, of: space) {
            (payload, version, space, _) -> StorageDemand in
            switch space {
            case .users: Self.demand(of: try UserCommand(decoding: payload, version: version))
            case .catalog: Self.demand(of: try CatalogCommand(decoding: payload, version: version))
            default: .exempt
            }
        }
        self = demand ?? .growth
    }

    /// A ZooKeeper client cannot delete anything without a session.
    private static func opensSession(_ payload: UnsafeRawBufferPointer, version: UInt8) -> Bool {
        guard case .openSession? = try? TreeCommand(decoding: payload, version: version) else { return false }
        return true
    }

    private static func demand(of command: UserCommand) -> StorageDemand {
        switch command {
        case .addUser, .addRole, .setPassword, .grantRole, .grantPermission: .growth
        default: .exempt
        }
    }

    private static func demand(of command: CatalogCommand) -> StorageDemand {
        switch command {
        case .updateCheck(_, _, _, let output): output.isEmpty ? .exempt : .upkeep
        case .key(let operation, _): storesValue(.key(operation)) ? .upkeep : .exempt
        case .transaction(let operations): operations.contains(where: storesValue) ? .upkeep : .exempt
        default: .exempt
        }
    }

    /// The release of a Consul lock also replaces the value of its key.
    private static func storesValue(_ operation: TransactionOperation) -> Bool {
        guard case .key(.put(_, let value, _, _)) = operation else { return false }
        return !value.isEmpty
    }
}

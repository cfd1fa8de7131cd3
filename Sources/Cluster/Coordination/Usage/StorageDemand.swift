/// How a command is treated when its API has reached a storage quota.
///
/// This is stricter than `SpaceCommand.takesRoom`, which decides the result of a committed command under the
/// NOSPACE alarm and therefore cannot change between releases.
public enum StorageDemand: Hashable, Sendable {
    /// The command deletes data, or opens, renews or ends a session. It is never refused.
    case exempt
    /// The command keeps a lock or a health check current, and stores a value of the client's choice.
    case upkeep
    /// The command stores data.
    case growth

    /// Classifies a command in the form that `EntryPayload.withCommand` provides.
    package init(_ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, in ledger: Ledger) {
        let demand = try? ActingCommand.open(payload, version: version, of: space) {
            (payload, version, space, _) -> StorageDemand in
            guard !LedgerCommand.isEncoded(in: payload, version: version, of: space),
                let family = ledger.families.first(where: { $0.id == space })
            else { return ledger.takesRoom(payload, version: version, of: space) ? .growth : .exempt }
            return try family.storageDemand(of: payload, version: version)
        }
        self = demand ?? .growth
    }
}

extension Space {
    fileprivate static func storageDemand(of payload: UnsafeRawBufferPointer, version: UInt8) throws
        -> StorageDemand
    {
        try Command(decoding: payload, version: version).storageDemand
    }
}

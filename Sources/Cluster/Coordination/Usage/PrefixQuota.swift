/// A state machine whose keys can have a `PrefixQuota`.
package protocol PrefixQuotaSpace: Space {
    /// Whether a row of the store holds a value of a key that starts with the prefix.
    static func row(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, in table: StoreTable,
        isBelow prefix: [UInt8]
    ) -> Bool

    /// Calls `body` with the key and the size of the value of each write that one of its commands may make.
    static func visitWrites(
        _ payload: UnsafeRawBufferPointer, version: UInt8, _ body: (_ key: [UInt8], _ valueBytes: Int) -> Void
    ) throws
}

/// A storage quota for the keys of one API that start with a prefix.
package struct PrefixQuota: Sendable {
    package let space: SpaceID
    /// For Chubby, a path within the cell.
    package let prefix: [UInt8]
    package let bytes: Int
    /// `API:PREFIX` as the operator wrote it, for metrics and the server log.
    package let label: String
    private let family: any PrefixQuotaSpace.Type

    package init(of family: any PrefixQuotaSpace.Type, prefix: [UInt8], bytes: Int, label: String) {
        (self.family, space, self.prefix, self.bytes, self.label) = (family, family.id, prefix, bytes, label)
    }

    func covers(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, in table: StoreTable) -> Bool {
        family.row(key: key, value: value, in: table, isBelow: prefix)
    }

    /// The bytes that a command may add under each of the quotas, by its index. Deletions add nothing.
    package static func demands(
        of payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, under quotas: [PrefixQuota]
    ) -> [(index: Int, bytes: Int)] {
        var demands: [Int] = [Int](repeating: 0, count: quotas.count)
        // The member rejects a command that cannot be decoded.
        try? ActingCommand.open(payload, version: version, of: space) { payload, version, space, _ in
            guard let first: PrefixQuota = quotas.first(where: { $0.space == space }),
                !LedgerCommand.isEncoded(in: payload, version: version, of: space)
            else { return }
            try first.family.visitWrites(payload, version: version) { (key: [UInt8], valueBytes: Int) in
                for (index, quota) in quotas.enumerated()
                where quota.space == space && key.starts(with: quota.prefix) {
                    demands[index] += key.count + valueBytes
                }
            }
        }
        return demands.indices.filter { demands[$0] > 0 }.map { ($0, demands[$0]) }
    }
}

import ChubbyProtocol

/// A storage quota for the keys of one API that start with a prefix.
package struct PrefixQuota: Hashable, Sendable {
    package let space: SpaceID
    /// For Chubby, a path within the cell.
    package let prefix: [UInt8]
    package let bytes: Int
    /// `API:PREFIX` as the operator wrote it, for metrics and the server log.
    package let label: String

    package init(space: SpaceID, prefix: [UInt8], bytes: Int, label: String) {
        (self.space, self.prefix, self.bytes, self.label) = (space, prefix, bytes, label)
    }

    private static let slash: UInt8 = UInt8(ascii: "/")

    /// Whether a row of the store holds a value of one of its keys.
    func covers(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, in table: StoreTable) -> Bool {
        if space == .keyValue {
            guard table == .history, ChangeRecord.isUnmarked(value) else { return false }
            return (try? ChangeRecord.key(of: value))?.starts(with: prefix) == true
        }
        guard table == .family, key.count >= 2, key[0] == space.rawValue else { return false }
        var name: Slice<UnsafeRawBufferPointer> = key[2...]
        if space == .catalog { return CatalogTable.keys.has(key) && name.starts(with: prefix) }
        guard TreeTable.nodes.has(key) || CellTable.nodes.has(key) || CellTable.contents.has(key) else {
            return false
        }
        // Both trees store a zero byte in place of the last slash. Chubby also keeps the slash of its root.
        if space == .cell, name.starts(with: [Self.slash, 0]) { name = name.dropFirst() }
        return name.starts(with: prefix) { $0 == $1 || $0 == 0 && $1 == Self.slash }
    }

    /// The bytes that a command may add under each of the quotas, by its index. Deletions add nothing.
    package static func demands(
        of payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, under quotas: [PrefixQuota]
    ) -> [(index: Int, bytes: Int)] {
        var demands: [Int] = [Int](repeating: 0, count: quotas.count)
        // The member rejects a command that cannot be decoded.
        try? ActingCommand.open(payload, version: version, of: space) { payload, version, space, _ in
            guard quotas.contains(where: { $0.space == space }) else { return }
            try visitWrites(payload, version: version, of: space) { (key: [UInt8], valueBytes: Int) in
                for (index, quota) in quotas.enumerated()
                where quota.space == space && key.starts(with: quota.prefix) {
                    demands[index] += key.count + valueBytes
                }
            }
        }
        return demands.indices.filter { demands[$0] > 0 }.map { ($0, demands[$0]) }
    }

    private static func visitWrites(
        _ payload: UnsafeRawBufferPointer, version: UInt8, of space: SpaceID, _ body: ([UInt8], Int) -> Void
    ) throws {
        switch space {
        case .keyValue where !LedgerCommand.isEncoded(in: payload, version: version, of: space):
            switch try KeyValueCommand(decoding: payload, version: version) {
            case .put(let put): visitWrites(.put(put), body)
            case .transaction(let transaction): visitWrites(.transaction(transaction), body)
            case .delete, .compact: break
            }
        case .tree:
            guard case .change(let request) = try TreeCommand(decoding: payload, version: version) else {
                return
            }
            for operation in request.operations {
                if case .create(let create) = operation { body(create.path, create.data?.count ?? 0) }
                if case .setData(let path, let data, _) = operation { body(path, data?.count ?? 0) }
            }
        case .catalog:
            switch try CatalogCommand(decoding: payload, version: version) {
            case .key(let operation, _): visitWrites(of: operation, body)
            case .transaction(let operations):
                for case .key(let operation) in operations { visitWrites(of: operation, body) }
            default: break
            }
        case .cell:
            guard case .write(let write) = try CellCommand(decoding: payload, version: version).action else {
                return
            }
            if case .create(_, _, let contents, _) = write.change { body(write.path.bytes, contents.count) }
            if case .setContents(let contents, _) = write.change { body(write.path.bytes, contents.count) }
        default: break
        }
    }

    /// Both branches of a transaction count, because the comparison is evaluated later.
    private static func visitWrites(
        _ operation: KeyValueTransaction.Operation, _ body: ([UInt8], Int) -> Void
    ) {
        switch operation {
        case .put(let put): body(put.key, put.value.count)
        case .transaction(let nested):
            for inner in nested.success + nested.failure { visitWrites(inner, body) }
        case .range, .delete: break
        }
    }

    /// A lock can always be released.
    private static func visitWrites(of operation: KeyOperation, _ body: ([UInt8], Int) -> Void) {
        guard case .put(let key, let value, _, let condition) = operation else { return }
        if case .released = condition, value.count <= 4096 { return }
        body(key, value.count)
    }
}

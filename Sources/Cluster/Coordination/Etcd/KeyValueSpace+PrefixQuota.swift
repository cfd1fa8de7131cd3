extension KeyValueSpace: PrefixQuotaSpace {
    package static func row(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, in table: StoreTable,
        isBelow prefix: [UInt8]
    ) -> Bool {
        guard table == .history, ChangeRecord.isUnmarked(value) else { return false }
        return (try? ChangeRecord.key(of: value))?.starts(with: prefix) == true
    }

    package static func visitWrites(
        _ payload: UnsafeRawBufferPointer, version: UInt8, _ body: ([UInt8], Int) -> Void
    ) throws {
        switch try KeyValueCommand(decoding: payload, version: version) {
        case .put(let put): visitWrites(.put(put), body)
        case .transaction(let transaction): visitWrites(.transaction(transaction), body)
        case .delete, .compact: break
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
}

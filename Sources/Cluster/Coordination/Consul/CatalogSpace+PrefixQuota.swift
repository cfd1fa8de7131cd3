extension CatalogSpace: PrefixQuotaSpace {
    package static func row(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, in table: StoreTable,
        isBelow prefix: [UInt8]
    ) -> Bool {
        table == .family && CatalogTable.keys.has(key) && key[2...].starts(with: prefix)
    }

    package static func visitWrites(
        _ payload: UnsafeRawBufferPointer, version: UInt8, _ body: ([UInt8], Int) -> Void
    ) throws {
        switch try CatalogCommand(decoding: payload, version: version) {
        case .key(let operation, _): visitWrites(of: operation, body)
        case .transaction(let operations):
            for case .key(let operation) in operations { visitWrites(of: operation, body) }
        default: break
        }
    }

    /// A lock can always be released.
    private static func visitWrites(of operation: KeyOperation, _ body: ([UInt8], Int) -> Void) {
        guard case .put(let key, let value, _, let condition) = operation else { return }
        if case .released = condition, value.count <= 4096 { return }
        body(key, value.count)
    }
}

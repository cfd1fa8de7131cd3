extension TreeSpace: PrefixQuotaSpace {
    package static func row(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, in table: StoreTable,
        isBelow prefix: [UInt8]
    ) -> Bool {
        guard table == .family, TreeTable.nodes.has(key) else { return false }
        // A zero byte is stored in place of the last slash.
        return key[2...].starts(with: prefix) { $0 == $1 || $0 == 0 && $1 == UInt8(ascii: "/") }
    }

    package static func visitWrites(
        _ payload: UnsafeRawBufferPointer, version: UInt8, _ body: ([UInt8], Int) -> Void
    ) throws {
        guard case .change(let request) = try TreeCommand(decoding: payload, version: version) else { return }
        for operation in request.operations {
            if case .create(let create) = operation { body(create.path, create.data?.count ?? 0) }
            if case .setData(let path, let data, _) = operation { body(path, data?.count ?? 0) }
        }
    }
}

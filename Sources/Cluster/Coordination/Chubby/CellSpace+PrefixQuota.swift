import ChubbyProtocol

extension CellSpace: PrefixQuotaSpace {
    package static func row(
        key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, in table: StoreTable,
        isBelow prefix: [UInt8]
    ) -> Bool {
        guard table == .family, CellTable.nodes.has(key) || CellTable.contents.has(key) else { return false }
        // A zero byte is stored in place of the last slash. The slash of the root is kept too.
        let slash = UInt8(ascii: "/")
        let name: Slice<UnsafeRawBufferPointer> = key[2...].starts(with: [slash, 0]) ? key[3...] : key[2...]
        return name.starts(with: prefix) { $0 == $1 || $0 == 0 && $1 == slash }
    }

    package static func visitWrites(
        _ payload: UnsafeRawBufferPointer, version: UInt8, _ body: ([UInt8], Int) -> Void
    ) throws {
        guard case .write(let write) = try CellCommand(decoding: payload, version: version).action else {
            return
        }
        if case .create(_, _, let contents, _) = write.change { body(write.path.bytes, contents.count) }
        if case .setContents(let contents, _) = write.change { body(write.path.bytes, contents.count) }
    }
}

extension CatalogSpace: StagingSpace {
    /// Restoring or removing a service or a check costs about as much as deleting this many keys.
    private static let unitsPerRestoredRow: Int = 5

    /// Consul's sessions expire by the catalog's clock, and have no leases.
    static func sizeProbe(forEndOf lease: LeaseID) -> SizeProbe? { nil }

    static func isRenewal(_ payload: UnsafeRawBufferPointer, version: UInt8) -> Bool {
        version == CatalogCommand.currentVersion && CatalogCommand.isRenewal(payload)
    }

    static func sizeProbe(for payload: UnsafeRawBufferPointer, version: UInt8) throws -> SizeProbe? {
        let command: CatalogCommand
        if SessionRestore.versions.contains(version) {
            guard let part = try SessionRestore(decoding: payload, version: version).part else { return nil }
            command = .restore(part)
        } else if version != KeyIndexImport.currentVersion, CatalogCommand.mayDeleteOrRestore(payload) {
            command = try CatalogCommand(decoding: payload, version: version)
        } else {
            return nil
        }
        var prefixes: [[UInt8]] = []
        switch command {
        case .key(.deleteTree(let prefix), _): prefixes = [prefix]
        case .transaction(let operations):
            for case .key(.deleteTree(let prefix)) in operations { prefixes.append(prefix) }
        case .endSession(let id):
            return SizeProbe { reader, allowance in
                try CatalogTable.held.visit(from: id.tableKey, in: reader) { row, _ in
                    try allowance.spend()
                    // Releasing a key writes its value again.
                    let key = UnsafeRawBufferPointer(rebasing: row[16...])
                    try allowance.spend(
                        bytes: (CatalogTable.keys.borrowedValue(of: key, in: reader)?.count ?? 0) / 4)
                    return true
                }
            }
        case .restore(let part) where part.isLast:
            return SizeProbe { reader, allowance in
                try allowance.spend(unitsPerRestoredRow * part.rows.count)
                for table: FamilyTable in [
                    CatalogTable.arriving, CatalogTable.keys, CatalogTable.sessions, CatalogTable.nodes,
                    CatalogTable.services, CatalogTable.checks, CatalogTable.documents,
                ] {
                    try table.visit(in: reader) { _, _ in
                        try allowance.spend(unitsPerRestoredRow)
                        return true
                    }
                }
            }
        default: break
        }
        guard !prefixes.isEmpty else { return nil }
        return SizeProbe { [prefixes] reader, allowance in
            for prefix: [UInt8] in prefixes {
                try CatalogTable.keys.visit(from: prefix, in: reader) { _, value in
                    try allowance.spend()
                    // The change journal copies the value.
                    try allowance.spend(bytes: value.count / 4)
                    return true
                }
            }
        }
    }
}

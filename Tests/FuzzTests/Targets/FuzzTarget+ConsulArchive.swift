import Automata
import Coordination
import HTTP

@testable import ConsulDialect

extension FuzzTarget {
    /// If the first byte is 0, the rest is a tar file, which the target compresses. Otherwise the rest is a
    /// sequence of rows, each as table, key and value with lengths of one byte, which the target puts into an
    /// archive with correct checksums.
    static let consulArchive: FuzzTarget = FuzzTarget(name: "consul-archive") {
        let rows = try ImportedStore.sample().read { try CatalogReader($0).snapshot() }
        var plain: [UInt8] = [1]
        for row in rows {
            plain.append(row.table)
            for part in [row.key, row.value] { plain += [UInt8(part.count)] + part }
        }
        let tar = Gzip.decompress(SnapshotArchive.encoded(rows, index: 1), limit: 1 << 20) ?? []
        return [plain, [0] + tar.dropLast(1024)]
    } parse: { input in
        var rest = input.dropFirst()
        let archive: [UInt8]
        if input.first == 0 {
            archive = Gzip.compress(Array(rest))
            _ = try? SnapshotArchive.summary(of: archive)
        } else {
            func part() -> [UInt8] {
                let count = Int(rest.popFirst() ?? 0)
                defer { rest = rest.dropFirst(count) }
                return Array(rest.prefix(count))
            }
            var rows: [SnapshotRow] = []
            while let table = rest.popFirst() {
                rows.append(SnapshotRow(table: table, key: part(), value: part()))
            }
            archive = SnapshotArchive.encoded(rows, index: 1)
        }
        let part = SnapshotPart(
            of: UniqueID(high: 1, low: 1), from: 0, try SnapshotArchive.contents(of: archive).rows,
            isLast: true)
        let imported = try ImportedStore()
        do { try imported.apply(CatalogCommand.restore(part)) } catch {
            throw BrokenInvariant(description: "an accepted archive cannot be applied: \(error)")
        }
        try ImportedStore.expectUsable(imported.store)
    }
}

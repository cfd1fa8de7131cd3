import CommandSupport
import ConsulCLI
import ConsulDialect
import Coordination
import NIOCore

/// Follows a Consul datacenter: the keys by blocking queries, and everything else by a snapshot at first, after a change of
/// the ACLs and at the cutover.
final class ConsulSource: SourceConnection {
    let target: MigrationTarget
    var connection: ConsulConnection
    /// The leader's Raft configuration when it was last made able to take a snapshot.
    var settledConfiguration: String = ""
    /// The client agents when the cutover began.
    var seeds: GossipSeeds?
    var changeTimes = SourceChangeTimes()
    let issuesAgentCertificates: Bool
    private let needsTokens: Bool
    private var slowPolls = Interval(.seconds(5))

    init(_ target: MigrationTarget, offset: Int, own: ConsulSettings) throws {
        let source: MigrationSource = target.record.source
        (self.target, needsTokens) = (target, own.access.isOn)
        issuesAgentCertificates = own.access.issuesAgentCertificates
        connection = try source.firstAvailable(from: offset) { (url: ServerURL) in
            let connection = try ConsulConnection(url, of: source)
            let datacenter: String = try connection.describe()["Config"]?.string("Datacenter") ?? ""
            guard datacenter == own.datacenter else {
                throw MigrationFailure(
                    "the source is the datacenter \(datacenter), but this server is in \(own.datacenter)")
            }
            return connection
        }
    }

    func follow() throws {
        let isLoading: Bool = target.record.phase == .loading
        if slowPolls.isDue() || isLoading {
            let access: String? = try connection.accessVersion()
            guard needsTokens || access == nil else {
                throw MigrationFailure(
                    "the source has ACLs enabled, but this server has not, so it would expose the data")
            }
            if isLoading || access ?? "disabled" != target.record.accessVersion {
                try load(access: access ?? "disabled")
            }
            try target.describe(try connection.ensemble())
        }
        // This query returns little, and has the index of the whole KV store.
        let index: Int64 = try connection.index(
            of: "kv/?keys&separator=/&wait=500ms&index=\(target.position)")
        changeTimes.observe(index, at: .now())
        guard index != target.position else { return target.observe(sourcePosition: index) }
        let start: NIODeadline = .now()
        try copyKeys()
        // Each change costs a transfer of all keys, which may take at most half of the time.
        pause(min(max(NIODeadline.now() - start, .milliseconds(50)), .seconds(5)))
    }

    private func load(access: String) throws {
        // A restore is one transaction, which stays small if it finds the keys unchanged.
        if target.record.phase == .loading { try copyKeys() }
        var batch = MigrationBatch([MigrationItem(try stageSnapshot("snapshot").copy.restore)], position: -1)
        batch.items.append(
            MigrationItem(GossipSeeds(try connection.clientAgents()).command(for: target.record)))
        batch.accessVersion = access
        try target.apply(batch)
        try copyKeys(endingLoad: target.record.phase == .loading)
    }

    /// Downloads a snapshot, and sends all of its parts but the last.
    func stageSnapshot(_ path: String) throws -> (copy: ConsulSnapshotCopy, index: Int64) {
        let file = try SpoolFile(in: target.server.options.dataDirectory)
        let index: Int64 = try connection.send(.GET, path, seconds: 120, into: file.append)
        let id = UniqueID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max))
        do {
            let copy = try ConsulSnapshotCopy(path: file.path, needsTokens: needsTokens, id: id) {
                (part: Command) in
                try target.apply(
                    MigrationBatch([MigrationItem(part)], position: target.position == 0 ? -1 : 0))
            }
            return withExtendedLifetime(file) { (copy, index) }
        } catch let fault as SnapshotArchive.Fault { throw MigrationFailure(fault.text) }
    }

    /// Calls `differing` for each key whose value or flags are not the same in the store, and then `each` for every key,
    /// with the stored key if that has the same value and flags. Returns the source's index, and the names that only the
    /// store has.
    private func compareKeys(
        differing: (ConsulConnection.Key, _ isStored: Bool) throws -> Void,
        each: (ConsulConnection.Key, _ stored: CatalogKey?) throws -> Void
    ) throws -> (index: Int64, obsolete: [[UInt8]]) {
        var names: Set<[UInt8]> = []
        let index: Int64 = try connection.visitKeys { (key: ConsulConnection.Key) in
            names.insert(key.name)
            let stored: CatalogKey? = try target.server.read { try CatalogReader($0).key(key.name) }
            let differs: Bool = stored?.value != key.value || stored?.flags != key.flags
            if differs { try differing(key, stored != nil) }
            try each(key, differs ? nil : stored)
        }
        var obsolete: [[UInt8]] = []
        try target.scan { (reader: any OrderedReader) in
            try CatalogReader(reader).visitKeys(atOrAfter: []) { (name: [UInt8]) in
                if !names.contains(name) { obsolete.append(name) }
                return true
            }
        }
        return (index, obsolete)
    }

    /// The batches need not be atomic, because the target serves no Consul client yet.
    private func copyKeys(endingLoad: Bool = false) throws {
        var (items, bytes): ([MigrationItem], Int) = ([], 0)
        func add(_ command: Command) throws {
            let item = MigrationItem(command)
            items.append(item)
            bytes += item.payload.count + 64
            guard bytes >= MigrationTarget.batchBytes else { return }
            try target.apply(MigrationBatch(items, position: -1))
            (items, bytes) = ([], 0)
        }
        // The indexes are copied as well, so that a cutover has little left to write, and a forced one knows the locks.
        let copiesIndexes: Bool = try target.canImportKeyIndexes()
        let (index, obsolete): (Int64, [[UInt8]]) = try compareKeys { (key: ConsulConnection.Key, _: Bool) in
            let put: KeyOperation = .put(key.name, value: key.value, flags: key.flags, .none)
            try add(CatalogCommand.key(put, fence: nil).command)
        } each: { (key: ConsulConnection.Key, stored: CatalogKey?) in
            if copiesIndexes, stored.map(key.indexes.matches) != true {
                try add(KeyIndexImport([key.indexes]).command)
            }
        }
        for name in obsolete { try add(CatalogCommand.key(.delete(name, index: nil), fence: nil).command) }
        var batch = MigrationBatch(items, position: index)
        batch.endsLoading = endingLoad
        try target.apply(batch)
        target.observe(sourcePosition: index)
    }

    /// Consul cannot be read at a past index, so the keys that have changed since the target's index are left out.
    func verify() throws -> MigrationResult {
        try follow()
        let position: Int64 = target.position
        var (differences, count): (Differences, Int) = (Differences(), 0)
        let (index, obsolete): (Int64, [[UInt8]]) = try compareKeys {
            (key: ConsulConnection.Key, isStored: Bool) in
            if key.modified <= position { differences.add(key.name, isOnSource: true, isOnTarget: isStored) }
        } each: { (key: ConsulConnection.Key, _: CatalogKey?) in
            if key.modified <= position { count += 1 }
        }
        for name in obsolete where index <= position {
            differences.add(name, isOnSource: false, isOnTarget: true)
        }
        return differences.result("\(counted(count, "key")) at index \(position)")
    }
}

import CommandSupport
import FileAccess
import Glibc
import Runtime
import ServerConfiguration
import WriteAheadLog
import ZooKeeperDialect

extension ApacheDirectories {
    /// The file in Synod's data directory that has the time of the import, in Unix milliseconds.
    private static let importTimeFile: String = "zookeeper-import"

    /// Makes of them the data directory of a first member. `notice` is told what the operator should know.
    package func restore(_ options: ServerOptions, notice: (String) -> Void) throws -> Restoration {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        var found: ApacheData = try ApacheData(directory: data, logDirectory: log)
        let restored: Restoration = try found.restore(options, notice: notice)
        // ZooKeeper's clock may be ahead of this machine's.
        let time: Int64 = max(Self.milliseconds(now), found.lastWriteUnixMilliseconds)
        try LocalFile.replace(
            "\(options.dataDirectory)/\(Self.importTimeFile)", with: Array("\(time)\n".utf8), mode: 0o600)
        return restored
    }

    /// Throws if the member's data is left over from an earlier migration, after which ZooKeeper has gone on.
    ///
    /// The times inside the transactions decide, because a copied file has a new modification time.
    func refuseOutdatedData(_ options: ServerOptions) throws(DataDirectoryError) {
        guard let since: Int64 = Self.takeoverTime(options),
            let newer: String = ApacheData.log(
                in: log ?? data, writtenAfter: since, where: { Self.modificationTime(of: $0) ?? 0 > since })
        else { return }
        func list(_ paths: [String?]) -> String {
            Set(paths.compactMap(\.self)).sorted().joined(separator: " and ")
        }
        throw DataDirectoryError(
            .foreign,
            "Apache ZooKeeper has written transactions to \(newer) that \(options.dataDirectory) lacks. "
                + "To migrate again, move \(list([options.dataDirectory, options.logDirectory])) aside on every "
                + "server; that discards Synod's writes, unless you have restored a snapshot of them in ZooKeeper. "
                + "To discard ZooKeeper's writes instead, move "
                + "\(list([data, log].map { $0.map { "\($0)/version-2" } })) aside")
    }

    /// The time of the import. A directory that has no record of one is judged by its last write instead.
    private static func takeoverTime(_ options: ServerOptions) -> Int64? {
        let directory: String = options.dataDirectory
        guard let claimed: Int64 = modificationTime(of: "\(directory)/\(DataDirectory.identityName)") else {
            return nil
        }
        if let bytes: [UInt8] = try? LocalFile.read("\(directory)/\(importTimeFile)"),
            let time = Int64(trimmed(String(decoding: bytes, as: UTF8.self)))
        {
            return time
        }
        let wal: String = options.logDirectory ?? "\(directory)/log"
        let names: [String] = (try? SystemFiles.shared.names(in: wal)) ?? []
        return names.compactMap { modificationTime(of: "\(wal)/\($0)") }.reduce(claimed, max)
    }

    private static func modificationTime(of path: String) -> Int64? {
        var status = stat()
        return stat(path, &status) == 0 ? milliseconds(status.st_mtim) : nil
    }

    private static func milliseconds(_ time: timespec) -> Int64 {
        Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
    }
}

extension ApacheData {
    package mutating func restore(_ options: ServerOptions, notice: (String) -> Void) throws -> Restoration {
        let restored = try Restoration.restore(options) { store in
            let (nodes, digest) = try fill(store)
            return .init(revision: revision, entries: UInt64(nodes), digest: digest)
        }
        for sentence in notices { notice(sentence) }
        return restored
    }
}

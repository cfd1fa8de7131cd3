import CommandSupport
import FoundationEssentials
import Runtime
import WriteAheadLog

/// Keeps a server from starting empty next to the data that it was meant to use.
///
/// The directory that an operator names is not always the one that the server uses: below Consul's `data_dir` and
/// ZooKeeper's `dataDir`, that is the subdirectory `synod`, and its default name depends on the name of the binary.
enum MisplacedData {
    /// Throws if `--force-new-cluster` finds no data, and the server would bootstrap an empty cluster instead.
    static func refuseForcingWithoutData(_ options: ServerOptions) throws(UsageError) {
        guard options.forcesNewCluster, options.join == nil, options.initialCluster.count <= 1,
            !DataDirectory.isClaimed(options.dataDirectory)
        else { return }
        throw UsageError(
            message: "cannot force a new cluster, because \(options.dataDirectory) holds no member's data. "
                + "Correct --data-dir, or remove --force-new-cluster to start empty")
    }

    /// Throws if `directory` holds no member's data, but a directory that is easily mistaken for it does.
    static func refuse(near directory: String) throws(UsageError) {
        guard !DataDirectory.isClaimed(directory) else { return }
        let url = URL(fileURLWithPath: directory).standardized
        // A recovery moves the former data into such a subdirectory, and the server then joins as an empty one.
        let children: [URL] = names(in: url).filter { !$0.hasPrefix("before-recovery-") }.sorted()
            .map { url.appendingPathComponent($0) }
        // A restore without the server's flags uses one of these names. With a WAL, it belongs to a server that has run.
        let suffixes: [String] = ["synod", "etcd"]
        let twins: [URL] = (suffixes.contains(url.pathExtension) ? suffixes : []).flatMap {
            (suffix: String) in
            [url.deletingPathExtension().lastPathComponent, "default"].map {
                url.deletingLastPathComponent().appendingPathComponent("\($0).\(suffix)")
            }
        }
        let candidates: [URL] =
            [url.deletingLastPathComponent()] + children + twins.filter { !names(in: $0).contains("log") }
        guard let found: URL = candidates.first(where: holdsMemberData) else { return }
        throw UsageError(
            message:
                "cannot start with the empty data directory \(url.path), because \(found.path) holds Synod data that "
                + "the server would ignore. To use that data, move it into \(url.path), or restore the backup with "
                + "--data-dir=\(url.path). To start empty, move that data elsewhere")
    }

    /// A file named `identity` alone may be anything, such as a private key.
    private static func holdsMemberData(_ url: URL) -> Bool {
        DataDirectory.isClaimed(url.path) && names(in: url).contains { $0.hasPrefix("store-") }
    }

    private static func names(in url: URL) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: url.path)) ?? []
    }
}

import Automata
import Glibc

/// Notices that the files of a running member have been deleted or moved.
///
/// The member keeps running, because its open files may now be the only copy of the data.
struct DeletionMonitor {
    private static let reportInterval: TimeSpan = .seconds(60)

    private let logDirectory: String
    private let files: @Sendable () -> [String]
    private var lastMissing: String?
    private var nextReport: Instant = .zero

    /// - Parameter files: The paths that the next start needs, apart from the WAL.
    init(logDirectory: String, files: @escaping @Sendable () -> [String]) {
        (self.logDirectory, self.files) = (logDirectory, files)
    }

    /// Returns whether something is missing. A path must be missing twice in a row, because a store
    /// may be replaced during one call.
    mutating func check(at now: Instant, _ report: Reporter) -> Bool {
        let missing: String? =
            files().first { access($0, F_OK) != 0 && errno == ENOENT } ?? (isLogMissing ? logDirectory : nil)
        defer { lastMissing = missing }
        guard let missing, missing == lastMissing else { return false }
        guard now >= nextReport else { return true }
        nextReport = now + Self.reportInterval
        report(
            .error,
            """
            the data in \(missing, as: "file") was deleted or moved, and this member loses it when it stops. \
            Run synod backup --stale --endpoint against this member before you restart it; see \
            docs/operations/damage.md
            """)
        return true
    }

    private var isLogMissing: Bool {
        guard let folder: OpaquePointer = opendir(logDirectory) else { return errno == ENOENT }
        defer { closedir(folder) }
        while let entry: UnsafeMutablePointer<dirent> = readdir(folder) {
            let name: String = withUnsafeBytes(of: &entry.pointee.d_name) {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            if name.hasSuffix(".wal") { return false }
        }
        return true
    }
}

import FileAccess
import Glibc

extension OutvotedStore {
    /// Saves the data of an outvoted member before its store is replaced. The majority can be the side that is
    /// wrong, for example after a member was started on an old copy of its directory.
    ///
    /// A failure is only logged, because the repair matters more. Call it before the directory is locked.
    static func saveBackupIfMarked(_ options: ServerOptions, _ report: Reporter) {
        let mark: String = "\(options.dataDirectory)/\(fileName)"
        let path: String = mark + ".backup"
        // An interrupted repair may have replaced the store since the backup.
        guard let marked: Double = modificationTime(of: mark), modificationTime(of: path) ?? 0 < marked else {
            return
        }
        do {
            try writeBackup(of: options, to: path)
            report(.warning, "saved this member's differing data as \(path, as: "file")")
        } catch {
            report(.warning, "cannot save this member's differing data: \(error, as: "error")")
        }
    }

    private static func writeBackup(of options: ServerOptions, to path: String) throws {
        // Opening the data directory removes the files that end in .tmp.
        let file = try FileReplacement(path, mode: 0o600, temporarySuffix: ".partial")
        var disk: statvfs = statvfs()
        guard statvfs(options.dataDirectory, &disk) == 0 else {
            throw FileFailure("measure", options.dataDirectory)
        }
        // The replacement store can be twice as large as a backup, and the WAL needs space too.
        var allowance: Int = Int(clamping: disk.f_bavail &* disk.f_frsize) / 4
        try DirectoryBackup.write(of: options.dataDirectory, logDirectory: options.logDirectory) {
            (piece: [UInt8]) in
            allowance -= piece.count
            guard allowance >= 0 else {
                throw ServerError(.failed, "it would take more than a quarter of the free disk space")
            }
            try file.write(piece)
        }
        try file.commit()
    }

    private static func modificationTime(of path: String) -> Double? {
        var status: stat = stat()
        guard stat(path, &status) == 0 else { return nil }
        return Double(status.st_mtim.tv_sec) + Double(status.st_mtim.tv_nsec) / 1e9
    }
}

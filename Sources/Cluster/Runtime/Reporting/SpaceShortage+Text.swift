import Member

extension SpaceShortage {
    /// The cause of a NOSPACE alarm with its figures, for the server log.
    func text(_ options: ServerOptions) -> LogLine {
        switch self {
        case .quota(let usedBytes, let quotaBytes):
            "the store uses \(usedBytes, as: "usage-bytes") bytes, more than its quota of \(quotaBytes, as: "quota-bytes") bytes (--quota-backend-bytes)"
        case .storeDisk: Self.text(ofDisk: "store", at: options.dataDirectory)
        case .logDisk: Self.text(ofDisk: "WAL", at: options.logDirectory ?? options.dataDirectory)
        }
    }

    private static func text(ofDisk user: String, at path: String) -> LogLine {
        let line: LogLine = "the \(user)'s disk is full or nearly full"
        guard let disk = DiskSpace(at: path) else { return line }
        let (free, total): (Int, Int) = (disk.freeBytes, disk.totalBytes)
        return line
            + " (\(free, as: "\(user.lowercased())-free-bytes") of \(total) bytes are free in \(path))"
    }
}

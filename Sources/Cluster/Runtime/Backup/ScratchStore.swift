import Coordination
import Glibc
import LMDBStore
import WriteAheadLog

/// A temporary store in the data directory of a running member, for a trial restore.
package enum ScratchStore {
    private static let folderName: String = "trial-restore"
    private static let memoryBytes: Int = 64 << 20

    /// Calls `body` with an empty store, and removes that afterward.
    package static func with<Result>(in dataDirectory: String, _ body: (any OrderedStore) throws -> Result)
        throws
        -> Result
    {
        remove(from: dataDirectory)
        defer { remove(from: dataDirectory) }
        let path: String = "\(dataDirectory)/\(folderName)"
        try SystemFiles.shared.makeDirectory(path)
        var options = LMDBStore.Options()
        (options.layers.memoryBytes, options.layers.largeFileBytes) = (memoryBytes, .max)
        return try body(try LMDBStore.open(path + "/store", options: options))
    }

    /// Removes what a process that has ended during a trial has left behind.
    static func remove(from dataDirectory: String) {
        let path: String = "\(dataDirectory)/\(folderName)"
        Restoration.removeContents(of: path)
        rmdir(path)
    }
}

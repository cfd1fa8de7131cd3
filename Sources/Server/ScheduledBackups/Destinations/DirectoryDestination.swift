import CommandSupport
import FileAccess
import Glibc
import WriteAheadLog

/// A directory of the local file system. It is created when it is first listed.
package struct DirectoryDestination: BackupDestination {
    private let path: String

    package init(_ path: String) { self.path = path }

    package var description: String { path }

    package func list(prefix: String, after start: String) throws -> (names: [String], hasMore: Bool) {
        try SystemFiles.shared.makeDirectory(path)
        let names: [String] = try SystemFiles.shared.names(in: path).filter {
            $0.hasPrefix(prefix) && $0 > start
        }
        return (names.sorted(), false)
    }

    package func store(_ name: String, from next: () throws -> [UInt8]?) throws {
        let file: FileReplacement = try BackupFile.attempt {
            try FileReplacement("\(path)/\(name)", mode: 0o600)
        }
        while let piece: [UInt8] = try next() { try BackupFile.attempt { try file.write(piece) } }
        try BackupFile.attempt { try file.commit() }
    }

    package func read(_ name: String, into receive: ([UInt8]) throws -> Void) throws {
        let source: BackupSource
        do { source = try BackupSource("\(path)/\(name)") } catch {
            throw access("\(path)/\(name)", F_OK) != 0 && errno == ENOENT
                ? UnreadableFile(name, .missing) : error
        }
        while case let chunk = try source.read(), !chunk.isEmpty { try receive(chunk) }
    }

    package func remove(_ name: String) throws {
        do { try SystemFiles.shared.remove("\(path)/\(name)") } catch {
            guard access("\(path)/\(name)", F_OK) != 0, errno == ENOENT else { throw error }
        }
    }
}

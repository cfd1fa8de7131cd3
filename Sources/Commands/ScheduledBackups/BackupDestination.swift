import Automata
import CommandSupport
import FileAccess
import WriteAheadLog

/// Where scheduled backups are kept. All calls block.
package protocol BackupDestination: Sendable, CustomStringConvertible {
    func names(startingWith prefix: String) throws -> [String]
    /// Stores the pieces that `next` returns. If anything fails, nothing appears under that name.
    func store(_ name: String, from next: () throws -> [UInt8]?) throws
    /// Stores a file that is not a backup, in the same way.
    func store(_ name: String, _ bytes: [UInt8]) throws
    func read(_ name: String, into receive: @escaping ([UInt8]) throws -> Void) throws
    func remove(_ name: String) throws
}

package struct DirectoryDestination: BackupDestination {
    private let path: String

    package init(_ path: String) { self.path = path }

    package var description: String { path }

    package func names(startingWith prefix: String) throws -> [String] {
        try SystemFiles.shared.makeDirectory(path)
        return try SystemFiles.shared.names(in: path).filter { $0.hasPrefix(prefix) }
    }

    package func store(_ name: String, from next: () throws -> [UInt8]?) throws {
        let file = try BackupFile("\(path)/\(name)")
        do {
            while let piece: [UInt8] = try next() { try file.write(piece) }
            try file.commit()
        } catch {
            file.discard()
            throw error
        }
    }

    package func store(_ name: String, _ bytes: [UInt8]) throws {
        try BackupFile.attempt { try LocalFile.replace("\(path)/\(name)", with: bytes, mode: 0o600) }
    }

    package func read(_ name: String, into receive: @escaping ([UInt8]) throws -> Void) throws {
        let source = try BackupSource("\(path)/\(name)")
        while case let chunk = try source.read(), !chunk.isEmpty { try receive(chunk) }
    }

    package func remove(_ name: String) throws { try SystemFiles.shared.remove("\(path)/\(name)") }
}

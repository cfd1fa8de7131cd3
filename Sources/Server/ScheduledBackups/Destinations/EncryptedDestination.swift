import AgeEncryption
import CommandSupport

/// Encrypts what is stored at another destination, if there are keys.
///
/// A file shows by its contents whether it is encrypted, so a destination can hold files from before a key was set.
package struct EncryptedDestination: BackupDestination {
    private let base: any BackupDestination
    private let currentKeys: @Sendable () throws -> BackupKeys

    /// - Parameter keys: is called for each file that is stored or read.
    package init(_ base: any BackupDestination, keys: @escaping @Sendable () throws -> BackupKeys) {
        (self.base, currentKeys) = (base, keys)
    }

    package var description: String { base.description }

    package func list(prefix: String, after start: String) throws -> (names: [String], hasMore: Bool) {
        try base.list(prefix: prefix, after: start)
    }

    package func store(_ name: String, from next: () throws -> [UInt8]?) throws {
        guard var encryptor: AgeEncryptor = try currentKeys().keys.map(AgeEncryptor.init) else {
            return try base.store(name, from: next)
        }
        var hasEnded: Bool = false
        try base.store(name) { () throws -> [UInt8]? in
            guard !hasEnded else { return nil }
            if let piece: [UInt8] = try next() { return encryptor.encrypt(piece) }
            hasEnded = true
            return encryptor.finish()
        }
    }

    package func read(_ name: String, into receive: ([UInt8]) throws -> Void) throws {
        let keys: BackupKeys = try currentKeys()
        var decryptor = AgeDecryptor(with: keys.keys)
        do {
            try base.read(name) { try receive(try decryptor.decrypt($0)) }
            try receive(try decryptor.finish())
        } catch AgeFailure.noMatchingKey {
            throw UnreadableFile(name, .noKey(keys.mismatch(of: name).message))
        } catch AgeFailure.damaged {
            throw UnreadableFile(name, damage: "it is \(AgeFailure.damaged)")
        }
    }

    package func remove(_ name: String) throws { try base.remove(name) }
}

import Automata

/// Gives keys the indexes that they have in the Consul that a migration follows, and begins their lock-delays.
///
/// - A check-and-set that a client has prepared against the source succeeds here if and only if the key is unchanged.
/// - Every later change gets an index above all imported ones.
/// - No lock is granted while the source might still delay it. Consul keeps its lock-delays only in its leader's memory,
///   so every key that may have lost a holder waits out the longest one.
package struct KeyIndexImport: SpaceCommand {
    package struct Key: Hashable, Sendable {
        /// What the key is in the source.
        package enum State: UInt8, Sendable { case free, held, deleted }

        let name: [UInt8]
        let state: State
        let created: Int64
        package let modified: Int64
        let lockIndex: UInt64
        /// Applies unless a session holds the key here.
        fileprivate(set) var delayMilliseconds: UInt64 = 0

        /// Returns nil if a number is out of range.
        package init?(_ name: [UInt8], _ state: State, created: UInt64, modified: UInt64, lockIndex: UInt64) {
            guard max(created, modified) < ImportedNumber.magnitudeLimit,
                lockIndex <= CatalogReader.highestRestoredLockIndex
            else { return nil }
            (self.name, self.state, self.lockIndex) = (name, state, lockIndex)
            (self.created, self.modified) = (Int64(created), Int64(modified))
        }

        /// For a stored key that a session of the source may hold, if that session does not carry over.
        package init(lostLock name: [UInt8], _ stored: CatalogKey) {
            (self.name, state, lockIndex) = (name, .held, stored.lockIndex)
            (created, modified, delayMilliseconds) = (
                stored.created, stored.modified, CatalogSession.longestDelay
            )
        }

        package func matches(_ stored: CatalogKey) -> Bool {
            stored.created == created && stored.modified == modified && stored.lockIndex == lockIndex
        }

        /// Returns the key with what remains of the longest lock-delay, or nil for a tombstone of which nothing remains.
        ///
        /// - Parameter age: the key's last change is at least this old.
        package func delayed(changedAgoMilliseconds age: UInt64) -> Key? {
            var key: Key = self
            let remainder: UInt64 = CatalogSession.longestDelay - min(age, CatalogSession.longestDelay)
            switch state {
            case .held: key.delayMilliseconds = CatalogSession.longestDelay
            case .free: key.delayMilliseconds = lockIndex > 0 ? remainder : 0
            // A tombstone does not tell whether the end of a session has deleted the key.
            case .deleted: key.delayMilliseconds = remainder
            }
            return state == .deleted && remainder == 0 ? nil : key
        }
    }

    package static var space: SpaceID { .catalog }
    package static var currentVersion: UInt8 { 5 }
    package static var longestDelayMilliseconds: UInt64 { CatalogSession.longestDelay }

    let keys: [Key]

    package init(_ keys: [Key]) { self.keys = keys }

    package init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard version == Self.currentVersion else { throw CommandDecodingError.unknownVersion(version) }
        var decoder = CommandDecoder(payload)
        keys = try decoder.elements { (decoder: inout CommandDecoder) in
            let name: [UInt8] = try decoder.string()
            guard let state = Key.State(rawValue: try decoder.byte()),
                var key = Key(
                    name, state, created: try decoder.number(), modified: try decoder.number(),
                    lockIndex: try decoder.number())
            else { throw CommandDecodingError.malformed }
            key.delayMilliseconds = min(try decoder.number(), CatalogSession.longestDelay)
            return key
        }
        try decoder.end()
    }

    package func encoded() -> [UInt8] {
        var encoder = CommandEncoder(capacity: 64)
        encoder.write(keys) { (encoder: inout CommandEncoder, key: Key) in
            encoder.write(key.name)
            encoder.write(key.state.rawValue)
            for number in [
                key.created.magnitude, key.modified.magnitude, key.lockIndex, key.delayMilliseconds,
            ] {
                encoder.write(number)
            }
        }
        return encoder.bytes
    }

    /// The batch of the migration that carries it is refused while the storage quota is exceeded.
    package var takesRoom: Bool { false }
}

extension CatalogSpace {
    mutating func apply(_ command: KeyIndexImport, in turn: inout Turn) throws {
        guard let highest: Int64 = command.keys.map(\.modified).max() else { return }
        // The lock-delays and the keys that lose their holder need a revision, which must exceed all of the source's.
        let isDelaying: Bool = command.keys.contains { $0.delayMilliseconds > 0 }
        try turn.advance(to: isDelaying ? max(highest, turn.revision) + 1 : highest)
        for key in command.keys {
            try turn.allowance?.spend(2)
            var stored: CatalogKey? = try CatalogReader(turn.transaction).key(key.name)
            if key.delayMilliseconds > 0, stored?.session == nil {
                try delay(key.name, forAtLeast: key.delayMilliseconds, in: turn)
            }
            // Consul keeps the tombstone of a key that was created again.
            guard key.state != .deleted, var record: CatalogKey = stored.take() else { continue }
            let hasLostHolder: Bool = key.state == .held && record.session == nil && isDelaying
            guard hasLostHolder || !key.matches(record) else { continue }
            (record.created, record.lockIndex) = (key.created, key.lockIndex)
            record.modified = hasLostHolder ? turn.revision : key.modified
            try turn.allowance?.spend(bytes: record.value.count)
            try CatalogTable.keys.put(record.tableValue, for: key.name, in: turn.transaction)
            state.keysIndex = max(state.keysIndex, record.modified)
        }
        try state.write(to: turn.transaction)
    }

    private func delay(_ key: [UInt8], forAtLeast milliseconds: UInt64, in turn: Turn) throws {
        let left: TimeSpan = try CatalogReader(turn.transaction).delay(of: key)?.left ?? .zero
        guard left < .milliseconds(milliseconds) else { return }
        try set(KeyDelay(length: milliseconds, begun: turn.revision), of: key, in: turn.transaction)
    }
}

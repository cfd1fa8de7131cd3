import Automata

// Who may do what, in commands, tables and history: how many entries, and of each the permissions, the scheme and
// the id.

extension CommandEncoder {
    mutating func write(_ access: [AccessEntry]) {
        if access == AccessEntry.open { writeRest(encodedOpenAccess) } else { writeEntries(access) }
    }

    fileprivate mutating func writeEntries(_ access: [AccessEntry]) {
        write(access) {
            $0.write(UInt64(UInt32(bitPattern: $1.permissions.rawValue)))
            $0.write($1.identity)
        }
    }

    mutating func write(_ identity: ClientIdentity) {
        write(identity.scheme)
        write(identity.id)
    }
}

/// The encoded open ACL, which most nodes have, is computed once for all reads and writes.
private let encodedOpenAccess = {
    var encoder = CommandEncoder(capacity: 16)
    encoder.writeEntries(AccessEntry.open)
    return encoder.bytes
}()

extension CommandDecoder {
    mutating func access() throws -> [AccessEntry] {
        if skip(encodedOpenAccess) { return AccessEntry.open }
        return try elements {
            guard let permissions = UInt32(exactly: try $0.number()) else {
                throw CommandDecodingError.malformed
            }
            return AccessEntry(Permissions(rawValue: Int32(bitPattern: permissions)), try $0.identity())
        }
    }

    mutating func identity() throws(CommandDecodingError) -> ClientIdentity {
        ClientIdentity(scheme: try string(), id: try string())
    }
}

import ChubbyProtocol

// Directories, deletions and `Codable` values, each in one call.
extension Cell {
    /// The nodes in a directory, in the order of the bytes of their names. Throws ``ClientError/Code/notFound``.
    ///
    /// The session caches the listing, so a write to any child waits until this client has dropped it.
    public func list(_ path: String) async throws -> [Child] {
        while true {
            let handle: Handle = try await open(path)
            do { return try await handle.closing { try await handle.children() } } catch let error
                as ClientError
                where error.code == .invalidHandle
            {}
        }
    }

    /// Deletes a file or an empty directory. Returns false if there is none.
    @discardableResult
    public func delete(_ path: String) async throws -> Bool {
        do {
            let handle: Handle = try await open(path, for: .write)
            try await handle.closing { try await handle.delete() }
            return true
        } catch let error as ClientError where error.code == .notFound || error.code == .invalidHandle {
            return false
        }
    }

    /// Creates a directory and those above it, unless they are there. They get the ACL names of their parents.
    public func createDirectory(_ path: String) async throws {
        let handle: Handle
        do {
            handle = try await open(path, for: [], creating: .directory())
        } catch let error as ClientError where error.code == .notFound {
            try await createParent(of: path, after: error)
            handle = try await open(path, for: [], creating: .directory())
        }
        guard try await handle.closing(after: { try await handle.stat() }).isDirectory else {
            throw ClientError(.alreadyExists, "\(path) is a file")
        }
    }

    /// Creates a file or replaces its contents. With `creatingParents`, it first creates the directories that are missing.
    public func write(
        _ path: String, _ contents: some BytesConvertible, creatingParents: Bool,
        fencedBy sequencer: Sequencer? = nil
    ) async throws {
        do { try await write(path, contents, fencedBy: sequencer) } catch let error as ClientError
            where error.code == .notFound && creatingParents
        {
            try await createParent(of: path, after: error)
            try await write(path, contents, fencedBy: sequencer)
        }
    }

    /// A file, decoded from JSON; nil where there is none. Throws ``ClientError/Code/undecodable``.
    public func read<Value: Decodable>(_ path: String, as type: Value.Type) async throws -> Value? {
        try await read(path).map { try EncodedJSON.decode($0.contents, from: path) }
    }

    /// Stores a value as ``EncodedJSON``.
    public func write(
        _ path: String, json value: some Encodable, creatingParents: Bool = false,
        fencedBy sequencer: Sequencer? = nil
    ) async throws {
        try await write(path, try EncodedJSON(value), creatingParents: creatingParents, fencedBy: sequencer)
    }

    private func createParent(of path: String, after error: ClientError) async throws {
        guard let (cell, node) = try? CellPath.split(path), let parent: CellPath = node.parent else {
            throw error
        }
        try await createDirectory(parent.name(in: cell))
    }
}

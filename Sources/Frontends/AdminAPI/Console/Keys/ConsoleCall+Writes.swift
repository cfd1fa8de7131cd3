import Coordination
import Endpoints
import TextForms

/// Writes the keys of one API with the rights of a viewer. Every write fails with status 412 if the key's version differs.
protocol KeyWriter {
    /// Version 0 creates the key.
    func put(_ entry: KeyEntry, at key: [UInt8]) async throws
    func delete(_ key: [UInt8], version: Int64) async throws
    func deleteTree(_ directory: [UInt8]) async throws
    /// Creates `target` with the value, flags and ACL of `key`, which the viewer has read as `entry`.
    func copy(_ entry: KeyEntry, from key: [UInt8], to target: [UInt8], deletesSource: Bool) async throws
}

extension ConsoleCall {
    /// The value is the body of the request.
    func put() async throws -> JSONValue {
        let key: [UInt8] = try bytes("key")
        guard let flags = UInt64(arguments["flags"] ?? "0") else {
            throw AdminFailure.invalid("flags must be an unsigned number")
        }
        try checkSize(of: request.body, at: key)
        var entry = KeyEntry(
            value: request.body, version: try version(from: 0),
            isDirectory: try arguments.flag("is-directory"), flags: flags)
        if let text: String = arguments["acl"] { entry.acl = try NodeACL(parsing: text, for: try api) }
        try await writer(of: key).put(entry, at: key)
        return [:]
    }

    /// Copies or renames one key. It never overwrites another.
    func copy() async throws -> JSONValue {
        let (api, key, target): (DataAPI, [UInt8], [UInt8]) = (try api, try bytes("key"), try bytes("to"))
        let (version, isRename): (Int64, Bool) = (try version(from: 1), try arguments.flag("rename"))
        guard !api.isManaged(key) else { throw AdminFailure.invalid("the server manages /zookeeper") }
        let writer: any KeyWriter = try await writer(of: target)
        let entry: KeyEntry = try await read { (view: any OrderedReader) in
            let browser: any KeyBrowser = try api.browser(for: viewer, in: view)
            guard let entry: KeyEntry = try browser.entry(key), entry.version == version else {
                throw AdminFailure.keyChanged
            }
            guard try browser.entry(target) == nil else {
                throw AdminFailure.conflict("a key of that name exists; choose another name")
            }
            return entry
        }
        // A rename would release a lock behind its holder's back, and a copy could hold one for ever.
        guard !entry.hasOwner else { throw AdminFailure.keyHasOwner }
        try checkSize(of: entry.value, at: target)
        try await writer.copy(entry, from: key, to: target, deletesSource: isRename)
        return [:]
    }

    private func checkSize(of value: [UInt8], at key: [UInt8]) throws {
        let api: DataAPI = try api
        let limit: Int = max(0, console.maxValueBytes(of: api, keyBytes: key.count, on: server))
        guard value.count <= limit else {
            throw AdminFailure(
                status: 413,
                "the value has \(value.count) bytes, and the limit for this key is \(limit) bytes")
        }
    }

    func delete() async throws -> JSONValue {
        let key: [UInt8] = try bytes("key")
        try await writer(of: key).delete(key, version: try version(from: 1))
        return [:]
    }

    /// It deletes nothing unless the tree still has the number of entries that the viewer has confirmed.
    func deleteTree() async throws -> JSONValue {
        let (api, directory): (DataAPI, [UInt8]) = (try api, try directory())
        _ = try arguments.required("count")
        let confirmed: Int? = try arguments.integer("count", in: 0...Int.max)
        guard try api == .etcd || api == .consul || nodePath(of: directory) != TreePath.root else {
            throw AdminFailure.invalid("the root cannot be deleted")
        }
        let writer: any KeyWriter = try await writer(of: directory)
        let count: Int = try await server.scan { try api.count(in: directory, for: viewer, in: $0) }
        guard count == confirmed else {
            throw AdminFailure.conflict("the tree has changed and has \(count) entries now")
        }
        let revision: Int64 = try server.service.read { try LedgerReader($0).revision() }
        try await writer.deleteTree(directory)
        return ["count": count, "revisionBefore": Int(revision)]
    }

    private func version(from least: Int) throws(AdminFailure) -> Int64 {
        _ = try arguments.required("version")
        return Int64(try arguments.integer("version", in: least...Int.max) ?? 0)
    }

    /// Waits until this member's store is current, because the writers check rights and versions there.
    private func writer(of key: [UInt8]) async throws -> any KeyWriter {
        let api: DataAPI = try api
        guard viewer.mayUse(api) else {
            throw AdminFailure.denied("your login gives no access to \(api.rawValue)")
        }
        guard isServed(api.rawValue), let counted = ClientAPI(rawValue: api.rawValue) else {
            throw AdminFailure.invalid("this member does not serve \(api.rawValue)")
        }
        guard !key.isEmpty else { throw AdminFailure.invalid("the key must not be empty") }
        guard !api.isManaged(key) else { throw AdminFailure.invalid("the server manages /zookeeper") }
        guard server.traffic.admits(on: counted, isWrite: true, key: key, from: viewer.label) else {
            throw AdminFailure(status: 429, "the rate limit of this client is exceeded; try again")
        }
        guard server.mayHaveQuorum else { throw ServiceError.noLeader }
        try await server.call(.linearizableRead)
        return switch api {
        case .etcd: EtcdWriter(call: self)
        case .consul: ConsulWriter(call: self)
        case .zookeeper: ZnodeWriter(call: self)
        case .chubby: CellWriter(call: self)
        }
    }

    func outcome<Outcome: SpaceOutcome>(of command: Command) async throws -> Outcome {
        try await server.outcome(of: command, from: viewer.label)
    }
}

extension AdminFailure {
    static let keyHasOwner: AdminFailure = .conflict(
        "the key belongs to a lease or a session, so it cannot be copied or renamed")
    static let keyChanged = AdminFailure(status: 412, "the key has changed since it was read")
}

import ChubbyProtocol
import Coordination
import TextForms

/// Has the Chubby master make the writes, because only it can invalidate the caches of clients.
struct CellWriter: KeyWriter {
    private static let batch: Int = 128

    let call: ConsoleCall

    func put(_ entry: KeyEntry, at key: [UInt8]) async throws {
        let path: CellPath = try Self.path(key)
        guard entry.value.count <= (entry.isDirectory ? 0 : CellRequest.mostContentBytes) else {
            throw AdminFailure(
                status: 413,
                "a Chubby file holds up to \(byteSize(CellRequest.mostContentBytes)), and a directory nothing"
            )
        }
        let access: AccessNames? = if case .chubby(let names)? = entry.acl { names } else { nil }
        guard entry.version == 0 else {
            let stat: CellStat = try writable(path, at: entry.version)
            guard stat.isDirectory == entry.isDirectory else {
                throw AdminFailure.conflict(
                    "a file and a directory cannot replace each other; delete the node first")
            }
            return try await overwrite(path, stat, with: entry.value, access: access)
        }
        let lists: [String] = access.map { [$0.read, $0.write, $0.change].filter { !$0.isEmpty } } ?? []
        guard !entry.isDirectory, lists.map(CellPath.accessLists.child(named:)).contains(path) else {
            return try await create(entry, at: path, access: access)
        }
        // An ACL file can name itself only once it exists.
        try await create(KeyEntry(value: [], version: 0), at: path, access: nil)
        guard let empty: CellStat = try stat(of: path) else { throw AdminFailure.keyChanged }
        try await overwrite(path, empty, with: entry.value, access: access)
    }

    /// The ACL names are set first, so that the old ones never apply to the new contents.
    private func overwrite(_ path: CellPath, _ stat: CellStat, with contents: [UInt8], access: AccessNames?)
        async throws
    {
        var changes: [NodeWrite.Change] =
            stat.isDirectory ? [] : [.setContents(contents, generation: stat.contentGeneration)]
        if let access, access != stat.access {
            guard call.viewer.passes(chubbyACL: stat.access.change) else { throw Self.denial }
            changes.insert(.setAccess(access, generation: stat.accessGeneration), at: 0)
        }
        for change in changes {
            try await apply([CellRestoration(path: path, instance: stat.instance, change: change)])
        }
    }

    /// Chubby has no transactions, so a rename creates the new file and then deletes the old one.
    func copy(_ entry: KeyEntry, from key: [UInt8], to target: [UInt8], deletesSource: Bool) async throws {
        let path: CellPath = try Self.path(key)
        guard !entry.isDirectory else {
            throw AdminFailure.invalid("a directory cannot be copied or renamed")
        }
        guard let source: CellStat = try deletesSource ? writable(path, at: entry.version) : stat(of: path)
        else { throw AdminFailure.keyChanged }
        if deletesSource { try await refuseIfLocked(path) }
        try await create(entry, at: try Self.path(target), access: source.access)
        guard deletesSource else { return }
        do {
            try await delete(key, version: entry.version)
        } catch {
            throw AdminFailure.conflict(
                "the file was copied, but deleting the original failed: \(AdminFailure(error).message)")
        }
    }

    private func refuseIfLocked(_ path: CellPath) async throws {
        try await call.read { (view: any OrderedReader) in
            try CellReader(view).visitHolders { held, _, _ in
                if held == path { throw AdminFailure.keyHasOwner }
            }
        }
    }

    /// Without `access`, the node gets the ACL names of its parent.
    private func create(_ entry: KeyEntry, at path: CellPath, access: AccessNames?) async throws {
        guard try stat(of: path) == nil else { throw AdminFailure.keyChanged }
        // A cell gets its root and its ACL directory with its first use.
        let parent: CellStat? = try path.parent.flatMap(stat)
        guard parent?.isDirectory ?? (path.parent == .root || path.parent == .accessLists) else {
            throw AdminFailure.conflict("the parent is not a directory; create it first")
        }
        guard call.viewer.passes(chubbyACL: parent?.access.write ?? "") else { throw Self.denial }
        try await apply([
            CellRestoration(
                path: path, instance: 0,
                change: .create(
                    isDirectory: entry.isDirectory, isEphemeral: false, contents: entry.value,
                    access: access == parent?.access ?? AccessNames() ? nil : access))
        ])
    }

    func delete(_ key: [UInt8], version: Int64) async throws {
        let path: CellPath = try Self.path(key)
        let stat: CellStat = try writable(path, at: version)
        var deletion = CellRestoration(path: path, instance: stat.instance, change: .delete)
        if !stat.isDirectory { deletion.contentGeneration = stat.contentGeneration }
        try await apply([deletion])
    }

    func deleteTree(_ directory: [UInt8]) async throws {
        let deletions: [CellRestoration] = try await call.server.scan {
            [viewer = call.viewer] (view: any OrderedReader) in
            let browser = CellBrowser(reader: CellReader(view), viewer: viewer)
            return try browser.pathsToDelete(directory).map(CellPath.init(bytes:)).map { (path: CellPath) in
                guard let stat: CellStat = try browser.reader.stat(of: path),
                    viewer.passes(chubbyACL: stat.access.write), viewer.passes(chubbyACL: stat.access.read)
                else { throw Self.denial }
                return CellRestoration(path: path, instance: stat.instance, change: .delete)
            }
        }
        func depth(_ write: CellRestoration) -> Int { write.path.bytes.count { $0 == DataAPI.slash } }
        var rest: ArraySlice<CellRestoration> = deletions[...]
        while let first: CellRestoration = rest.first {
            // The master takes the writes of one batch in any order.
            let batch: [CellRestoration] = Array(rest.prefix(Self.batch).prefix { depth($0) == depth(first) })
            do { try await apply(batch) } catch {
                throw AdminFailure(error).afterDeleting(deletions.count - rest.count)
            }
            rest = rest.dropFirst(batch.count)
        }
    }

    private static let denial: AdminFailure = .denied("the ACL does not allow this write")

    private static func path(_ key: [UInt8]) throws(AdminFailure) -> CellPath {
        guard let text = String(validating: key, as: UTF8.self), key.first == DataAPI.slash,
            let path: CellPath = try? CellPath.split("/ls/local" + text).path, path != .root,
            path.bytes == key
        else { throw .invalid("Chubby does not allow this path") }
        return path
    }

    private func stat(of path: CellPath) throws -> CellStat? {
        try call.server.service.read { try CellReader($0).stat(of: path) }
    }

    private func writable(_ path: CellPath, at version: Int64) throws -> CellStat {
        guard let stat: CellStat = try stat(of: path) else { throw AdminFailure.keyChanged }
        guard call.viewer.passes(chubbyACL: stat.access.write) else { throw Self.denial }
        guard stat.consoleVersion == version else { throw AdminFailure.keyChanged }
        return stat
    }

    private func apply(_ writes: [CellRestoration]) async throws {
        _ = try await call.server.perform(
            .cellWrites(CellWrites(writes: writes, client: call.viewer.label)), on: try call.server.leader())
        // The page reads the result from this member.
        try await call.server.call(.linearizableRead)
    }
}

/// Writes of the console on their way to the leader. The member that sends them has checked the ACLs.
struct CellWrites: Equatable, Sendable {
    let writes: [CellRestoration]
    let client: ClientLabel

    var json: JSONValue {
        ["address": client.address, "principal": client.principal, "writes": writes.map(Self.json)]
    }

    private static func json(_ write: CellRestoration) -> JSONValue {
        let node: JSONValue = ["path": write.path.description, "instance": Int(write.instance)]
        return switch write.change {
        // These have names of their own, so that a leader of an older release refuses them instead of dropping the ACL.
        case .create(let isDirectory, _, let contents, let access?):
            node.merging([
                "change": isDirectory ? "mkdir-with-acl" : "create-with-acl",
                "contents": JSONValue(base64: contents),
                "acl": [access.read, access.write, access.change],
            ])
        case .create(let isDirectory, _, let contents, _):
            node.merging([
                "change": isDirectory ? "mkdir" : "create", "contents": JSONValue(base64: contents),
            ])
        case .setContents(let contents, let generation):
            node.merging([
                "change": "set", "contents": JSONValue(base64: contents), "generation": Int(generation),
            ])
        case .delete:
            node.merging(["change": "delete", "generation": write.contentGeneration.map { Int($0) }])
        case .setAccess(let access, let generation):
            node.merging([
                "change": "set-acl", "acl": [access.read, access.write, access.change],
                "generation": Int(generation),
            ])
        case .acquire: node
        }
    }

    func perform(on host: any AdminHost) async throws(AdminFailure) -> JSONValue {
        guard let refusal: CellRefusal = await host.restore(writes, for: client).compactMap(\.self).first
        else { return [:] }
        throw refusal.kind == .unavailable
            ? .unavailable("the leader is not the Chubby master yet, or does not serve the Chubby API")
            : .conflict(refusal.description)
    }
}

extension CellWrites {
    init?(_ json: JSONValue) {
        var writes: [CellRestoration] = []
        for item in json[field: "writes"].list {
            guard let path: String = item[field: "path"].text,
                let instance: Int = item[field: "instance"].integer,
                let contents: [UInt8] = try? Base64.decode(item[field: "contents"].text ?? "")
            else { return nil }
            let change: NodeWrite.Change
            switch item[field: "change"].text {
            case "mkdir", "create":
                change = .create(
                    isDirectory: item[field: "change"].text == "mkdir", isEphemeral: false,
                    contents: contents,
                    access: nil)
            case "mkdir-with-acl", "create-with-acl":
                guard let access: AccessNames = Self.access(item[field: "acl"]) else { return nil }
                change = .create(
                    isDirectory: item[field: "change"].text == "mkdir-with-acl", isEphemeral: false,
                    contents: contents,
                    access: access)
            case "set-acl":
                guard let access: AccessNames = Self.access(item[field: "acl"]) else { return nil }
                change = .setAccess(access, generation: Int64(item[field: "generation"].integer ?? 0))
            case "set":
                change = .setContents(contents, generation: Int64(item[field: "generation"].integer ?? 0))
            case "delete": change = .delete
            default: return nil
            }
            writes.append(
                CellRestoration(
                    path: CellPath(bytes: Array(path.utf8)), instance: Int64(instance), change: change))
            if change == .delete {
                writes[writes.count - 1].contentGeneration = item[field: "generation"].integer.map {
                    Int64($0)
                }
            }
        }
        self.init(
            writes: writes,
            client: ClientLabel(
                address: json[field: "address"].text ?? "",
                principal: (json[field: "principal"].text ?? "").utf8))
    }

    private static func access(_ json: JSONValue) -> AccessNames? {
        let names: [String] = json.list.compactMap(\.text)
        return names.count == 3 ? AccessNames(read: names[0], write: names[1], change: names[2]) : nil
    }
}

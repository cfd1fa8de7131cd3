import Coordination
import TextForms

// The routes that read keys. They read this member's store, so they work without a quorum.
extension ConsoleCall {
    static let pageSize: Int = 100
    static let maxExportEntries: Int = 100_000
    static let maxExportBytes: Int = 32 << 20

    func keys() async throws -> JSONValue {
        let (api, directory, after): (DataAPI, [UInt8], [UInt8]) = (
            try api, try directory(), try bytes("after")
        )
        return try await read { (view: any OrderedReader) in
            var page: [ListedKey] = []
            try api.browser(for: viewer, in: view).visitChildren(of: directory, after: after) {
                (child: ListedKey) in
                page.append(child)
                return page.count <= Self.pageSize
            }
            return ["keys": page.prefix(Self.pageSize).map(\.json), "hasMore": page.count > Self.pageSize]
        }
    }

    /// The first keys below the directory whose names contain the text, in any case of ASCII letters.
    func search() async throws -> JSONValue {
        @Sendable func lowercased(_ byte: UInt8) -> UInt8 {
            (0x41...0x5A).contains(byte) ? byte | 0x20 : byte
        }
        let (api, directory): (DataAPI, [UInt8]) = (try api, try directory())
        let text: [UInt8] = try bytes("text").map(lowercased)
        guard (1...256).contains(text.count) else { throw AdminFailure.invalid("search for 1 to 256 bytes") }
        return try await server.scan { (view: any OrderedReader) in
            var found: [ListedKey] = []
            try api.browser(for: viewer, in: view).visitDescendants(of: directory) { (key: [UInt8]) in
                let starts: Range<Int> = directory.count..<max(directory.count, key.count - text.count + 1)
                if starts.contains(where: { (start: Int) in
                    text.indices.allSatisfy { text[$0] == lowercased(key[start + $0]) }
                }) {
                    found.append(ListedKey(key: key, hasChildren: false))
                }
                return found.count <= Self.pageSize
            }
            return ["keys": found.prefix(Self.pageSize).map(\.json), "hasMore": found.count > Self.pageSize]
        }
    }

    /// How many entries the deletion of the directory would remove.
    func count() async throws -> JSONValue {
        let (api, directory): (DataAPI, [UInt8]) = (try api, try directory())
        return ["count": try await server.scan { try api.count(in: directory, for: viewer, in: $0) }]
    }

    func export() async throws -> JSONValue {
        let (api, directory): (DataAPI, [UInt8]) = (try api, try directory())
        return try await server.scan { (view: any OrderedReader) in
            let browser: any KeyBrowser = try api.browser(for: viewer, in: view)
            var (entries, bytes, unreadable): ([JSONValue], Int, Int) = ([], 0, 0)
            func add(_ key: [UInt8]) throws -> Bool {
                guard !api.isManaged(key) else { return true }
                do {
                    guard let entry: KeyEntry = try browser.entry(key) else { return true }
                    bytes += key.count + entry.value.count
                    entries.append([
                        "key": JSONValue(base64: key), "value": JSONValue(base64: entry.value),
                        "isDirectory": entry.isDirectory, "flags": "\(entry.flags)", "acl": entry.acl,
                    ])
                } catch let failure as AdminFailure where failure.status == 403 { unreadable += 1 }
                guard entries.count <= Self.maxExportEntries, bytes <= Self.maxExportBytes else {
                    throw AdminFailure.conflict(
                        "an export holds up to \(Self.maxExportEntries) entries and \(byteSize(Self.maxExportBytes)); choose a smaller tree"
                    )
                }
                return true
            }
            if let node: [UInt8] = api.node(of: directory) { _ = try add(node) }
            try browser.visitDescendants(of: directory, add)
            return ["entries": entries, "unreadable": unreadable]
        }
    }

    /// A page that sends the version which it has as `known` gets no value while the key is unchanged.
    func key() async throws -> JSONValue {
        let (api, key): (DataAPI, [UInt8]) = (try api, try bytes("key"))
        let known: Int? = try arguments.integer("known", in: 0...Int.max)
        return try await read { (view: any OrderedReader) in
            guard let entry: KeyEntry = try api.browser(for: viewer, in: view).entry(key) else {
                return ["exists": false, "version": 0]
            }
            guard Int(entry.version) != known else { return ["exists": true, "version": known] }
            return [
                "hasOwner": entry.hasOwner, "exists": true, "value": JSONValue(base64: entry.value),
                "version": Int(entry.version),
                "isDirectory": entry.isDirectory,
                "details": entry.details.map { ["name": $0.name, "value": $0.value] as JSONValue },
            ]
        }
    }

    func directory() throws(AdminFailure) -> [UInt8] {
        let directory: [UInt8] = try bytes("directory")
        guard directory.isEmpty || directory.last == DataAPI.slash else {
            throw .invalid("a directory ends with a slash")
        }
        return directory
    }
}

extension DataAPI {
    /// The node of a directory other than the root, in the APIs that have such nodes.
    func node(of directory: [UInt8]) -> [UInt8]? {
        (self == .zookeeper || self == .chubby) && directory.count > 1 ? directory.dropLast() : nil
    }

    func isManaged(_ key: [UInt8]) -> Bool {
        self == .zookeeper && TreePath.isWithin(key, Array("/zookeeper".utf8))
    }

    func count(in directory: [UInt8], for viewer: Viewer, in view: any OrderedReader) throws -> Int {
        let browser: any KeyBrowser = try browser(for: viewer, in: view)
        var count: Int = try node(of: directory).flatMap(browser.entry) == nil ? 0 : 1
        try browser.visitDescendants(of: directory) { _ in
            count += 1
            return true
        }
        return count
    }
}

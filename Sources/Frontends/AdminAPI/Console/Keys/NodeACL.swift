import ChubbyProtocol
import Coordination
import TextForms

/// The ACL of a node in an export and in an import, which must not leave the node more open than it was.
enum NodeACL: Sendable {
    /// In JSON, a list of objects with `scheme`, `id` and `permissions`.
    case znode([AccessEntry])
    /// In JSON, an object with the names `read`, `write` and `change`.
    case chubby(AccessNames)

    private static let permissionLetters: [(permission: Permissions, letter: Character)] = [
        (.create, "c"), (.delete, "d"), (.read, "r"), (.write, "w"), (.administer, "a"),
    ]

    /// As `getACL` does, this hides the hash of a `digest` identity unless the viewer may administer the znode.
    init(ofZnode entries: [AccessEntry], for viewer: Viewer) {
        guard !viewer.may(.administer, by: entries) else {
            self = .znode(entries)
            return
        }
        self = .znode(
            entries.map { (entry: AccessEntry) in
                guard entry.identity.scheme.elementsEqual("digest".utf8) else { return entry }
                var masked: AccessEntry = entry
                masked.identity.id = entry.identity.id.prefix { $0 != UInt8(ascii: ":") } + ":x".utf8
                return masked
            })
    }

    init(parsing text: String, for api: DataAPI) throws(AdminFailure) {
        let json = JSONValue(decoding: Array(text.utf8)) ?? .null
        let entries: [AccessEntry] = json.list.compactMap(Self.entry)
        if api == .zookeeper, !entries.isEmpty, entries.count == json.list.count {
            self = .znode(entries)
        } else if api == .chubby, let read = json[field: "read"].text, let write = json[field: "write"].text,
            let change = json[field: "change"].text
        {
            self = .chubby(AccessNames(read: read, write: write, change: change))
        } else {
            throw .invalid(
                "acl is not an ACL of \(api.rawValue); use the form that an export of that API has")
        }
    }

    private static func entry(_ json: JSONValue) -> AccessEntry? {
        guard let scheme = json[field: "scheme"].text, let id = json[field: "id"].text,
            let letters = json[field: "permissions"].text
        else { return nil }
        let granted: [Permissions] = permissionLetters.filter { letters.contains($0.letter) }.map(
            \.permission)
        return granted.count == letters.count
            ? AccessEntry(Permissions(granted), ClientIdentity(scheme, id)) : nil
    }

    static func letters(of permissions: Permissions) -> String {
        String(permissionLetters.filter { permissions.contains($0.permission) }.map(\.letter))
    }
}

extension NodeACL: JSONConvertible {
    var json: JSONValue {
        switch self {
        case .chubby(let names): ["read": names.read, "write": names.write, "change": names.change]
        case .znode(let entries):
            .list(
                entries.map { (entry: AccessEntry) -> JSONValue in
                    [
                        "scheme": String(decoding: entry.identity.scheme, as: UTF8.self),
                        "id": String(decoding: entry.identity.id, as: UTF8.self),
                        "permissions": Self.letters(of: entry.permissions),
                    ]
                })
        }
    }
}

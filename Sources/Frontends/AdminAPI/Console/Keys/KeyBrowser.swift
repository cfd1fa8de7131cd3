import Coordination
import TextForms

/// The keys of one API in one view, as far as a viewer may see them.
///
/// A *directory* is a prefix that ends with a slash, or the empty prefix. In ZooKeeper and Chubby it stands for the node
/// without that slash. Chubby's keys are paths within the cell.
protocol KeyBrowser {
    /// Calls `body` for the children whose keys are greater than `after`, in order, until it returns false.
    func visitChildren(of directory: [UInt8], after: [UInt8], _ body: (ListedKey) throws -> Bool) throws
    /// Calls `body` for everything below the directory, parents first, until it returns false.
    func visitDescendants(of directory: [UInt8], _ body: (_ key: [UInt8]) throws -> Bool) throws
    /// Nil if the key does not exist. Throws if the viewer may not read it.
    func entry(_ key: [UInt8]) throws -> KeyEntry?
    /// Whether the viewer may learn that the key exists or has existed.
    func mayKnow(_ key: [UInt8]) throws -> Bool
    /// The value of the key before the change.
    func value(replacedBy change: JournalEntry) throws -> PastValue
}

struct ListedKey: Sendable {
    /// In etcd and Consul, a prefix that has keys below it ends with a slash and has no size.
    let key: [UInt8]
    let hasChildren: Bool
    var bytes: Int?

    var json: JSONValue { ["key": JSONValue(base64: key), "hasChildren": hasChildren, "bytes": bytes] }
}

struct KeyEntry: Sendable {
    let value: [UInt8]
    /// What a write compares: the revision of the last change.
    let version: Int64
    /// Only Chubby has nodes that can hold no value.
    var isDirectory: Bool = false
    var flags: UInt64 = 0
    /// Only znodes and Chubby nodes have one. In a write, nil keeps the node's ACL, or inherits that of the parent.
    var acl: NodeACL?
    /// Whether it is attached to a lease, is ephemeral, or is locked by a Consul session.
    var hasOwner: Bool = false
    /// The API's metadata, for people.
    var details: [(name: String, value: String)] = []
}

enum PastValue: Equatable, Sendable {
    case absent
    /// It has been compacted or was not recorded, or the viewer may not read it.
    case unavailable
    case value([UInt8])
}

extension DataAPI {
    static let slash = UInt8(ascii: "/")

    func browser(for viewer: Viewer, in view: any OrderedReader) throws(AdminFailure) -> any KeyBrowser {
        guard viewer.mayUse(self) else { throw .denied("your login gives no access to \(rawValue)") }
        return switch self {
        case .etcd: EtcdBrowser(reader: KeyValueReader(view), viewer: viewer)
        case .consul: ConsulBrowser(reader: CatalogReader(view), viewer: viewer)
        case .zookeeper: ZnodeBrowser(reader: TreeReader(view), viewer: viewer)
        case .chubby: CellBrowser(reader: CellReader(view), viewer: viewer)
        }
    }
}

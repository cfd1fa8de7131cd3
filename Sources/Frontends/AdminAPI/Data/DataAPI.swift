import ChubbyProtocol
import Coordination

/// One of the four client APIs, as a source of keys and locks.
enum DataAPI: String, CaseIterable, Sendable {
    case etcd, zookeeper, consul, chubby

    /// The API that the parameter `api` names, or all of them.
    static func selected(by arguments: AdminArguments) throws(AdminFailure) -> [DataAPI] {
        guard let name: String = arguments["api"] else { return allCases }
        guard let api = DataAPI(rawValue: name.lowercased()) else {
            throw .invalid("the API must be etcd, zookeeper, consul or chubby")
        }
        return [api]
    }

    var space: SpaceID {
        switch self {
        case .etcd: .keyValue
        case .zookeeper: .tree
        case .consul: .catalog
        case .chubby: .cell
        }
    }

    /// The prefix as the state machine spells it, which for Chubby is within the cell. Nil if no key can start with it.
    func storedPrefix(_ prefix: [UInt8], in view: any OrderedReader) throws -> [UInt8]? {
        guard self == .chubby else { return prefix }
        let (full, cell): ([UInt8], [UInt8]) = (
            try canonical(prefix, in: view), try root(in: view).dropLast()
        )
        return full.starts(with: cell) || cell.starts(with: full) ? Array(full.dropFirst(cell.count)) : nil
    }

    /// What precedes the first name of every key. It does not count as a level of the hierarchy.
    func root(in view: any OrderedReader) throws -> [UInt8] {
        self == .chubby ? Array("/ls/\(try CellReader(view).cellName())/".utf8) : []
    }

    /// The prefix as the keys spell it: `/ls/local` is another name of every cell.
    func canonical(_ prefix: [UInt8], in view: any OrderedReader) throws -> [UInt8] {
        let alias: [UInt8] = Array("/ls/local/".utf8)
        guard self == .chubby, prefix.starts(with: alias) || prefix + [UInt8(ascii: "/")] == alias else {
            return prefix
        }
        return try root(in: view) + prefix.dropFirst(alias.count)
    }

    /// Calls `body` for each stored value whose key starts with `prefix`. Only etcd stores values that are not current.
    func visit(
        prefix: [UInt8], in view: any OrderedReader,
        _ body: (_ key: [UInt8], _ bytes: Int, _ isCurrent: Bool) -> Void
    ) throws {
        switch self {
        case .etcd: try KeyValueReader(view).visitRevisions(prefix: prefix, body)
        case .zookeeper: try TreeReader(view).visitNodes(prefix: prefix) { body($0, $1, true) }
        case .consul: try CatalogReader(view).visitKeySizes(prefix: prefix) { body($0, $1, true) }
        case .chubby:
            let cell: [UInt8] = try root(in: view).dropLast()
            guard prefix.starts(with: cell) || cell.starts(with: prefix) else { return }
            try CellReader(view).visitNodes(prefix: [UInt8](prefix.dropFirst(cell.count))) {
                body(cell + $0.bytes, $1, true)
            }
        }
    }
}

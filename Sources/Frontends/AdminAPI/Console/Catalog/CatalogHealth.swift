import Coordination

/// The nodes of Consul's catalog that a viewer may read, and the worst status of each node and service instance.
struct CatalogHealth {
    enum Status: Int, Comparable, Sendable {
        case critical, warning, passing

        init(_ text: some Collection<UInt8>) {
            self =
                text.elementsEqual(CatalogCheck.passing.utf8)
                ? .passing : text.elementsEqual(CatalogCheck.warning.utf8) ? .warning : .critical
        }

        static func < (left: Status, right: Status) -> Bool { left.rawValue < right.rawValue }
    }

    struct Node {
        let name: String
        let address: String
        /// Of the checks that belong to no service.
        var status: Status = .passing
    }

    /// By the key of their rows.
    private(set) var nodes: [[UInt8]: Node] = [:]
    private var failingInstances: [[UInt8]: Status] = [:]
    private let reader: CatalogReader
    private let viewer: Viewer

    init(_ reader: CatalogReader, for viewer: Viewer) throws {
        (self.reader, self.viewer) = (reader, viewer)
        try reader.visitRows(of: .nodes) { key, value in
            let row = try NodeRow(value)
            if viewer.consulAllows({ $0.mayRead(node: [UInt8](row.name)) }) {
                nodes[[UInt8](key)] = Node(
                    name: String(decoding: row.name, as: UTF8.self),
                    address: String(decoding: row.address, as: UTF8.self))
            }
            return true
        }
        try reader.visitRows(of: .checks) { key, value in
            let row = try CheckRow(value)
            let status = Status(row.status)
            guard status != .passing else { return true }
            let node: [UInt8] = Self.node(of: key)
            if row.serviceID.isEmpty {
                let worst: Status = min(status, nodes[node]?.status ?? status)
                nodes[node]?.status = worst
            } else {
                let instance: [UInt8] =
                    node + CatalogNames.identity(of: String(decoding: row.serviceID, as: UTF8.self))
                failingInstances[instance] = min(status, failingInstances[instance] ?? status)
            }
            return true
        }
    }

    /// The key of a service or a check starts with that of its node, which ends with a zero byte.
    static func node(of key: UnsafeRawBufferPointer) -> [UInt8] {
        [UInt8](key[..<(key.firstIndex(of: 0).map { $0 + 1 } ?? key.count)])
    }

    /// Calls `body` for each instance whose service and node the viewer may read. Its status includes that of the node.
    func visitInstances(
        _ body: (_ key: UnsafeRawBufferPointer, _ service: ServiceRow, _ status: Status) throws -> Void
    ) throws {
        var last: (key: [UInt8], node: Node?) = ([], nil)
        try reader.visitRows(of: .services) { key, value in
            if last.key.isEmpty || !key.starts(with: last.key) {
                last.key = Self.node(of: key)
                last.node = nodes[last.key]
            }
            let row = try ServiceRow(value)
            guard let node: Node = last.node, viewer.consulAllows({ $0.mayRead(service: [UInt8](row.name)) })
            else { return true }
            try body(
                key, row,
                min(
                    node.status,
                    failingInstances.isEmpty ? .passing : failingInstances[[UInt8](key)] ?? .passing))
            return true
        }
    }
}

import ChubbyProtocol
import Coordination

extension LockTable {
    private static let slash = UInt8(ascii: "/")

    /// - Parameter chubbyWaiters: as the leader reports them.
    init(of apis: [DataAPI], prefix: [UInt8], chubbyWaiters: [LeaderWaits.Waiter], in view: any OrderedReader)
        throws
    {
        self.init(
            prefixes: Dictionary(
                uniqueKeysWithValues: try apis.map { ($0, try $0.canonical(prefix, in: view)) }))
        for api in apis { try read(api, from: view) }
        for waiter in chubbyWaiters {
            let contender = Contender(owner: waiter.owner, isShared: waiter.shared, isHolder: false)
            try add(contender, to: Array(waiter.name.utf8), of: .chubby)
        }
    }

    mutating func read(_ api: DataAPI, from view: any OrderedReader) throws {
        switch api {
        case .etcd: try readEtcd(KeyValueReader(view))
        case .zookeeper: try readZooKeeper(TreeReader(view))
        case .consul: try readConsul(CatalogReader(view))
        case .chubby: try readChubby(CellReader(view))
        }
    }

    /// etcd's locks and elections create `NAME/LEASE` with the lease ID in hexadecimal.
    private mutating func readEtcd(_ reader: KeyValueReader) throws {
        try reader.visitLeasedKeys { (key: [UInt8], lease: Int64) in
            let id = String(lease, radix: 16)
            let suffix: [UInt8] = [Self.slash] + id.utf8
            guard key.suffix(suffix.count).elementsEqual(suffix),
                let created: Int64 = try reader.createRevision(of: key)
            else { return }
            try add(
                Contender(
                    owner: "lease \(id)", token: Int(created), order: Int(created), session: .etcd(lease),
                    key: key),
                to: key.dropLast(suffix.count), of: .etcd)
        }
    }

    private mutating func readZooKeeper(_ reader: TreeReader) throws {
        try reader.visitEphemerals { (path: [UInt8], owner: SessionID) in
            guard let recipe = Self.recipe(ofNode: String(decoding: TreePath.name(of: path), as: UTF8.self)),
                let node: TreeNode = try reader.node(at: path, withData: false)
            else { return }
            let contender = Contender(
                owner: "session \(owner.hexadecimal)", isShared: recipe.isShared,
                token: Int(node.stat.createRevision),
                order: recipe.sequence, session: .zookeeper(owner), key: path)
            try add(contender, to: TreePath.parent(of: path), of: .zookeeper)
        }
    }

    /// Recognizes the sequential znodes of Curator's and kazoo's locks and elections, and of ZooKeeper's recipe page.
    static func recipe(ofNode name: String) -> (sequence: Int, isShared: Bool)? {
        let digits: Substring = name.suffix(10)
        guard digits.count == 10, digits.allSatisfy(\.isNumber), let sequence = Int(digits) else {
            return nil
        }
        let stem: String = name.dropLast(10).lowercased()
        if ["__read__", "__rlock__", "read-"].contains(where: stem.hasSuffix) { return (sequence, true) }
        let exclusive: [String] = ["lock-", "latch-", "__lock__", "__writ__", "write-", "-n_"]
        return stem == "n_" || exclusive.contains(where: stem.hasSuffix) ? (sequence, false) : nil
    }

    private mutating func readConsul(_ reader: CatalogReader) throws {
        try reader.visitHeldKeys { (key: [UInt8], id: UniqueID) in
            guard let entry: CatalogKey = try reader.key(key),
                let session: CatalogSession = try reader.session(id)
            else { return }
            try add(
                Contender(
                    owner: "session \(id) on \(session.node)", token: Int(clamping: entry.lockIndex),
                    session: .consul(id)),
                to: key,
                of: .consul)
        }
    }

    private mutating func readChubby(_ reader: CellReader) throws {
        let cell: String = try reader.cellName()
        try reader.visitHolders { (path: CellPath, session: UInt64, isShared: Bool) in
            let contender = Contender(
                owner: try reader.owner(of: session), isShared: isShared,
                token: try reader.stat(of: path).map { Int($0.lockGeneration) }, session: .chubby(session))
            try add(contender, to: Array(path.name(in: cell).utf8), of: .chubby)
        }
    }
}

extension CellReader {
    func owner(of session: UInt64) throws -> String {
        let name: String = try principal(of: session) ?? ""
        return name.isEmpty ? "session \(session)" : "session \(session) of \(name)"
    }
}

import Coordination
import Endpoints

extension ClientSession {
    /// The inverse of `id`.
    init?(_ id: String, of api: DataAPI) {
        let session: ClientSession? =
            switch api {
            case .etcd: Int64(id, radix: 16).map { .etcd($0) }
            case .zookeeper:
                UInt64(id.trimmingPrefix("0x"), radix: 16).map {
                    .zookeeper(SessionID(Int64(bitPattern: $0)))
                }
            case .consul: UniqueID(id).map { .consul($0) }
            case .chubby: UInt64(id).map { .chubby($0) }
            }
        guard let session else { return nil }
        self = session
    }

    var api: DataAPI {
        switch self {
        case .etcd: .etcd
        case .zookeeper: .zookeeper
        case .consul: .consul
        case .chubby: .chubby
        }
    }

    /// As the API's own tools print it.
    var id: String {
        switch self {
        case .etcd(let id): String(id, radix: 16)
        case .zookeeper(let id): id.hexadecimal
        case .consul(let id): "\(id)"
        case .chubby(let id): "\(id)"
        }
    }

    var name: String { (api == .etcd ? "lease " : "session ") + id }

    func exists(in view: any OrderedReader) throws -> Bool {
        switch self {
        case .etcd(let id): try LedgerReader(view).span(of: LeaseID(id)) != nil
        case .zookeeper(let id): try TreeReader(view).session(id) != nil
        case .consul(let id): try CatalogReader(view).session(id) != nil
        case .chubby(let id): try CellReader(view).principal(of: id) != nil
        }
    }

    /// The keys of a lease, the ephemeral znodes of a ZooKeeper session, or what another session has locked.
    func keys(in view: any OrderedReader) throws -> [[UInt8]] {
        var keys: [[UInt8]] = []
        switch self {
        case .etcd(let id): keys = try KeyValueReader(view).keys(of: LeaseID(id))
        case .zookeeper(let id): keys = try TreeReader(view).ephemerals(of: id)
        case .consul(let id): try CatalogReader(view).visitHeldKeys { if $1 == id { keys.append($0) } }
        case .chubby(let id):
            try CellReader(view).visitHolders { path, holder, _ in if holder == id { keys.append(path.bytes) }
            }
        }
        return keys
    }
}

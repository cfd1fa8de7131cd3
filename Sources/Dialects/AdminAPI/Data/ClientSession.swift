import Coordination

/// An etcd lease, or a session of one of the other APIs.
enum ClientSession: Hashable, Sendable {
    case etcd(Int64)
    case zookeeper(SessionID)
    case consul(UniqueID)
    case chubby(UInt64)

    var api: DataAPI {
        switch self {
        case .etcd: .etcd
        case .zookeeper: .zookeeper
        case .consul: .consul
        case .chubby: .chubby
        }
    }

    /// As the API's own tools print it.
    var name: String {
        switch self {
        case .etcd(let id): "lease \(String(id, radix: 16))"
        case .zookeeper(let id): "session \(id.hexadecimal)"
        case .consul(let id): "session \(id)"
        case .chubby(let id): "session \(id)"
        }
    }
}

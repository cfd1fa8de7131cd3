import ChubbyProtocol
import Coordination
import Endpoints
import TextForms

/// The holders and waiters of locks. etcd and ZooKeeper have no lock objects, so their locks are recognized by the
/// keys that the usual client recipes create.
struct LockTable: Sendable {
    struct Contender: Equatable, Sendable {
        var owner: String
        var isShared: Bool = false
        /// The fencing token, if the contender holds the lock.
        var token: Int?
        /// Its place in the queue. Nil where the API records the holders itself.
        var order: Int?
        var isHolder: Bool = true
        var session: ClientSession?
        /// The etcd key or the znode that stands for it in the queue. It was created at the revision `token`.
        var key: [UInt8]?
    }

    struct Lock: Sendable {
        let name: Name
        let holders: [Contender]
        let waiters: [Contender]
    }

    struct Name: Hashable, Sendable {
        let api: DataAPI
        let path: [UInt8]
    }

    static let maxContenders: Int = 200_000
    static let maxListedContenders: Int = 100

    private let prefixes: [DataAPI: [UInt8]]
    private var locks: [Name: [Contender]] = [:]
    private var count: Int = 0

    /// Collects the locks of each API whose names start with the prefix given for it.
    init(prefixes: [DataAPI: [UInt8]]) { self.prefixes = prefixes }

    mutating func add(_ contender: Contender, to path: [UInt8], of api: DataAPI) throws(AdminFailure) {
        guard let prefix: [UInt8] = prefixes[api], path.starts(with: prefix) else { return }
        count += 1
        guard count <= Self.maxContenders else {
            throw .invalid(
                "there are more than \(Self.maxContenders) holders and waiters; name an API and a prefix")
        }
        locks[Name(api: api, path: path), default: []].append(contender)
    }

    /// The locks with most waiters come first.
    var ranked: [Lock] {
        let resolved: [Lock] = locks.map {
            let queue: [Contender] = Self.resolve($0.value)
            return Lock(
                name: $0.key, holders: queue.filter(\.isHolder), waiters: queue.filter { !$0.isHolder })
        }
        return resolved.sorted {
            if $0.waiters.count != $1.waiters.count { return $0.waiters.count > $1.waiters.count }
            if $0.name.api != $1.name.api { return $0.name.api.rawValue < $1.name.api.rawValue }
            return $0.name.path.lexicographicallyPrecedes($1.name.path)
        }
    }

    func rows(limit: Int) -> (locks: [AdminLocks.Lock], isTruncated: Bool) {
        let listed: [AdminLocks.Lock] = ranked.prefix(limit).map {
            AdminLocks.Lock(
                api: $0.name.api.rawValue, name: JSONValue.text(ofKey: $0.name.path),
                holderCount: $0.holders.count,
                waiterCount: $0.name.api == .consul ? nil : $0.waiters.count,
                holders: Self.rows($0.holders), waiters: Self.rows($0.waiters))
        }
        return (listed, locks.count > limit)
    }

    private static func rows(_ contenders: [Contender]) -> [AdminLocks.Contender] {
        contenders.prefix(maxListedContenders).map {
            AdminLocks.Contender(
                owner: $0.owner, shared: $0.isShared, fencingToken: $0.isHolder ? $0.token : nil)
        }
    }

    /// In a queue, the first contender holds the lock, or all readers before the first writer do.
    static func resolve(_ contenders: [Contender]) -> [Contender] {
        guard contenders.first?.order != nil else { return contenders }
        var queue: [Contender] = contenders.sorted { $0.order ?? 0 < $1.order ?? 0 }
        let holders: Int = max(1, queue.prefix(while: \.isShared).count)
        for index in queue.indices { queue[index].isHolder = index < holders }
        return queue
    }
}

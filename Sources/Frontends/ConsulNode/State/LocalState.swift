import ConsulWire
import Coordination
import TextForms

/// The services and checks that an agent owns, and which of them the catalog may lack. It is a value without I/O or a
/// clock. Times are milliseconds since 1970.
package struct LocalState: Sendable {
    struct Origin: Equatable, Sendable {
        enum Source: String, Sendable {
            case file, api
            /// The agent found it in the catalog when it started without state.
            case catalog
        }

        var source: Source
        /// The ACL token with which it is written to the catalog; empty for the agent's default.
        var token: String = ""
    }

    package struct Service: Sendable {
        package var value: CatalogService
        var origin: Origin
        package var checks: Set<ItemKey> = []
        fileprivate var bytes: Int
    }

    package struct Check: Sendable {
        package var value: CatalogCheck
        var origin: Origin
        /// When its TTL began.
        var updatedAt: Int64
        /// Whether it has got a result since it was last registered.
        var wasUpdated: Bool = false
        fileprivate var bytes: Int

        var expiry: Int64? {
            guard value.span > 0, value.status != CatalogCheck.critical else { return nil }
            return updatedAt + Int64(min(value.span, 1 << 53))
        }
    }

    /// An item that may differ from the catalog. If the agent does not have it, the catalog must remove it.
    package struct Pending: Equatable, Sendable {
        let id: String
        /// Of a check.
        var serviceID: String = ""
    }

    static let maxItems: Int = 100_000
    static let maxBytes: Int = 256 << 20

    package private(set) var services: [ItemKey: Service] = [:]
    package private(set) var checks: [ItemKey: Check] = [:]
    package var pendingServices: [ItemKey: Pending] = [:]
    package var pendingChecks: [ItemKey: Pending] = [:]
    /// The pending checks that the catalog may have under another service than the agent last had.
    var movedChecks: Set<ItemKey> = []
    /// Whether a check is pending when only its output has changed. Otherwise the next comparison finds that.
    var syncsOutputAtOnce: Bool = true
    /// Changes whenever a check does, unless only its TTL was renewed.
    private(set) var checksVersion: UInt64 = 0
    /// No TTL expires before this time.
    private var nextExpiry: Int64 = .max
    private var bytes: Int = 0

    var hasPending: Bool { !pendingServices.isEmpty || !pendingChecks.isEmpty }

    /// In the catalog's order.
    package func checks(ofService id: String) -> [CatalogCheck] {
        (services[ItemKey(id)]?.checks ?? []).sorted().compactMap { checks[$0]?.value }
    }

    /// Throws if the changes would take the state above its limits. Replacing an item needs no further room.
    func demandRoom(for changes: [NodeChange]) throws(ConsulFault) {
        var (items, total): (Int, Int) = (services.count + checks.count, bytes)
        func add(_ size: Int, replacing old: Int?) {
            items += old == nil ? 1 : 0
            total += size - (old ?? 0)
        }
        for case .register(let service, let list) in changes {
            if let service { add(Self.size(of: service), replacing: services[ItemKey(service.id)]?.bytes) }
            for check in list { add(Self.size(of: check), replacing: checks[ItemKey(check.id)]?.bytes) }
        }
        guard items > max(Self.maxItems, services.count + checks.count) || total > max(Self.maxBytes, bytes)
        else {
            return
        }
        throw ConsulFault(
            .payloadTooLarge,
            "An agent holds at most \(Self.maxItems) services and checks, with \(Self.maxBytes) bytes of "
                + "definitions. Deregister some, or use another agent.")
    }

    mutating func apply(_ change: NodeChange, from origin: Origin, at now: Int64) {
        switch change {
        case .register(let service, let list):
            if let service { put(service, origin) }
            for check in list { put(check, origin, at: now) }
        case .removeService(let id):
            let key = ItemKey(id)
            // They stay pending in case the service is registered again before the catalog has removed it.
            for check: ItemKey in services[key]?.checks ?? [] {
                pendingChecks[check] = remove(check: check).map { Pending(id: $0.id, serviceID: id) }
            }
            bytes -= services.removeValue(forKey: key)?.bytes ?? 0
            pendingServices[key] = Pending(id: id)
        case .removeCheck(let id):
            pendingChecks[ItemKey(id)] = Pending(
                id: id, serviceID: remove(check: ItemKey(id))?.serviceID ?? "")
        case .update(let id, let status, let output): update(ItemKey(id), status, output, at: now)
        }
    }

    /// The changes that end the TTLs which have run out. Apply them.
    mutating func expirations(at now: Int64) -> [NodeChange] {
        guard nextExpiry <= now else { return [] }
        nextExpiry = .max
        var changes: [NodeChange] = []
        for check: Check in checks.values {
            guard let expiry: Int64 = check.expiry else { continue }
            if expiry > now {
                nextExpiry = min(nextExpiry, expiry)
            } else {
                changes.append(
                    .update(check: check.value.id, status: CatalogCheck.critical, output: "TTL expired"))
            }
        }
        return changes
    }

    private mutating func put(_ service: CatalogService, _ origin: Origin) {
        let (key, size): (ItemKey, Int) = (ItemKey(service.id), Self.size(of: service))
        let old: Service? = services[key]
        bytes += size - (old?.bytes ?? 0)
        services[key] = Service(value: service, origin: origin, checks: old?.checks ?? [], bytes: size)
        // Registering it again is how a client asks for another attempt, so it is sent even if nothing has changed.
        pendingServices[key] = Pending(id: service.id)
        guard let old, !old.value.id.utf8.elementsEqual(service.id.utf8) else { return }
        for check: ItemKey in old.checks { checks[check]?.value.serviceID = service.id }
    }

    private mutating func put(_ wanted: CatalogCheck, _ origin: Origin, at now: Int64) {
        var check: CatalogCheck = wanted
        let (key, owner): (ItemKey, ItemKey) = (ItemKey(check.id), ItemKey(check.serviceID))
        if !check.serviceID.isEmpty {
            // The service may have been removed since the request was evaluated.
            guard let id: String = services[owner]?.value.id else { return }
            check.serviceID = id
        }
        if let former: String = remove(check: key)?.serviceID ?? pendingChecks[key]?.serviceID,
            ItemKey(former) != owner
        {
            movedChecks.insert(key)
        }
        let entry = Check(value: check, origin: origin, updatedAt: now, bytes: Self.size(of: check))
        checks[key] = entry
        services[owner]?.checks.insert(key)
        bytes += entry.bytes
        nextExpiry = min(nextExpiry, entry.expiry ?? .max)
        pendingChecks[key] = Pending(id: check.id, serviceID: check.serviceID)
        checksVersion += 1
    }

    private mutating func update(_ key: ItemKey, _ status: String, _ output: String, at now: Int64) {
        guard var check: Check = checks[key] else { return }
        let (hasNewStatus, hasNewOutput): (Bool, Bool) = (
            check.value.status != status, check.value.output != output
        )
        (check.value.status, check.value.output, check.updatedAt) = (status, output, now)
        check.wasUpdated = true
        checks[key] = check
        nextExpiry = min(nextExpiry, check.expiry ?? .max)
        // The runner of a probe has already held back changes of the output alone.
        let isProbed: Bool = !check.value.probe.isEmpty
        if hasNewStatus || hasNewOutput && isProbed { checksVersion += 1 }
        if hasNewStatus || hasNewOutput && (syncsOutputAtOnce || isProbed) {
            pendingChecks[key] = Pending(id: check.value.id, serviceID: check.value.serviceID)
        }
    }

    @discardableResult private mutating func remove(check key: ItemKey) -> CatalogCheck? {
        guard let old: Check = checks.removeValue(forKey: key) else { return nil }
        services[ItemKey(old.value.serviceID)]?.checks.remove(key)
        bytes -= old.bytes
        checksVersion += 1
        return old.value
    }

    private static func size(of service: CatalogService) -> Int { JSONValue.service(service).encoded().count }

    private static func size(of check: CatalogCheck) -> Int {
        [check.id, check.name, check.notes, check.output, check.serviceID, check.probe, check.definition]
            .reduce(256) { $0 + $1.utf8.count }
    }
}

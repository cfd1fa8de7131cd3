import ConsulWire
import Coordination
import TextForms

/// A node's services and checks as the catalog holds them.
package struct CatalogNodeState: Sendable {
    package var services: [CatalogService] = []
    package var checks: [CatalogCheck] = []
    /// The catalog's index of the node's last change.
    var index: Int64 = 0

    package init(services: [CatalogService] = [], checks: [CatalogCheck] = [], index: Int64 = 0) {
        (self.services, self.checks, self.index) = (services, checks, index)
    }

    package var json: JSONValue {
        .object([
            "Index": .number(index), "Services": .list(services.map { .service($0, tellsNoTags: true) }),
            "Checks": .list(checks.map(\.plan)),
        ])
    }
}

extension CatalogNodeState {
    init(_ fields: RequestFields) throws(ConsulFault) {
        index = try fields.number("Index") ?? 0
        services = try fields.all("Services").map { (value: JSONValue) throws(ConsulFault) in
            try RequestFields(value).service()
        }
        checks = try fields.all("Checks").map(CatalogCheck.init(plan:))
    }
}

/// One request that brings the catalog closer to an agent's state.
struct SyncStep: Equatable, Sendable {
    let change: NodeChange
    let origin: LocalState.Origin?
    /// The service that it is about, or that its check belongs to. Empty for a check of the node.
    let serviceID: String

    /// How messages name the operation.
    var label: String {
        switch change {
        case .register(let service?, _): "register service \"\(service.id)\""
        case .register(nil, let checks): "register check \"\(checks.first?.id ?? "")\""
        case .removeService(let id): "deregister service \"\(id)\""
        case .removeCheck(let id): "deregister check \"\(id)\""
        case .update(let id, _, _): "update check \"\(id)\""
        }
    }
}

// Anti-entropy: what has to be sent so that the catalog equals the agent's state.
extension LocalState {
    /// A service is sent together with its checks, so that it never appears without them, up to this many bytes.
    /// Further checks follow in batches of that size.
    private static let stepBytes: Int = 48 << 10

    /// Makes exactly those items pending that differ from the catalog. Returns the changes that the agent must accept
    /// from the catalog, which are the tags of services with `EnableTagOverride`.
    mutating func compare(with catalog: CatalogNodeState) -> [(NodeChange, Origin)] {
        var accepted: [(NodeChange, Origin)] = []
        let wasPending: [ItemKey: Pending] = pendingServices
        pendingServices = services.mapValues { Pending(id: $0.value.id) }
        for remote: CatalogService in catalog.services {
            let key = ItemKey(remote.id)
            guard var local: Service = services[key] else {
                pendingServices[key] = Pending(id: remote.id)
                continue
            }
            if local.value.enablesTagOverride, local.value.tags != remote.tags, wasPending[key] == nil {
                local.value.tags = remote.tags
                accepted.append((.register(local.value, []), local.origin))
            }
            if local.value == remote { pendingServices[key] = nil }
        }
        pendingChecks = checks.mapValues { Pending(id: $0.value.id, serviceID: $0.value.serviceID) }
        for remote: CatalogCheck in catalog.checks {
            let key = ItemKey(remote.id)
            guard let local: Check = checks[key] else {
                pendingChecks[key] = Pending(id: remote.id, serviceID: remote.serviceID)
                continue
            }
            if local.value.catalogForm == remote { pendingChecks[key] = nil }
            if local.value.serviceID != remote.serviceID { movedChecks.insert(key) }
        }
        return accepted
    }

    /// The changes with which an agent that had no state takes over what the catalog has for its node. Its own items
    /// and removals take precedence, but a check from a file continues with the status that it has in the catalog.
    func adoption(of catalog: CatalogNodeState) -> [(NodeChange, Origin)] {
        let adopted = Origin(source: .catalog)
        var changes: [(NodeChange, Origin)] = catalog.services.compactMap { (service: CatalogService) in
            let key = ItemKey(service.id)
            return services[key] == nil && pendingServices[key] == nil
                ? (.register(service, []), adopted) : nil
        }
        for remote: CatalogCheck in catalog.checks {
            let key = ItemKey(remote.id)
            if let local: Check = checks[key] {
                guard local.origin.source == .file, local.value.type == remote.type else { continue }
                changes.append(
                    (.update(check: remote.id, status: remote.status, output: remote.output), adopted))
            } else if pendingChecks[key] == nil {
                changes.append((.register(nil, [remote.agentForm]), adopted))
            }
        }
        return changes
    }

    /// Returns the pending work in phases, and marks it as done. The steps of one phase are independent of each other.
    /// Removals come last, so that a service whose check is replaced is never without one.
    mutating func takeSteps() -> [[SyncStep]] {
        var (registrations, updates): ([SyncStep], [SyncStep]) = ([], [])
        var (serviceRemovals, checkRemovals): ([SyncStep], [SyncStep]) = ([], [])
        for (key, pending) in pendingServices.sorted(by: { $0.key < $1.key }) {
            guard let service: Service = services[key] else {
                serviceRemovals.append(
                    SyncStep(change: .removeService(pending.id), origin: nil, serviceID: pending.id))
                continue
            }
            var (batches, room): ([[CatalogCheck]], Int) = ([[]], Self.stepBytes)
            for checkKey: ItemKey in service.checks.sorted() where pendingChecks[checkKey] != nil {
                guard let check: Check = checks[checkKey] else { continue }
                let size: Int = check.value.plan.encoded().count
                if size >= room {
                    batches.append([])
                    room = Self.stepBytes
                }
                guard batches.count == 1 || check.origin == service.origin else { continue }
                batches[batches.count - 1].append(check.value)
                room -= size
                pendingChecks[checkKey] = nil
            }
            registrations.append(
                SyncStep(
                    change: .register(service.value, batches[0]), origin: service.origin,
                    serviceID: pending.id))
            for batch in batches.dropFirst() where !batch.isEmpty {
                updates.append(
                    SyncStep(change: .register(nil, batch), origin: service.origin, serviceID: pending.id))
            }
        }
        for (key, pending) in pendingChecks.sorted(by: { $0.key < $1.key }) {
            if let check: Check = checks[key] {
                updates.append(
                    SyncStep(
                        change: .register(nil, [check.value]), origin: check.origin,
                        serviceID: pending.serviceID))
            } else if services[ItemKey(pending.serviceID)] != nil
                || pendingServices[ItemKey(pending.serviceID)] == nil || movedChecks.contains(key)
            {
                // In the other cases, the removal of its service removes it.
                checkRemovals.append(
                    SyncStep(change: .removeCheck(pending.id), origin: nil, serviceID: pending.serviceID))
            }
        }
        (pendingServices, pendingChecks, movedChecks) = ([:], [:], [])
        return [registrations, updates, serviceRemovals, checkRemovals].filter { !$0.isEmpty }
    }

    /// Makes the items of a step that has not reached the catalog pending again. Compare before the next attempt.
    mutating func putBack(_ step: SyncStep) {
        switch step.change {
        case .register(let service, let list):
            if let service { pendingServices[ItemKey(service.id)] = Pending(id: service.id) }
            for check in list {
                pendingChecks[ItemKey(check.id)] = Pending(id: check.id, serviceID: check.serviceID)
            }
        case .removeService(let id): pendingServices[ItemKey(id)] = Pending(id: id)
        case .removeCheck(let id), .update(let id, _, _):
            pendingChecks[ItemKey(id)] = Pending(id: id, serviceID: step.serviceID)
        }
    }
}

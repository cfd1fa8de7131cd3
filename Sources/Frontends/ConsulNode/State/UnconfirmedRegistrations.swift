import ConsulWire
import Coordination

/// Remembers what the registrations that still await their response have replaced, so that a refused one can be undone.
///
/// Requests may overlap. When all of them have ended, each item is as the latest accepted request has left it.
struct UnconfirmedRegistrations: Sendable {
    /// A change that brings an earlier item back.
    struct Reversal: Sendable {
        let change: NodeChange
        var origin = LocalState.Origin(source: .api)
        /// When the TTL of a check began; nil for any other item.
        var time: Int64?
    }

    /// The values are nil for items that did not exist.
    private struct Request: Sendable {
        let number: UInt64
        var services: [ItemKey: LocalState.Service?] = [:]
        var checks: [ItemKey: LocalState.Check?] = [:]
    }

    /// In the order in which they were applied.
    private var requests: [Request] = []
    private var lastNumber: UInt64 = 0

    /// Call it just before the changes are applied to `local`. Pass the result to `confirm` or `undo`.
    mutating func begin(_ changes: [NodeChange], in local: LocalState) -> UInt64 {
        lastNumber += 1
        var request = Request(number: lastNumber)
        func note(service id: String) {
            request.services.updateValue(local.services[ItemKey(id)], forKey: ItemKey(id))
        }
        func note(check id: String) {
            request.checks.updateValue(local.checks[ItemKey(id)], forKey: ItemKey(id))
        }
        for change in changes {
            switch change {
            case .register(let service, let checks):
                if let service { note(service: service.id) }
                for check in checks { note(check: check.id) }
            case .removeService(let id): note(service: id)
            case .removeCheck(let id): note(check: id)
            case .update: break
            }
        }
        requests.append(request)
        return lastNumber
    }

    /// Makes a request final, so that no earlier one can undo its items.
    mutating func confirm(_ number: UInt64) {
        guard let place: Int = requests.firstIndex(where: { $0.number == number }) else { return }
        let request: Request = requests.remove(at: place)
        for earlier in 0..<place {
            for key in request.services.keys { requests[earlier].services.removeValue(forKey: key) }
            for key in request.checks.keys { requests[earlier].checks.removeValue(forKey: key) }
        }
    }

    /// Returns the changes that undo a request. An item that a later request has changed is left to that one.
    mutating func undo(_ number: UInt64, in local: LocalState) -> [Reversal] {
        guard let place: Int = requests.firstIndex(where: { $0.number == number }) else { return [] }
        let request: Request = requests.remove(at: place)
        var reversals: [Reversal] = []
        // A file that was reloaded in the meantime keeps its items.
        for (key, former) in request.services where local.services[key]?.origin.source != .file {
            if let later: Int = requests[place...].firstIndex(where: { $0.services.keys.contains(key) }) {
                requests[later].services.updateValue(former, forKey: key)
            } else if let former {
                reversals.append(Reversal(change: .register(former.value, []), origin: former.origin))
            } else if let id: String = local.services[key]?.value.id {
                reversals.append(Reversal(change: .removeService(id)))
            }
        }
        for (key, former) in request.checks where local.checks[key]?.origin.source != .file {
            if let later: Int = requests[place...].firstIndex(where: { $0.checks.keys.contains(key) }) {
                requests[later].checks.updateValue(former, forKey: key)
            } else if let former {
                reversals.append(Self.restoration(of: former, over: local.checks[key]))
            } else if let id: String = local.checks[key]?.value.id {
                reversals.append(Reversal(change: .removeCheck(id)))
            }
        }
        return reversals
    }

    /// A refused registration does not renew a TTL, but an update that has arrived since then counts.
    private static func restoration(of former: LocalState.Check, over current: LocalState.Check?) -> Reversal
    {
        var check: LocalState.Check = former
        if let current, current.wasUpdated, current.value.span > 0, former.value.span > 0 {
            (check.value, check.updatedAt) = (former.value.withResult(of: current.value), current.updatedAt)
        }
        return Reversal(change: .register(nil, [check.value]), origin: check.origin, time: check.updatedAt)
    }
}

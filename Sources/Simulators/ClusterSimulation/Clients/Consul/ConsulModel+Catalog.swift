import Automata
import Coordination

// The model of nodes, services and checks.
extension ConsulModel {
    /// What a catalog operation of a transaction addresses.
    enum Target: Hashable {
        case node(String)
        case service(ConsulState.ID)
        case check(ConsulState.ID)

        init(_ place: PlaceOperation.Place) {
            switch place {
            case .node(let node): self = .node(node.name.lowercased())
            case .service(let service, let node): self = .service(ConsulState.ID(service.id, on: node))
            case .check(let check, let node): self = .check(ConsulState.ID(check.id, on: node))
            }
        }
    }

    func find(_ target: Target) -> (item: ConsulResponse.Item, modified: Int64)? {
        switch target {
        case .node(let name): state.nodes[name].map { (.node($0), $0.modified) }
        case .service(let id): state.services[id].map { (.service($0), $0.modified) }
        case .check(let id): state.checks[id].map { (.check($0), $0.modified) }
        }
    }

    // MARK: Registration

    mutating func onRegister(_ registration: CatalogRegistration) -> ConsulResponse {
        let node: String = registration.node.name
        for check in registration.checks where check.serviceID != registration.service?.id {
            guard hasService(of: check, on: node) else { return .notFound }
        }
        if !registration.keepsNode || state.nodes[node.lowercased()] == nil { set(.node(registration.node)) }
        if let service: CatalogService = registration.service { set(.service(service, on: node)) }
        for check in registration.checks { set(.check(check, on: node)) }
        return .done
    }

    private func hasService(of check: CatalogCheck, on node: String) -> Bool {
        check.serviceID.isEmpty || state.services[ConsulState.ID(check.serviceID, on: node)] != nil
    }

    private mutating func set(_ place: PlaceOperation.Place) {
        switch place {
        case .node(let node): setNode(ConsulState.Versioned(node).value)
        case .service(let service, let node):
            setService(ConsulState.Versioned(service).value, ConsulState.ID(service.id, on: node))
        case .check(let check, let node):
            setCheck(ConsulState.Versioned(check).value, ConsulState.ID(check.id, on: node))
        }
    }

    mutating func setNode(_ node: ConsulState.Node) {
        let name: String = node.name.lowercased()
        state.nodes[name] = .writing(node, over: state.nodes[name], at: revision)
    }

    mutating func setService(_ service: ConsulState.Service, _ id: ConsulState.ID) {
        state.services[id] = .writing(service, over: state.services[id], at: revision)
    }

    mutating func setCheck(_ check: ConsulState.Check, _ id: ConsulState.ID) {
        state.checks[id] = .writing(check, over: state.checks[id], at: revision)
        // The replicated clock may lag by one step, and a TTL must never end early.
        let lag: UInt64 = CatalogClock.mostAtOnce.nanoseconds / 1_000_000
        checkDeadlines[id] = check.ttlMillis == 0 || check.isCritical ? nil : clock + lag + check.ttlMillis
        if check.isCritical { endSessions(dependingOn: id) }
    }

    mutating func updateCheck(_ id: ConsulState.ID, status: String, output: String) -> ConsulResponse {
        guard var check: ConsulState.Check = state.checks[id]?.value else { return .notFound }
        (check.status, check.output) = (status, output)
        setCheck(check, id)
        return .done
    }

    // MARK: Deregistration

    mutating func removeNode(_ node: String) {
        state.nodes[node] = nil
        state.services = state.services.filter { $0.key.node != node }
        for id in state.checks.keys where id.node == node { removeCheck(id) }
        endSessions { $1.node == node }
    }

    mutating func removeService(_ service: ConsulState.ID) {
        state.services[service] = nil
        for (id, check) in state.checks where id.node == service.node && check.value.service == service.id {
            removeCheck(id)
        }
    }

    mutating func removeCheck(_ id: ConsulState.ID) {
        (state.checks[id], checkDeadlines[id]) = (nil, nil)
        endSessions(dependingOn: id)
    }

    private mutating func endSessions(dependingOn check: ConsulState.ID) {
        let count: Int = endSessions { $1.node == check.node && $1.checks.contains(check.id) }
        points[.sessionEndedByCheck, default: 0] += count
    }

    // MARK: Transactions

    /// - Parameter written: What the transaction has set so far. A later check-and-set compares with the
    ///   transaction's revision, even if the earlier operation changed nothing.
    mutating func perform(_ operation: PlaceOperation, after written: inout Set<Target>)
        throws(OperationRefusal) -> [ConsulResponse.Item]
    {
        let target = Target(operation.place)
        let index: Int64? = find(target).map { written.contains(target) ? revision : $0.modified }
        switch operation.verb {
        case .get: if index == nil { throw .absent }
        case .set, .setAtIndex:
            if operation.verb == .setAtIndex, Int64(operation.index) != index ?? 0 { throw .staleIndex }
            try requireOwners(of: operation.place)
            set(operation.place)
            written.insert(target)
        case .delete, .deleteAtIndex:
            if operation.verb == .deleteAtIndex, let index, index != operation.index { throw .staleIndex }
            switch target {
            case .node(let name): removeNode(name)
            case .service(let id): removeService(id)
            case .check(let id): removeCheck(id)
            }
        }
        return find(target).map { [$0.item] } ?? []
    }

    private func requireOwners(of place: PlaceOperation.Place) throws(OperationRefusal) {
        switch place {
        case .node: break
        case .service(_, let node): if state.nodes[node.lowercased()] == nil { throw .noNode }
        case .check(let check, let node):
            if state.nodes[node.lowercased()] == nil { throw .noNode }
            if !hasService(of: check, on: node) { throw .noService }
        }
    }
}

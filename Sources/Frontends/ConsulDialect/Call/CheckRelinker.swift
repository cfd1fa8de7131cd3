import Coordination

/// Keeps checks linked to a service that is registered again in another letter case.
///
/// Service IDs are case-insensitive, but the state machine links a check to its service by the exact spelling. That rule
/// cannot change, because all members must apply each command in the same way. The checks are therefore written once more,
/// which stores the new spelling in them. Deregistering the service then removes them, and their changes wake its watchers.
struct CheckRelinker: CallScoped {
    let call: ConsulCall

    /// Wraps `handler` so that it runs after the checks of the services that `command` registers are
    /// relinked.
    func relinkingChecks(after command: CatalogCommand, then handler: @escaping ConsulCall.OutcomeHandler)
        -> ConsulCall.OutcomeHandler
    {
        let services = command.registeredServices
        guard !services.isEmpty else { return handler }
        return { [self] outcome in
            let operations = try store.read { seen in
                try services.flatMap { try seen.all.relinkingOperations(for: $0.id, on: $0.node) }
            }
            return try relink(operations[...]) { try handler(outcome) }
        }
    }

    /// Submits one command per check, so that a check that has changed meanwhile does not block the others.
    /// Such a check needs no repair: every write of a check stores the current spelling.
    private func relink(
        _ operations: ArraySlice<PlaceOperation>, then finish: @escaping () throws -> ConsulAnswer?
    ) throws -> ConsulAnswer? {
        guard let operation = operations.first else { return try finish() }
        call.submit(.transaction([.place(operation)])) { [self] _ in
            try relink(operations.dropFirst(), then: finish)
        }
        endpoint.flush()
        return nil
    }
}

extension CatalogCommand {
    fileprivate var registeredServices: [(id: String, node: String)] {
        switch self {
        case .register(let registration): registration.service.map { [($0.id, registration.node.name)] } ?? []
        case .transaction(let operations):
            operations.compactMap { operation in
                guard case .place(let place) = operation, case .service(let service, let node) = place.place,
                    place.verb == .set || place.verb == .setAtIndex
                else { return nil }
                return (service.id, node)
            }
        default: []
        }
    }
}

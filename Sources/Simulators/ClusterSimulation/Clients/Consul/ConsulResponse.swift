import Coordination

/// The outcome of a Consul command in the terms of `ConsulState`, so that the model can construct it.
enum ConsulResponse: Equatable {
    enum Item: Equatable {
        case key([UInt8], ConsulState.Versioned<ConsulState.Key>)
        case node(ConsulState.Versioned<ConsulState.Node>)
        case service(ConsulState.Versioned<ConsulState.Service>)
        case check(ConsulState.Versioned<ConsulState.Check>)
    }

    case done
    case written(modifyIndex: Int64)
    case refusedKey(KeyRefusal)
    case results([Item])
    /// For each operation of the transaction, why it failed, or nil.
    case failures([OperationRefusal?])
    case session(ConsulState.Session)
    case refusedSession(SessionRefusal)
    case noSuchSession
    case notFound
    /// An outcome that no simulated request should have.
    case unexpected(CatalogOutcome)

    init(_ outcome: CatalogOutcome, of command: CatalogCommand) {
        switch (outcome, command) {
        case (.done(let index), .key(.put, _)): self = .written(modifyIndex: index)
        case (.done, _): self = .done
        case (.refusedKey(let refusal, _), _): self = .refusedKey(refusal)
        case (.transaction(let results), _): self = .results(results.map(Self.item))
        case (.failedTransaction(let failures), .transaction(let operations)):
            self = .failures(
                operations.indices.map { index in failures.first { $0.operation == index }?.refusal })
        case (.session(let session), _): self = .session(ConsulState.Session(session))
        case (.refusedSession(let refusal), _): self = .refusedSession(refusal)
        case (.noSuchSession, _): self = .noSuchSession
        case (.noSuchPlace, _): self = .notFound
        default: self = .unexpected(outcome)
        }
    }

    private static func item(_ result: TransactionResult) -> Item {
        switch result {
        case .key(let found): .key(found.key, ConsulState.Versioned(found.record))
        case .node(let node): .node(ConsulState.Versioned(node))
        case .service(let service): .service(ConsulState.Versioned(service))
        case .check(let check, _, _): .check(ConsulState.Versioned(check))
        }
    }
}

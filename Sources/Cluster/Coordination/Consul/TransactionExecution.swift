import Automata

/// Works out what a transaction comes to. What it changes of keys stands in a draft, and of places it is known to be possible.
struct TransactionExecution {
    private(set) var keys: KeyExecution
    private var places: PlaceDraft
    /// The results that the response budget has admitted, by operation.
    private var results: [[TransactionResult]] = []
    private(set) var failures: [CatalogOutcome.Failure] = []

    init(_ keys: KeyExecution, _ reader: CatalogReader, at revision: Int64) {
        self.keys = keys
        places = PlaceDraft(reader, at: revision)
    }

    /// All of them, also behind one that fails; the results count where none does.
    mutating func perform(
        _ operations: [TransactionOperation], into response: inout ResponseBudget,
        within allowance: WorkAllowance?
    ) throws {
        for (number, operation) in operations.enumerated() {
            try allowance?.spend()
            var found: [TransactionResult] = []
            do {
                switch operation {
                case .key(.getTree(let prefix)):
                    found = try keys.readTree(prefix, into: &response).map { .key($0) }
                case .key(let operation):
                    guard var result = try keys.perform(operation) else { break }
                    if !result.showsValue { result.record.value = [] }
                    if response.admit(bytes: result.key.count + result.record.value.count) {
                        found = [.key(result)]
                    }
                case .place(let operation): try places.perform(operation)
                }
            } catch let refusal as KeyRefusal {
                failures.append(.init(operation: number, refusal: .key(refusal)))
            } catch let refusal as OperationRefusal {
                failures.append(.init(operation: number, refusal: refusal))
            }
            results.append(found)
        }
    }

    /// Reads the result of the node, service or check operation at position `number`, if the response needs
    /// it.
    mutating func readResult(
        of operation: PlaceOperation, at number: Int, from reader: CatalogReader,
        into response: inout ResponseBudget
    ) throws {
        guard response.isOpen, let result = try reader.result(of: operation),
            response.admit(bytes: result.byteCount)
        else { return }
        results[number] = [result]
    }

    /// The outcome of a transaction in which no operation has failed.
    func outcome(within response: ResponseBudget) -> CatalogOutcome {
        response.isExceeded ? .responseTooLarge : .transaction(results.flatMap { $0 })
    }
}

extension CatalogSpace {
    public static func responseFits(_ payload: UnsafeRawBufferPointer, version: UInt8, in turn: Turn) throws
        -> Bool
    {
        guard case .transaction(let operations) = try CatalogCommand(decoding: payload, version: version),
            case .responseTooLarge = try CatalogReader(turn.transaction).outcome(
                of: operations, within: turn.allowance)
        else { return true }
        return false
    }

    mutating func onTransaction(
        _ operations: [TransactionOperation], in turn: inout Turn
    ) throws -> CatalogOutcome {
        var execution = TransactionExecution(
            execution(in: turn), CatalogReader(turn.transaction), at: turn.nextRevision)
        var response = turn.response
        defer { turn.response = response }
        try execution.perform(operations, into: &response, within: turn.allowance)
        guard execution.failures.isEmpty else { return .failedTransaction(execution.failures) }
        try commit(execution.keys.draft, in: &turn)
        for (number, operation) in operations.enumerated() {
            guard case .place(let operation) = operation else { continue }
            try write(operation, in: &turn)
            try execution.readResult(
                of: operation, at: number, from: CatalogReader(turn.transaction), into: &response)
        }
        return execution.outcome(within: response)
    }

    private mutating func write(_ operation: PlaceOperation, in turn: inout Turn) throws {
        switch (operation.verb, operation.place) {
        case (.get, _): break
        case (.set, .node(let node)), (.setAtIndex, .node(let node)):
            _ = try onRegister(CatalogRegistration(node), in: &turn)
        case (.set, .service(let service, let node)), (.setAtIndex, .service(let service, let node)):
            var registration = CatalogRegistration(CatalogNode(name: node, address: ""))
            (registration.keepsNode, registration.service) = (true, service)
            _ = try onRegister(registration, in: &turn)
        case (.set, .check(let check, let node)), (.setAtIndex, .check(let check, let node)):
            var registration = CatalogRegistration(CatalogNode(name: node, address: ""))
            (registration.keepsNode, registration.checks) = (true, [check])
            _ = try onRegister(registration, in: &turn)
        case (_, .node(let node)): _ = try onDeregister(node.name, service: nil, check: nil, in: &turn)
        case (_, .service(let service, let node)):
            _ = try onDeregister(node, service: service.id, check: nil, in: &turn)
        case (_, .check(let check, let node)):
            _ = try onDeregister(node, service: nil, check: check.id, in: &turn)
        }
    }
}

extension CatalogReader {
    /// Evaluates the operations without writing. The outcome is `.transaction`, `.failedTransaction` or
    /// `.responseTooLarge`.
    public func outcome(
        of operations: [TransactionOperation], budget: ResponseBudget = ResponseBudget(),
        within allowance: WorkAllowance? = nil
    ) throws -> CatalogOutcome {
        var execution = TransactionExecution(
            try KeyExecution(reading: reader, within: allowance), self,
            at: try LedgerReader(reader).revision() + 1)
        var response = budget
        try execution.perform(operations, into: &response, within: allowance)
        guard execution.failures.isEmpty else { return .failedTransaction(execution.failures) }
        for (number, operation) in operations.enumerated() {
            guard case .place(let operation) = operation else { continue }
            try execution.readResult(of: operation, at: number, from: self, into: &response)
        }
        return execution.outcome(within: response)
    }

    /// Nil for what was removed.
    fileprivate func result(of operation: PlaceOperation) throws -> TransactionResult? {
        guard ![.delete, .deleteAtIndex].contains(operation.verb) else { return nil }
        switch operation.place {
        case .node(let node): return try self.node(node.name).map { .node($0) }
        case .service(let service, let node):
            return try registeredService(service.id, on: node).map { .service($0) }
        case .check(let check, let node):
            guard let found = try registeredCheck(check.id, on: node) else { return nil }
            let service = try found.serviceID.isEmpty ? nil : registeredService(found.serviceID, on: node)
            return .check(found, on: node, of: service)
        }
    }
}

extension TransactionResult {
    /// The size of the stored data that the result holds.
    package var byteCount: Int {
        switch self {
        case .key(let result): result.key.count + result.record.value.count
        case .node(let node): node.tableValue.count
        case .service(let service): service.tableValue.count
        case .check(let check, _, let service): check.tableValue.count + (service?.tableValue.count ?? 0)
        }
    }
}

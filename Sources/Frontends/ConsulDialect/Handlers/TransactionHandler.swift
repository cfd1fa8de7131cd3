import Coordination
import NIOCore
import TextForms

/// `/v1/txn`. If any operation of a writing transaction is malformed or denied, nothing is submitted.
struct TransactionHandler: CallScoped {
    private static let mostOperations = 128
    /// Larger results are not encoded on the event loop.
    private static let mostInlineBytes: Int = 256 << 10
    private static let exceedsLimit: String =
        "exceeds the limit of \(ResponseBudget.defaultLimitBytes >> 20) MiB"

    let call: ConsulCall

    func handle() throws(ConsulFault) {
        let parsed: JSONValue
        do { parsed = try JSONReader.value(in: request.body) } catch {
            throw ConsulFault(.badRequest, "Failed to parse body: \(error)")
        }
        guard case .list(let elements) = parsed else {
            throw ConsulFault(
                .badRequest,
                "Failed to parse body: json: cannot unmarshal object into Go value of type api.TxnOps")
        }
        guard elements.count <= Self.mostOperations else {
            throw ConsulFault(
                .payloadTooLarge,
                "Transaction contains too many operations (\(elements.count) > \(Self.mostOperations))")
        }
        if !request.isRPC {
            try RequestSchema.transaction.refuseUnknownFields(in: parsed, as: "Failed to parse body")
        }
        var parts: [TransactionPart] = []
        for element in elements {
            for kind in ["KV", "Node", "Service", "Check"] {
                guard let value = element[kind], value != .null else { continue }
                try RequestFields(kind == "KV" ? value : value[kind] ?? .null).refuseEnterpriseFields()
                parts.append(
                    try kind == "KV" ? TransactionPart.key(value) : TransactionPart.place(kind, value))
            }
        }
        let writes = parts.contains(where: \.writes)
        if writes, try refuseDenied(&parts), checks.catchUpIfPossible() { return }
        let operations = parts.compactMap(\.operation)
        guard operations.count == parts.count, writes else { return try look(parts, writes: writes) }
        let rights = try store.rights()
        call.submit(.transaction(operations), requiring: try sizeLimit(of: operations)) { [self] outcome in
            switch outcome {
            case .transaction(let results): return response(with: results, for: rights)
            case .responseTooLarge:
                // Status 413 would tell clients that the request was rejected.
                throw ConsulFault(
                    "The transaction was applied, but its response \(Self.exceedsLimit); "
                        + "do not repeat it, and read the keys with GET /v1/kv")
            case .failedTransaction(let failures):
                let errors = failures.map {
                    ($0.operation, $0.refusal.message(for: operations[$0.operation]))
                }
                return Self.failure(.object(["Results": .null, "Errors": Self.json(errors)]))
            default: throw ConsulFault(unexpected: outcome)
            }
        }
    }

    /// A committed transaction cannot be taken back, so one that reads much has a precondition. It is tried on this member's
    /// store first, which spares the other members that work if it is refused.
    private func sizeLimit(of operations: [TransactionOperation]) throws(ConsulFault) -> [Precondition] {
        let readsTree: Bool = operations.contains { if case .key(.getTree) = $0 { true } else { false } }
        guard readsTree || operations.count(where: \.changesNothing) > 32 else { return [] }
        if case .responseTooLarge = try store.peek({ try $0.all.outcome(of: operations) }) {
            throw ConsulFault(LedgerRefusal.responseTooLarge)
        }
        return [.responseFits]
    }

    /// Returns the response of an applied transaction, or nil if it is large and the read pool encodes it.
    private func response(with results: [TransactionResult], for rights: AccessRights) -> ConsulAnswer? {
        let datacenter = datacenter
        let makeBody: @Sendable () -> JSONValue = {
            .object(["Results": Self.json(results, for: rights, in: datacenter), "Errors": .null])
        }
        guard
            results.count > Self.mostOperations
                || results.reduce(0, { $0 + $1.byteCount }) > Self.mostInlineBytes
        else { return .json(makeBody()) }
        let (kept, isPretty) = (NIOLoopBound(call, eventLoop: endpoint.eventLoop), request.isPretty)
        endpoint.server.reads.submit(for: ObjectIdentifier(call), deliveringTo: endpoint.eventLoop) {
            let encoded = makeBody().encoded(isPretty: isPretty)
            kept.eventLoop.execute {
                var answer = ConsulAnswer(body: .raw(encoded))
                answer.type = "application/json"
                kept.value.respond(answer)
                kept.value.endpoint.flush()
            }
        }
        return nil
    }

    /// Where anything may not be done nothing is, and only that is told. Returns whether that is so.
    private func refuseDenied(_ parts: inout [TransactionPart]) throws(ConsulFault) -> Bool {
        guard endpoint.server.access.settings.isOn else { return false }
        let denied = try store.read { seen in
            try parts.indices.filter { index in
                try parts[index].operation.map { try !seen.allows($0) } ?? false
            }
        }
        guard !denied.isEmpty else { return false }
        let errors = denied.map { ($0, "Permission denied") }
        for index in parts.indices {
            parts[index].operation = nil
            parts[index].fault = errors.first { $0.0 == index }?.1 ?? ""
        }
        return true
    }

    /// Nothing is to be written, as everything only reads or something is wrong already; what else fails is told as well.
    private func look(_ parts: [TransactionPart], writes: Bool) throws(ConsulFault) {
        let datacenter = datacenter
        try queryRunner.find { reader, allowance in
            // What may not be read is left out.
            let places = try parts.indices.filter {
                try parts[$0].operation.map { try reader.allows($0) } ?? false
            }
            let operations = places.map { parts[$0].operation! }
            var results: [TransactionResult] = []
            var failures: [CatalogOutcome.Failure] = []
            // A transaction with a malformed operation returns errors only.
            let budget: ResponseBudget = parts.allSatisfy(\.fault.isEmpty) ? ResponseBudget() : .unwanted
            switch try reader.all.outcome(of: operations, budget: budget, within: allowance) {
            case .transaction(let found): results = found
            case .failedTransaction(let found): failures = found
            default:
                throw ConsulFault(
                    .payloadTooLarge,
                    "The response of the read-only transaction \(Self.exceedsLimit); read fewer keys at once")
            }
            var errors = failures.map {
                (places[$0.operation], $0.refusal.message(for: operations[$0.operation]))
            }
            errors += parts.indices.filter { !parts[$0].fault.isEmpty }.map { ($0, parts[$0].fault) }
            errors.sort { $0.0 < $1.0 }
            var members: [JSONValue.Member] = [
                .init(
                    name: "Results",
                    value: errors.isEmpty ? Self.json(results, for: reader.rights, in: datacenter) : .null),
                .init(name: "Errors", value: errors.isEmpty ? .null : Self.json(errors)),
            ]
            if !writes {
                members += [
                    .init(name: "Index", value: .number(1)), .init(name: "LastContact", value: .number(0)),
                    .init(name: "KnownLeader", value: .flag(true)),
                    .init(name: "ConsistencyLevel", value: .text("")),
                    .init(name: "NotModified", value: .flag(false)),
                    .init(name: "Backend", value: .number(0)),
                ]
            }
            return Finding(
                answer: errors.isEmpty ? .json(.members(members)) : Self.failure(.members(members)), index: 1,
                changed: 1, watched: CatalogKind.key.range(of: []), tells: writes ? .nothing : .contact)
        }
    }

    private static func failure(_ value: JSONValue) -> ConsulAnswer {
        ConsulAnswer(status: .conflict, body: .json(value))
    }

    /// Whoever asks for a tree is told of those of its keys that he may read.
    private static func json(
        _ results: [TransactionResult], for rights: AccessRights, in datacenter: String
    ) -> JSONValue {
        let seen = results.filter { result in
            if case .key(let found) = result { rights.allows(.read, .key, found.key) } else { true }
        }
        return .list(
            seen.map { result in
                switch result {
                case .key(let found):
                    .object(["KV": KVReadHandler.json(found.key, found.record, showsValue: found.showsValue)])
                case .node(let node): .object(["Node": .node(node, in: datacenter)])
                case .service(let service): .object(["Service": .service(service, tellsNoTags: true)])
                case .check(let check, let node, let service):
                    .object(["Check": .check(check, on: node, of: service, tellsNoTags: true)])
                }
            })
    }

    private static func json(_ errors: [(place: Int, what: String)]) -> JSONValue {
        .list(errors.map { .object(["OpIndex": .number($0.place), "What": .text($0.what)]) })
    }
}

extension SeenCatalog {
    /// Whether the client may do it.
    fileprivate func allows(_ operation: TransactionOperation) throws -> Bool {
        switch operation {
        case .key(.deleteTree(let prefix)): return rights.allowsWriting(below: prefix)
        case .key(.getTree): return true
        case .key(let key): return rights.allows(key.changesNothing ? .read : .write, .key, key.key)
        case .place(let operation):
            let level: AccessRules.Level = operation.verb == .get ? .read : .write
            switch operation.place {
            case .node(let node): return rights.allows(level, .node, node.name)
            case .service(let service, let node):
                let known = try all.registeredService(service.id, on: node)
                // It may have another name than it is said to have.
                let names = [service.name, known?.name ?? "", service.destination ?? ""].filter {
                    !$0.isEmpty
                }
                return names.isEmpty
                    ? rights.allows(level, .service, "")
                    : names.allSatisfy { rights.allows(level, .service, $0) }
            case .check(let check, let node):
                let known = try all.registeredCheck(check.id, on: node)
                // It may be another service's than it is said to be.
                var ids = [known?.serviceID ?? check.serviceID]
                if !check.serviceID.isEmpty { ids.append(check.serviceID) }
                return try ids.allSatisfy { id in
                    try all.registeredService(id, on: node).map {
                        rights.allows(level, .service, $0.name)
                    } ?? rights.allows(level, .node, node)
                }
            }
        }
    }
}

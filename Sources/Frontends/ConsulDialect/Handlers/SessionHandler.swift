import Automata
import Coordination
import TextForms

/// `/v1/session/`. Creating, renewing or destroying a session needs `session:write` on its node.
struct SessionHandler: CallScoped {
    let call: ConsulCall

    func create() throws(ConsulFault) {
        var wanted: JSONValue = .object([:])
        if !request.body.isEmpty {
            do { wanted = try JSONReader.value(in: request.body) } catch {
                throw ConsulFault(.badRequest, "Request decode failed: \(error)")
            }
            guard case .members = wanted else {
                throw ConsulFault(
                    .badRequest,
                    "Request decode failed: json: cannot unmarshal \(wanted.kind) into Go value of type struct "
                        + "{ LockDelay interface {}; *structs.Alias }")
            }
        }
        if !request.isRPC { try RequestSchema.session.refuseUnknownFields(in: wanted) }
        let fields = RequestFields(wanted)
        var session = CatalogSession(node: nodeName)
        session.name = try fields.text("Name") ?? ""
        if let node = try fields.text("Node"), !node.isEmpty { session.node = node }
        if let delay = try Self.lockDelay(wanted["LockDelay"]) { session.lockDelay = delay }
        try takeSpan(try fields.text("TTL") ?? "", &session)
        switch try fields.text("Behavior") ?? "" {
        case "", "release": break
        case "delete": session.behavior = .delete
        case let other: throw ConsulFault("Invalid Behavior setting '\(other)'")
        }
        try takeChecks(fields, &session)
        try store.rights().demand(.write, .session, session.node)
        let id = UniqueID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max))
        call.submit(.createSession(id, session)) { outcome in
            switch outcome {
            case .refusedSession(.noNode): throw ConsulFault("apply failed: Missing node registration")
            case .refusedSession(.noCheck(let check)):
                throw ConsulFault("apply failed: Missing check '\(check)' registration")
            case .refusedSession(.criticalCheck(let check)):
                throw ConsulFault("apply failed: Check '\(check)' is in critical state")
            default: return .json(.object(["ID": .text("\(id)")]))
            }
        }
    }

    /// A small number means seconds.
    private static func lockDelay(_ value: JSONValue?) throws(ConsulFault) -> TimeSpan? {
        switch value {
        case .number(let text):
            guard let number = Double(text), number >= 0, number < 1e18 else { break }
            return number < 1000
                ? .milliseconds(UInt64(number * 1000)) : TimeSpan(nanoseconds: UInt64(number))
        case .text(let text):
            guard let span = GoDuration.nanoseconds(text) else {
                throw ConsulFault(.badRequest, "Request decode failed: time: invalid duration \"\(text)\"")
            }
            return TimeSpan(nanoseconds: UInt64(max(0, span)))
        case nil, .null: return nil
        default: break
        }
        throw ConsulFault(.badRequest, "Request decode failed: LockDelay is not a duration")
    }

    private func takeSpan(_ text: String, _ session: inout CatalogSession) throws(ConsulFault) {
        guard !text.isEmpty else { return }
        guard let span = GoDuration.nanoseconds(text) else {
            throw ConsulFault("Session TTL '\(text)' invalid: time: invalid duration \"\(text)\"")
        }
        session.ttl = text
        guard span != 0 else { return }
        // Patroni looks for these words.
        guard (10_000_000_000...86_400_000_000_000).contains(span) else {
            throw ConsulFault("Invalid Session TTL '\(span)', must be between [10s=24h0m0s]")
        }
        session.span = CatalogSession.span(forTTLMilliseconds: UInt64(span / 1_000_000))
    }

    /// Where nothing is said it depends on its node being there.
    private func takeChecks(_ fields: RequestFields, _ session: inout CatalogSession) throws(ConsulFault) {
        let own = MemberNodes.check
        let (node, older) = (try fields.texts("NodeChecks"), try fields.texts("Checks"))
        session.nodeChecks = ((node ?? (older?.isEmpty == true ? [] : [own])) + (older ?? []))
            .distinctByBytes()
        if case .list(let checks)? = fields.value["ServiceChecks"] {
            session.serviceChecks = checks.map { check in
                func part(_ name: String) -> String {
                    if case .text(let text)? = check[name] { text } else { "" }
                }
                return .init(id: part("ID"), namespace: part("Namespace"))
            }
        }
    }

    /// Nil where the text is as long as one and is none.
    private func id(_ text: String, _ prefix: String = "") throws(ConsulFault) -> UniqueID? {
        guard !text.isEmpty else { throw ConsulFault(.badRequest, "Missing session") }
        guard text.utf8.count == 36 else {
            throw ConsulFault(prefix + "failed session lookup: index error: UUID must be 36 characters")
        }
        return UniqueID(text)
    }

    func destroy(_ text: String) throws(ConsulFault) {
        guard let id = try id(text, "apply failed: ") else { return call.respond(.json(.flag(true))) }
        try demandWriting(id)
        call.submit(.endSession(id)) { _ in .json(.flag(true)) }
    }

    private func demandWriting(_ id: UniqueID) throws(ConsulFault) {
        guard endpoint.server.access.settings.isOn else { return }
        try store.read { seen in
            if let session = try seen.all.session(id) {
                try seen.rights.demand(.write, .session, session.node)
            }
        }
    }

    func renew(_ text: String) throws(ConsulFault) {
        let missing = ConsulFault(.notFound, "Session id '\(text)' not found")
        guard let id = try id(text) else { throw missing }
        try demandWriting(id)
        if endpoint.server.settings.authorizer.traffic.endingSessions.contains(.consul(id)) { throw missing }
        call.submit(.renewSession(id)) { [isPretty = request.isPretty] outcome in
            guard case .session(let session) = outcome else { throw missing }
            return try Self.list([(id, session)], isPretty: isPretty, within: .unlimited)
        }
    }

    func show(_ text: String) throws(ConsulFault) {
        let id: UniqueID?
        do { id = try self.id(text) } catch {
            var fault = error
            fault.isOfRead = error.status == .internalServerError
            throw fault
        }
        try queryRunner.find { [isPretty = request.isPretty] reader, _ in
            let session = try id.flatMap { try reader.session($0) }
            let found: [(id: UniqueID, session: CatalogSession)] =
                if let id, let session { [(id, session)] } else { [] }
            let index = try reader.all.sessionsIndex()
            return Finding(
                answer: try Self.list(found, isPretty: isPretty, within: reader.budget), index: index,
                changed: session?.created ?? index,
                watched: id.map(CatalogKind.session.one) ?? CatalogKind.session.range(of: []))
        }
    }

    /// - Parameter node: nil for the sessions of all nodes.
    func list(of node: String?) throws(ConsulFault) {
        let isPretty: Bool = request.isPretty
        try queryRunner.find { reader, _ in
            let index = try reader.all.sessionsIndex()
            let list: ListResponse = ListResponse(within: reader.budget)
            try reader.visitSessions(of: node) { try list.next().session($0, $1) }
            return Finding(
                answer: try list.answer(isPretty: isPretty), index: index, changed: index,
                watched: CatalogKind.session.range(of: []))
        }
    }

    private static func list(
        _ sessions: [(id: UniqueID, session: CatalogSession)], isPretty: Bool, within budget: RequestBudget
    ) throws -> ConsulAnswer {
        let list: ListResponse = ListResponse(within: budget)
        for (id, session) in sessions { try SessionRow.with(session) { try list.next().session(id, $0) } }
        return try list.answer(isPretty: isPretty)
    }
}

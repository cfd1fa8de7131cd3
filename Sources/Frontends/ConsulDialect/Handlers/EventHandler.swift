import Coordination
import Serf

/// `/v1/event/`: user events. An event is stored before it is gossiped.
struct EventHandler: CallScoped {
    private static let mostPayload = 512
    /// The event by which `consul exec` reaches the agents.
    private static let execEvent: String = "_rexec"

    let call: ConsulCall

    func fire(_ name: String) throws(ConsulFault) {
        guard !name.isEmpty else { throw ConsulFault(.badRequest, "Missing name") }
        var event = CatalogEvent(name: name, chance: .random(in: 0...UInt64.max))
        event.payload = request.body
        func filter(_ parameter: String) -> String { request.query.values(parameter).first ?? "" }
        (event.nodeFilter, event.serviceFilter, event.tagFilter) =
            (filter("node"), filter("service"), filter("tag"))
        guard event.tagFilter.isEmpty || !event.serviceFilter.isEmpty else {
            throw ConsulFault("Cannot provide tag filter without service filter")
        }
        for (kind, text) in [
            ("node", event.nodeFilter), ("service", event.serviceFilter), ("tag", event.tagFilter),
        ] {
            try runner.charge(units: Pattern.compilationUnits(of: text))
            do { _ = try Pattern(text) } catch { throw ConsulFault("Invalid \(kind) filter: \(error.text)") }
        }
        guard request.body.count <= Self.mostPayload else {
            throw ConsulFault(
                "1 error occurred:\n\t* error broadcasting event to segment \"\": user event exceeds configured limit of "
                    + "\(Self.mostPayload) bytes before encoding\n\n")
        }
        try store.rights().demand(.write, .event, name)
        // HashiCorp's agent has already told its client the ID.
        let chosenID = UniqueID(filter("id"))
        guard
            event.gossiped(as: event.id).isWithinLimit
                || endpoint.server.gossip?.members.contains(where: \.isClientAgent) != true
        else {
            throw ConsulFault("user event exceeds the limit of \(UserEvent.maxBytes) bytes after encoding")
        }
        call.submit(.fire(event)) { [gossip = endpoint.server.gossip] outcome in
            guard case .event(let event) = outcome else { throw ConsulFault(unexpected: outcome) }
            gossip?.fire(event.gossiped(as: chosenID ?? event.id))
            return .json(Self.json(event, time: 0))
        }
    }

    /// Those that are for this node.
    func list() throws(ConsulFault) {
        let name = request.query.values("name").first ?? ""
        let node = nodeName
        // HashiCorp's watch drops its index after an error, and relies on a restarted agent having forgotten its events.
        // A client that keeps its index still gets those that it has missed.
        let known = Int64(clamping: try ReadOptions(request.query).index)
        let serverStart: Int64? = caller.agent == nil ? endpoint.server.eventIndexAtStart : nil
        try queryRunner.find { reader, _ in
            let start: Int64 = try serverStart ?? reader.all.node(node)?.created ?? .max
            let hiddenThrough: Int64 = min(start, known > 0 ? known : .max)
            let services = try reader.all.services(of: node)
            let events = try reader.events().filter {
                try (name.isEmpty || $0.name.utf8.elementsEqual(name.utf8)) && $0.name != Self.execEvent
                    && Self.isMeant($0, for: node, with: services, within: reader.budget)
            }
            let index = events.last?.index ?? 0
            let listed: [CatalogEvent] = events.filter { $0.index > hiddenThrough }
            let watched =
                name.isEmpty ? CatalogKind.event.range(of: []) : CatalogKind.event.name(Array(name.utf8))
            // Lamport's time of the first is 2, as agents have said something before.
            return Finding(
                answer: .json(.list(listed.map { Self.json($0, time: $0.number + 1) })), index: index,
                changed: index, watched: watched, tells: .index)
        }
    }

    private static func isMeant(
        _ event: CatalogEvent, for node: String, with services: [CatalogService], within budget: RequestBudget
    ) throws -> Bool {
        func matcher(_ text: String) throws -> (String) throws -> Bool {
            guard !text.isEmpty else { return { _ in true } }
            try budget.charge(units: Pattern.compilationUnits(of: text))
            let pattern = try? Pattern(text)
            return { try pattern?.isFound(in: $0, within: budget) ?? false }
        }
        guard try matcher(event.nodeFilter)(node) else { return false }
        guard !event.serviceFilter.isEmpty else { return true }
        let (matchesName, matchesTag) = (try matcher(event.serviceFilter), try matcher(event.tagFilter))
        // A service that its agent registers again, as after a restart, must not bring earlier events back.
        return try services.contains { service in
            try service.created < event.index && matchesName(service.name)
                && (event.tagFilter.isEmpty || (service.tags ?? []).contains(where: matchesTag))
        }
    }

    private static func json(_ event: CatalogEvent, time: Int64) -> JSONValue {
        .object([
            "ID": .text("\(event.id)"), "Name": .text(event.name),
            "Payload": event.payload.isEmpty ? .null : .bytes(event.payload),
            "NodeFilter": .text(event.nodeFilter), "ServiceFilter": .text(event.serviceFilter),
            "TagFilter": .text(event.tagFilter), "Version": .number(1), "LTime": .number(time),
        ])
    }
}

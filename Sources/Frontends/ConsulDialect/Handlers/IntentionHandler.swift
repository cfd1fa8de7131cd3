import Coordination

/// `/v1/connect/intentions`: which services may connect to which. A pair of services has at most one intention.
struct IntentionHandler: CallScoped {
    private static let everybody = "*"

    let call: ConsulCall

    /// The more exactly both are named, the more it counts.
    private static func precedence(_ source: String, _ destination: String) -> Int {
        (destination == everybody ? 5 : 8) + (source == everybody ? 0 : 1)
    }

    private static func name(_ source: String, _ destination: String) -> String {
        "\(destination)\0\(source)"
    }

    private static func json(_ document: CatalogDocument) -> JSONValue {
        guard case .members(let members) = JSONValue.kept(document) else { return .null }
        return .members(members + JSONValue.versions(of: document))
    }

    private static func text(_ value: JSONValue, _ name: String) -> String {
        if case .text(let text)? = value[name] { text } else { "" }
    }

    func handle(_ route: OperatorRoute) throws(ConsulFault) {
        let pair = (
            request.query.values("source").first ?? "", request.query.values("destination").first ?? ""
        )
        switch (route, request.method) {
        case (.intentions, .GET): try showIntentions()
        case (.intentions, _): try putIntention(pair, isNew: true)
        case (.exactIntention, .PUT): try putIntention(pair, isNew: false)
        case (.exactIntention, .GET):
            try store.rights().demand(.read, .intentions, pair.1)
            try showIntention { try $0.document(.intention, Self.name(pair.0, pair.1)) }
        case (.exactIntention, _):
            try removeIntention { try $0.document(.intention, Self.name(pair.0, pair.1)) }
        case (.intention(let id), .GET): try showIntention { try $0.document(.intention, alias: id) }
        case (.intention(let id), .DELETE): try removeIntention { try $0.document(.intention, alias: id) }
        case (.intention(let id), _): try putIntention(pair, isNew: false, id: id)
        case (.checkIntention, _): try checkIntention(pair)
        default: try matchIntentions()
        }
    }

    private func showIntentions() throws(ConsulFault) {
        let (filter, node) = (try queryRunner.filter(of: .null), nodeName)
        try queryRunner.find { reader, _ in
            let found = try reader.all.documents(.intention).map(Self.json).filter { intention in
                ["SourceName", "DestinationName"].contains { name in
                    reader.rights.allows(.read, .intentions, Self.text(intention, name))
                }
            }
            return try Finding(
                .json(.list(try filter.select(found, in: reader))), ofProxies: .intention, node, in: reader)
        }
    }

    private func showIntention(
        _ document: @escaping @Sendable (CatalogReader) throws -> CatalogDocument?
    ) throws(ConsulFault) {
        let node = nodeName
        try queryRunner.find { reader, _ in
            let answer = try document(reader.all).map { document in
                let intention = Self.json(document)
                try reader.rights.demand(.read, .intentions, Self.text(intention, "DestinationName"))
                return ConsulAnswer.json(intention)
            }
            let missing = ConsulAnswer(ConsulFault(.notFound, "Intention not found"))
            return try Finding(answer ?? missing, ofProxies: .intention, node, in: reader)
        }
    }

    private func removeIntention(
        _ document: (CatalogReader) throws -> CatalogDocument?
    ) throws(ConsulFault) {
        guard let known = try store.read({ try document($0.all) }) else {
            return call.respond(.json(.flag(true)))
        }
        try store.rights().demand(.write, .intentions, Self.text(.kept(known), "DestinationName"))
        documents.remove(.intention, known.name)
    }

    private func putIntention(_ pair: (String, String), isNew: Bool, id: String? = nil) throws(ConsulFault) {
        let fields = try request.fields()
        let source = pair.0.isEmpty ? try fields.text("SourceName") ?? "" : pair.0
        let destination = pair.1.isEmpty ? try fields.text("DestinationName") ?? "" : pair.1
        guard !source.isEmpty, !destination.isEmpty else {
            throw ConsulFault(.badRequest, "Both source and destination must be set")
        }
        try store.rights().demand(.write, .intentions, destination)
        let action = try fields.text("Action") ?? ""
        let permissions = fields.value["Permissions"] ?? .null
        guard ["allow", "deny"].contains(action) || action.isEmpty && permissions != .null else {
            throw ConsulFault("Action must be set to 'allow' or 'deny'")
        }
        let name = Self.name(source, destination)
        let known = try store.read { try $0.all.document(.intention, name) }
        if isNew, let known {
            throw ConsulFault("duplicate intention found: \(source) => \(destination) (ID: \(known.alias))")
        }
        if let id, known?.alias != id {
            throw ConsulFault(
                .badRequest, "no intention from \(source) to \(destination) has this ID; create a new one")
        }
        let id = known?.alias ?? AccessToken.newID()
        let time = JSONValue.text(Timestamp.text(Timestamp.now))
        var members: [JSONValue.Member] = [
            .init(name: "ID", value: .text(id)),
            .init(name: "Description", value: .text(try fields.text("Description") ?? "")),
            .init(name: "SourceNS", value: .text("default")), .init(name: "SourceName", value: .text(source)),
            .init(name: "DestinationNS", value: .text("default")),
            .init(name: "DestinationName", value: .text(destination)),
            .init(name: "SourceType", value: .text("consul")), .init(name: "Action", value: .text(action)),
            .init(name: "Meta", value: fields.value["Meta"] ?? .object([:])),
            .init(name: "Precedence", value: .number(Self.precedence(source, destination))),
            .init(name: "CreatedAt", value: known.flatMap { JSONValue.kept($0)["CreatedAt"] } ?? time),
            .init(name: "UpdatedAt", value: time),
        ]
        if permissions != .null { members.append(.init(name: "Permissions", value: permissions)) }
        var document = CatalogDocument(.intention, name, json: .members(members))
        document.alias = id
        documents.change([.put(document, index: isNew ? 0 : nil)]) { _ in
            ConsulAnswer(ConsulFault("a concurrent request created this intention"))
        } _: { _, _ in
            .json(isNew ? .object(["ID": .text(id)]) : .flag(true))
        }
    }

    /// Those that concern a service, the one that counts first.
    private static func matching(_ name: String, _ field: String, in reader: SeenCatalog) throws
        -> [JSONValue]
    {
        func rank(_ intention: JSONValue) -> Int {
            if case .number(let text)? = intention["Precedence"] { Int(text) ?? 0 } else { 0 }
        }
        return try reader.all.documents(.intention).map(json)
            .filter { [name, everybody].contains(text($0, field)) }.sorted { rank($0) > rank($1) }
    }

    private func checkIntention(_ pair: (String, String)) throws(ConsulFault) {
        let settings = endpoint.server.access.settings
        let standard = !settings.isOn || settings.allowsByDefault
        try store.rights().demand(.read, .intentions, pair.1)
        try store.inspectAsRequested { reader in
            let found = try Self.matching(pair.1, "DestinationName", in: reader).first {
                [pair.0, Self.everybody].contains(Self.text($0, "SourceName"))
            }
            let isAllowed = found.map { Self.text($0, "Action") == "allow" } ?? standard
            return .json(.object(["Allowed": .flag(isAllowed)]))
        }
    }

    private func matchIntentions() throws(ConsulFault) {
        let (names, node) = (request.query.values("name"), nodeName)
        guard let by = request.query.values("by").first, ["source", "destination"].contains(by) else {
            throw ConsulFault(.badRequest, "required query parameter 'by' not set")
        }
        guard !names.isEmpty else {
            throw ConsulFault(.badRequest, "required query parameter 'name' not set")
        }
        for name in names { try store.rights().demand(.read, .intentions, name) }
        try queryRunner.find { reader, _ in
            let found = try names.map { name in
                JSONValue.Member(
                    name: name,
                    value: .list(
                        try Self.matching(name, by == "source" ? "SourceName" : "DestinationName", in: reader)
                    ))
            }
            return try Finding(.json(.members(found)), ofProxies: .intention, node, in: reader)
        }
    }
}

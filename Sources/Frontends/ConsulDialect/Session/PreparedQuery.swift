import Coordination
import TextForms

/// What a query that is kept asks, as `/v1/query` tells it.
struct PreparedQuery: Sendable {
    /// With every field, in order, but for those that the catalog keeps beside it.
    private(set) var definition: JSONValue
    /// How long name servers may remember its answers.
    let seconds: UInt32
    /// With whose rights it is answered; empty for those of whoever asks.
    let token: String

    /// Reads what a client has written.
    init(_ fields: RequestFields) throws(ConsulFault) {
        let service = RequestFields(fields.value["Service"] ?? .null)
        let template = RequestFields(fields.value["Template"] ?? .null)
        let failover = RequestFields(service.value["Failover"] ?? .null)
        let ttl = try RequestFields(fields.value["DNS"] ?? .null).text("TTL") ?? ""
        func invalid(_ text: String) -> ConsulFault { ConsulFault("Invalid prepared query: \(text)") }
        guard let name = try service.text("Service"), !name.isEmpty else {
            throw invalid("Must provide a Service name to query")
        }
        guard ttl.isEmpty || GoDuration.nanoseconds(ttl).map({ $0 >= 0 }) == true else {
            throw invalid("Bad DNS TTL '\(ttl)'")
        }
        let (kind, pattern) = (try template.text("Type") ?? "", try template.text("Regexp") ?? "")
        guard ["", Self.byPrefix].contains(kind) else { throw invalid("Bad Template.Type '\(kind)'") }
        if !pattern.isEmpty {
            do { _ = try Pattern(pattern) } catch { throw invalid("Bad format for regexp: \(error.text)") }
        }
        func texts(_ fields: RequestFields, _ name: String) throws(ConsulFault) -> JSONValue {
            try fields.texts(name).map { .texts($0) } ?? .null
        }
        definition = .object([
            "Template": .object([
                "Type": .text(kind), "Regexp": .text(pattern),
                "RemoveEmptyTags": .flag(template.value["RemoveEmptyTags"] == .flag(true)),
            ]),
            "Service": .object([
                "Service": .text(name),
                "Failover": .object([
                    "NearestN": .number(try failover.number("NearestN") ?? 0),
                    "Datacenters": try texts(failover, "Datacenters"),
                ]),
                "OnlyPassing": .flag(service.value["OnlyPassing"] == .flag(true)),
                "IgnoreCheckIDs": try texts(service, "IgnoreCheckIDs"),
                "Near": .text(try service.text("Near") ?? ""), "Tags": try texts(service, "Tags"),
                "NodeMeta": try service.pairs("NodeMeta").map { .pairs($0) } ?? .null,
                "ServiceMeta": try service.pairs("ServiceMeta").map { .pairs($0) } ?? .null,
                "Connect": .flag(service.value["Connect"] == .flag(true)),
            ]), "DNS": .object(["TTL": .text(ttl)]),
        ])
        token = try fields.text("Token") ?? ""
        seconds = Self.seconds(ttl)
    }

    /// Reads a stored query for execution. A template is filled in for this name.
    init(_ kept: CatalogQuery, askedAs name: String, within budget: RequestBudget) throws {
        self.init(kept)
        if kept.isTemplate { try fill(with: name, behind: kept.name, within: budget) }
    }

    /// Reads what the catalog keeps.
    init(_ kept: CatalogQuery) {
        let whole = (try? JSONReader.value(in: Array(kept.definition.utf8))) ?? .null
        if case .text(let secret)? = whole["Token"] { token = secret } else { token = "" }
        definition = whole
        if case .members(let members) = whole {
            definition = .members(members.filter { $0.name != "Token" })
        }
        if case .text(let ttl)? = definition["DNS"]?["TTL"] {
            seconds = Self.seconds(ttl)
        } else {
            seconds = 0
        }
    }

    /// As the catalog keeps it.
    var kept: JSONValue {
        guard !token.isEmpty, case .members(let members) = definition else { return definition }
        return .members(members + [.init(name: "Token", value: .text(token))])
    }

    static let byPrefix = "name_prefix_match"

    var isTemplate: Bool { definition["Template"]?["Type"] == .text(Self.byPrefix) }

    /// The query's own TTL, or else that of its service.
    func ttl(default settings: DNSSettings) -> UInt32 {
        guard definition["DNS"]?["TTL"] == .text(""),
            case .text(let name)? = definition["Service"]?["Service"]
        else { return seconds }
        return settings.ttl(ofService: name)
    }

    private static func seconds(_ span: String) -> UInt32 {
        UInt32(clamping: (GoDuration.nanoseconds(span) ?? 0) / 1_000_000_000)
    }

    // MARK: Templates

    private mutating func fill(with name: String, behind prefix: String, within budget: RequestBudget) throws
    {
        guard case .members(let members) = definition else { return }
        var groups: [String] = []
        if case .text(let pattern)? = definition["Template"]?["Regexp"], !pattern.isEmpty {
            try budget.charge(units: Pattern.compilationUnits(of: pattern))
            groups = try (try? Pattern(pattern))?.groups(in: name, within: budget) ?? []
        }
        let values = [
            "name.full": name, "name.prefix": prefix, "name.suffix": String(name.dropFirst(prefix.count)),
            "agent.segment": "",
        ]
        func filled(_ text: String) throws -> String {
            var (result, rest) = ("", text[...])
            while let start = rest.firstRange(of: "${"),
                let end = rest[start.upperBound...].firstIndex(of: "}")
            {
                // No placeholder expands to more than the whole name.
                try budget.charge(bytes: name.utf8.count)
                result += rest[..<start.lowerBound]
                let word = rest[start.upperBound..<end].filter { $0 != " " }
                if word.hasPrefix("match("), word.hasSuffix(")"),
                    let number = Int(word.dropFirst(6).dropLast())
                {
                    result += groups.indices.contains(number) ? groups[number] : ""
                } else {
                    result += values[word] ?? ""
                }
                rest = rest[rest.index(after: end)...]
            }
            return result + rest
        }
        func filled(_ value: JSONValue) throws -> JSONValue {
            switch value {
            case .text(let text): .text(try filled(text))
            case .list(let values): .list(try values.map { try filled($0) })
            case .members(let members):
                .members(try members.map { .init(name: $0.name, value: try filled($0.value)) })
            default: value
            }
        }
        let isWithoutEmpty = definition["Template"]?["RemoveEmptyTags"] == .flag(true)
        definition = .members(
            try members.map { member in
                guard member.name == "Service", case .members(let fields) = try filled(member.value) else {
                    return member
                }
                return .init(
                    name: member.name,
                    value: .members(
                        fields.map { field in
                            guard isWithoutEmpty, field.name == "Tags", case .list(let tags) = field.value
                            else {
                                return field
                            }
                            return .init(name: field.name, value: .list(tags.filter { $0 != .text("") }))
                        }))
            })
    }

    // MARK: Asking

    private func text(_ name: String) -> String {
        if case .text(let text)? = definition["Service"]?[name] { text } else { "" }
    }

    private func texts(_ name: String) -> [String] {
        guard case .list(let values)? = definition["Service"]?[name] else { return [] }
        return values.compactMap { if case .text(let text) = $0 { text } else { nil } }
    }

    private func pairs(_ name: String) -> [CatalogPair] {
        guard case .members(let members)? = definition["Service"]?[name] else { return [] }
        return members.compactMap {
            if case .text(let text) = $0.value { CatalogPair($0.name, text) } else { nil }
        }
    }

    var service: String { text("Service") }

    /// Those that are well enough, in an order by chance but for a node that is to stand first.
    ///
    /// - Parameter own: the node that is meant by `_agent`.
    func instances(in reader: SeenCatalog, near: String? = nil, own: String) throws -> [ServiceInstance] {
        let onlyPassing = definition["Service"]?["OnlyPassing"] == .flag(true)
        let ignored = texts("IgnoreCheckIDs")
        let wanted = texts("Tags").filter { !$0.hasPrefix("!") }
        let unwanted = texts("Tags").filter { $0.hasPrefix("!") }.map { String($0.dropFirst()) }
        let (nodeMeta, serviceMeta) = (pairs("NodeMeta"), pairs("ServiceMeta"))
        let excluded = Set(unwanted.map(CatalogNames.identity(of:)))
        let found = try reader.instances(of: service).filter { instance in
            var comparisons = 16 * wanted.count + ignored.count * instance.checks.count
            comparisons += nodeMeta.count * (instance.node.meta?.count ?? 0)
            comparisons += serviceMeta.count * (instance.service.meta?.count ?? 0)
            try reader.budget.charge(steps: comparisons)
            let tags = excluded.isEmpty ? [] : instance.service.tags ?? []
            return instance.service.has(tags: wanted)
                && excluded.isDisjoint(with: tags.map(CatalogNames.identity(of:)))
                && instance.node.has(nodeMeta)
                && serviceMeta.allSatisfy { (instance.service.meta ?? []).contains($0) }
                && instance.isWell(onlyPassing: onlyPassing, ignoring: ignored)
        }.shuffled()
        let first = near ?? text("Near")
        let name = first == "_agent" ? own : first
        return found.filter { $0.node.name == name } + found.filter { $0.node.name != name }
    }
}

extension AccessDesk {
    /// What the query may see that has a token of its own.
    func reader(for query: PreparedQuery, of reader: SeenCatalog) throws -> SeenCatalog {
        guard !query.token.isEmpty else { return reader }
        var reader = reader
        reader.rights = try rights(of: query.token, in: reader.all)
        return reader
    }
}

import ConsulDialect

/// Makes the catalog agree with the services and checks in the configuration. Its methods block.
struct RegistrationSync {
    typealias Item = AgentDefinition.Item

    struct Outcome {
        var removed: Int = 0
        /// The requests that the cluster has refused.
        var refusals: [String] = []
        /// Set if the cluster was unavailable, so that the work is incomplete and should be repeated.
        var interruption: String?
    }

    var record: RegistrationRecord
    /// The definitions that this process has registered. Registering them again keeps the status of their checks.
    private var registered: Set<Item> = []

    init(_ record: RegistrationRecord) { self.record = record }

    /// Registers before it deregisters, so that a service whose check is replaced is never without a check.
    mutating func apply(_ services: ConfiguredServices, through api: LocalAgentAPI, warn: (String) -> Void)
        -> Outcome
    {
        var outcome: Outcome = Outcome()
        let previous: [Item: RegistrationRecord.Origin] = record.items
        // Items are recorded first, so that a crash cannot leave a registration that no restart would remove.
        for definition in services.definitions {
            for item in definition.items {
                record.items[item] = RegistrationRecord.Origin(
                    definition: definition.item, token: definition.token)
            }
        }
        save(warn)
        defer { save(warn) }
        var refused: Set<Item> = []
        for definition in services.definitions {
            do {
                try api.register(
                    definition, keepsStatus: registered.contains(definition.item),
                    token: definition.token.isEmpty ? services.token : definition.token)
                registered.insert(definition.item)
            } catch {
                guard !error.isTransient else {
                    outcome.interruption = error.reason
                    return outcome
                }
                outcome.refusals.append("cannot register \(definition.item.label): \(error.reason)")
                refused.insert(definition.item)
                if let service = definition.service { refused.insert(service) }
                for item in definition.items { record.items[item] = previous[item] }
            }
        }
        // An invalid definition may be that of any recorded item.
        if services.errors.isEmpty { removeObsolete(services, sparing: refused, through: api, &outcome) }
        return outcome
    }

    /// - Parameter refused: the definitions whose new version was refused. They keep their old checks.
    private mutating func removeObsolete(
        _ services: ConfiguredServices, sparing refused: Set<Item>, through api: LocalAgentAPI,
        _ outcome: inout Outcome
    ) {
        let wanted: Set<Item> = services.items
        let obsolete: [Item: RegistrationRecord.Origin] = record.items.filter { item, origin in
            !wanted.contains(item)
                && !(refused.contains(origin.definition) && wanted.contains(origin.definition))
        }
        // A failing service that lost its checks first would look healthy until it is removed.
        for kind in [Item.Kind.service, .check] {
            for (item, origin) in obsolete where item.kind == kind {
                do {
                    try deregister(item, token: origin.token, fallback: services.token, through: api)
                    record.items[item] = nil
                    registered.remove(item)
                    outcome.removed += 1
                } catch {
                    guard !error.isTransient else {
                        outcome.interruption = error.reason
                        return
                    }
                    outcome.refusals.append("cannot deregister \(item.label): \(error.reason)")
                }
            }
        }
    }

    /// The token of a service that is retired has often been deleted too, so the fallback is tried after it.
    private func deregister(_ item: Item, token: String, fallback: String, through api: LocalAgentAPI)
        throws(LocalAgentAPI.Failure)
    {
        do { try api.deregister(item, token: token.isEmpty ? fallback : token) } catch {
            guard error.status == 403, !token.isEmpty else { throw error }
            try api.deregister(item, token: fallback)
        }
    }

    private mutating func save(_ warn: (String) -> Void) {
        do { try record.save() } catch {
            warn(
                "\(error.message); a restart will not deregister services and checks that are no longer configured"
            )
        }
    }
}

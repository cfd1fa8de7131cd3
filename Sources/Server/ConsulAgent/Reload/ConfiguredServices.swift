import ConsulDialect

/// The services and checks that one version of an agent's configuration defines.
struct ConfiguredServices {
    /// Services come before separate checks, which may refer to them.
    private(set) var definitions: [AgentDefinition] = []
    /// One message for each definition that is invalid, and is therefore missing from `definitions`.
    private(set) var errors: [String] = []

    init(_ configuration: AgentConfiguration, allowsScripts: Bool) {
        for (path, body) in AgentSettings.registrations(in: configuration) {
            do {
                definitions.append(try AgentDefinition(path: path, body: body, allowsScripts: allowsScripts))
            } catch { errors.append(error.message) }
        }
    }

    var items: Set<AgentDefinition.Item> { Set(definitions.flatMap(\.items)) }
}

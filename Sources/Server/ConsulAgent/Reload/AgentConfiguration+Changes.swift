import CommandSupport
import ConsulCLI
import ConsulDialect

extension AgentConfiguration {
    private static let reloadableKeys: Set<String> = [
        "service", "services", "check", "checks", "acl.tokens.default", "acl.tokens.agent", "acl.tokens.dns",
        "acl.tokens.agent_recovery", "acl.tokens.config_file_service_registration",
    ]

    package var isServer: Bool { isTrue("dev") || isTrue("server") }

    /// Throws if an agent would refuse to start with these settings. Returns the warnings that it would log.
    @discardableResult package func validate() throws(UsageError) -> [String] {
        _ = try watches()
        let hostName: String = AgentSettings.Surroundings.system.hostName
        if isServer {
            var surroundings: AgentSettings.Surroundings = .system
            surroundings.temporaryDirectory = { () throws(UsageError) in "" }
            return try AgentSettings(self, surroundings).notices
        } else {
            return try AgentPlan(self, hostName: hostName).notices
        }
    }

    /// Throws if a service, a check or a watch is invalid.
    package func validateDefinitions(allowsScripts: Bool) throws(UsageError) {
        _ = try watches()
        let errors: [String] = ConfiguredServices(self, allowsScripts: allowsScripts).errors
        guard errors.isEmpty else { throw UsageError(message: errors.joined(separator: "; ")) }
    }

    func watches() throws(UsageError) -> [ConfiguredWatch] {
        let blocks: [JSONValue] = documents.flatMap { RequestFields($0).all("watches") }
        guard blocks.count <= ConfiguredWatch.maxCount else {
            throw UsageError(message: "watches: an agent runs at most \(ConfiguredWatch.maxCount)")
        }
        return try blocks.map(ConfiguredWatch.init)
    }

    /// The sorted keys, such as `ports.http`, whose values differ from `running` and which a reload cannot apply.
    func keysNeedingRestart(since running: AgentConfiguration) -> [String] {
        let (old, new): ([String: [JSONValue]], [String: [JSONValue]]) = (
            running.fixedSettings, fixedSettings
        )
        return Set(old.keys).union(new.keys).filter { old[$0] != new[$0] }.map(Secrets.keyName).sorted()
    }

    /// The effective value of each key, regardless of the file that sets it.
    private var fixedSettings: [String: [JSONValue]] {
        var settings: [String: [JSONValue]] = [:]
        func collect(_ value: JSONValue, at path: String) {
            guard !Self.reloadableKeys.contains(path) else { return }
            switch value {
            case .null: break
            case .members(let members):
                for member in members {
                    collect(member.value, at: path.isEmpty ? member.name : "\(path).\(member.name)")
                }
            case .list(let elements):
                // HCL may write a block as a list of one block.
                if elements.count == 1, case .members = elements[0] { return collect(elements[0], at: path) }
                if !elements.isEmpty { settings[path, default: []] += elements }
            default: settings[path] = [value]
            }
        }
        for document in documents { collect(document, at: "") }
        return settings
    }
}

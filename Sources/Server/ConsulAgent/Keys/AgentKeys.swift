/// The table of all configuration keys of Consul 1.7 to 1.21.
///
/// It decides which files are valid, which keys get a warning or stop the start, and what the reference page says.
/// The rows are in the extensions of this type.
enum AgentKeys {
    static let sections: [AgentKey.Section] = [
        .init(title: "Node", keys: node), .init(title: "Cluster", keys: cluster),
        .init(title: "Listeners", keys: listeners), .init(title: "Services and checks", keys: services),
        .init(title: "DNS", keys: dns), .init(title: "ACLs", keys: acl),
        .init(title: "Encryption", keys: encryption), .init(title: "Limits", keys: limits),
        .init(title: "Logging", keys: logging),
        .init(title: "Features that Synod does not have", keys: absent),
    ]

    /// Every key, by its dotted path.
    static let all: [String: AgentKey] = Dictionary(
        uniqueKeysWithValues: sections.flatMap(\.keys).flatMap { (key: AgentKey) -> [(String, AgentKey)] in
            key.paths.map { ($0, key) }
        })

    /// The paths of the blocks whose keys the table lists, such as `acl` and `acl.tokens`.
    static let blocks: Set<String> = Set(
        all.keys.flatMap { (path: String) -> [String] in
            let parts: [Substring] = path.split(separator: ".")
            return (1..<parts.count).map { parts[..<$0].joined(separator: ".") }
        })

    /// One warning for each key that is set and has no effect in this role, sorted by key.
    static func notices(for configuration: AgentConfiguration, isServer: Bool) -> [String] {
        all.sorted { $0.key < $1.key }.compactMap { (path: String, key: AgentKey) -> String? in
            guard case .noEffect(let harmless, let reason) = key.support(isServer: isServer),
                configuration.sets(path, otherThan: harmless)
            else { return nil }
            var place: String = "in Synod"
            if case .obeyed = key.support(isServer: !isServer) {
                place = isServer ? "on a server" : "on a client agent"
            }
            return "\(path) has no effect \(place)" + (reason.map { "; \($0)" } ?? "")
        }
    }
}

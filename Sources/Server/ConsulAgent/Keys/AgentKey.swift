/// A row in the table of Consul's configuration keys: the form of their value, and what an agent does with them.
struct AgentKey: Sendable {
    enum Support: Sendable {
        case obeyed
        /// The agent logs a warning, unless the value is empty or one of `unless`, which describe what Synod does.
        case noEffect(unless: [String] = ["false"], reason: String? = nil)
        /// The start stops, unless the value is empty or one of `unless`.
        case refused(unless: [String] = ["false"], remedy: String)
    }

    struct Section: Sendable {
        let title: String
        let keys: [AgentKey]
    }

    /// Dotted paths, such as `ports.http`.
    let paths: [String]
    let form: ValueForm
    let onServer: Support
    let onClient: Support
    /// The description on the reference page. Keys that have no effect need none.
    let summary: String

    /// - Parameter onClient: nil if client agents do the same as servers.
    init(
        _ paths: [String], _ form: ValueForm, _ support: Support, onClient: Support? = nil,
        _ summary: String = ""
    ) {
        self.paths = paths
        self.form = form
        self.onServer = support
        self.onClient = onClient ?? support
        self.summary = summary
    }

    func support(isServer: Bool) -> Support { isServer ? onServer : onClient }

    static func inBlock(_ block: String, _ names: String...) -> [String] { names.map { "\(block).\($0)" } }
}

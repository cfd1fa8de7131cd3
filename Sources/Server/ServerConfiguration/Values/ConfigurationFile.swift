import CommandSupport
import TextForms

/// A file in YAML or JSON whose keys are the server's flags, as etcd reads it.
///
/// etcd's file differs from its command line in this: durations are whole nanoseconds (here Go's form is taken as
/// well), the flags about certificates lie in two groups, and so do those of sockets and of discovery. Of a key that
/// stands twice the last counts.
package struct ConfigurationFile {
    /// By the flag's own name.
    package private(set) var values: [String: String] = [:]
    /// Sentences for the log.
    private(set) var notices: [String] = []
    private let path: String
    private let flags: [ServerFlag]

    package init(text: String, path: String, flags: [ServerFlag]) throws(UsageError) {
        self.path = path
        self.flags = flags
        let root = try YAMLNode(text, path: path)
        guard !root.isNull else { return }
        guard case .mapping(let mapping) = root else {
            throw UsageError(message: "\(path): expected a mapping from flag names to values")
        }
        for (key, node) in mapping { try take(try name(key), node) }
    }

    private func name(_ key: YAMLNode) throws(UsageError) -> String {
        guard let name = key.string else { throw UsageError(message: "\(path): a key is not a string") }
        return name
    }

    private mutating func take(_ name: String, _ node: YAMLNode) throws(UsageError) {
        if let group = Self.groups[name] {
            if node.isNull { return }
            guard case .mapping(let mapping) = node else {
                throw UsageError(message: "\(path): \(name): expected a mapping")
            }
            for (key, value) in mapping { try take(try self.name(key), value, in: name, group) }
            return
        }
        guard let flag = flags.first(where: { $0.names.contains(name) }), name != "config-file" else {
            let hint = NearestName.hint(name, in: flags.flatMap(\.names) + Self.groups.keys.sorted())
            throw UsageError(message: "\(path): unknown key \(Secrets.keyName(name))\(hint)")
        }
        guard var value = try text(of: node, name) else { return }
        switch flag.kind {
        case .duration: value = node.integer.map { "\($0)ns" } ?? value
        case .unsigned, .integer, .size, .signedSize, .seconds: value = node.integer.map { "\($0)" } ?? value
        case .bool: value = node.truth.map { "\($0)" } ?? value
        case .text, .choice, .urls, .gates, .limits: break
        }
        value = flag.merging(values[flag.name], flag.spelled(value))
        if let complaint = flag.complaint(about: value) {
            throw UsageError(message: "\(path): invalid value \"\(value)\" for \(name): \(complaint)")
        }
        if let earlier = values.updateValue(value, forKey: flag.name), earlier != value, flag.kind != .limits
        {
            notices.append("\(path): \(name) is set more than once; the last value is used")
        }
    }

    // MARK: groups

    /// What the keys of a group are: flags, or, under an empty name, something that is refused when it asks for
    /// anything.
    private struct Group {
        var flags: [String: String]
        var refusal = ""
    }

    private static let groups: [String: Group] = [
        "client-transport-security": Group(
            flags: security(prefix: "").merging(["allowed-hostname": "client-cert-allowed-hostname"]) { $1 },
            refusal: "this key is valid only in peer-transport-security"),
        "peer-transport-security": Group(
            flags: security(prefix: "peer-").merging([
                "allowed-cn": "peer-cert-allowed-cn", "allowed-hostname": "peer-cert-allowed-hostname",
                "skip-client-san-verification": "peer-skip-client-san-verification",
            ]) { $1 }),
        "socket-options": Group(flags: [
            "reuse-port": "socket-reuse-port", "reuse-address": "socket-reuse-address",
        ]),
        "discovery-config": Group(
            flags: ["token": "discovery-token", "client": ""], refusal: laterDiscovery),
    ]

    private static func security(prefix: String) -> [String: String] {
        [
            "cert-file": "\(prefix)cert-file", "key-file": "\(prefix)key-file",
            "client-cert-file": "\(prefix)client-cert-file", "client-key-file": "\(prefix)client-key-file",
            "client-cert-auth": "\(prefix)client-cert-auth", "trusted-ca-file": "\(prefix)trusted-ca-file",
            "auto-tls": "\(prefix)auto-tls", "allowed-cn": "", "allowed-hostname": "",
            "skip-client-san-verification": "",
        ]
    }

    private mutating func take(
        _ key: String, _ node: YAMLNode, in name: String, _ group: Group
    ) throws(UsageError) {
        // Guides hand on files with the flag's name in place of the key.
        if group.flags[key] == nil,
            let own = group.flags.first(where: { $0.value == key && !key.isEmpty })?.key
        {
            guard values[key] == nil else { return }
            notices.append("\(path): \(key) in \(name) is treated as \(own), although etcd ignores it")
            return try take(key, node)
        }
        guard let flag = group.flags[key] else {
            let hint = NearestName.hint(key, in: group.flags.keys.sorted())
            throw UsageError(message: "\(path): unknown key \(Secrets.keyName(key)) in \(name)\(hint)")
        }
        if !flag.isEmpty { return try take(flag, node) }
        guard !Self.asksForSomething(node) else {
            throw UsageError(message: "\(path): \(name): \(key): \(group.refusal)")
        }
    }

    /// Whether any value below a node is more than its zero: files often spell out what is off.
    private static func asksForSomething(_ node: YAMLNode) -> Bool {
        switch node {
        case .scalar(let text, _): !(node.isNull || text.isEmpty || node.integer == 0 || node.truth == false)
        case .sequence(let sequence): sequence.contains { asksForSomething($0) }
        case .mapping(let mapping): mapping.contains { asksForSomething($0.value) }
        }
    }

    /// Nil for a key without a value.
    private func text(of node: YAMLNode, _ name: String) throws(UsageError) -> String? {
        switch node {
        case .scalar(let text, _): return node.isNull ? nil : text
        case .sequence(let sequence):
            let pieces = sequence.compactMap(\.string)
            if pieces.count == sequence.count { return pieces.joined(separator: ",") }
        default: break
        }
        throw UsageError(message: "\(path): \(name): expected a value or a list of values")
    }
}

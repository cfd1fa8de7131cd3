/// What a policy says, as its writer has put it: in HCL or JSON.
struct AccessRules: Sendable {
    enum Level: UInt8, Sendable { case deny, read, list, write }

    /// What a right is about. Those in the second line are about no single thing.
    enum Subject: String, Sendable {
        case agent, event, key, node, query, service, session
        case acl, keyring, mesh
        case operators = "operator"
        case peering
        /// Who may speak to a service.
        case intentions

        fileprivate static let named: [(subject: Subject, field: String, type: String)] = [
            (.agent, "Node", "AgentRule"), (.event, "Event", "EventRule"), (.key, "Prefix", "KeyRule"),
            (.node, "Name", "NodeRule"), (.query, "Prefix", "PreparedQueryRule"),
            (.service, "Name", "ServiceRule"), (.session, "Node", "SessionRule"),
        ]
        fileprivate static let single: [Subject] = [.acl, .keyring, .mesh, .operators, .peering]
    }

    struct Rule: Equatable, Sendable {
        let subject: Subject
        let name: [UInt8]
        /// Whether it is about everything whose name begins so.
        let isPrefix: Bool
        let level: Level
    }

    private(set) var rules: [Rule] = []

    init(_ text: String) throws(ConsulFault) {
        let value: JSONValue
        do { value = try HCLReader.value(in: text, isPolicy: true) } catch {
            throw ConsulFault("Failed to parse ACL rules: \(error.description)")
        }
        guard case .members(let members) = value else { return }
        for member in members {
            if let subject = Subject.single.first(where: { $0.rawValue == member.name }) {
                guard case .text(let word) = member.value, let level = Self.level(word), level != .list else {
                    throw ConsulFault("Invalid \(member.name) policy: \(Self.quoted(member.value))")
                }
                rules.append(Rule(subject: subject, name: [], isPrefix: true, level: level))
            }
            for (subject, field, type) in Subject.named
            where [subject.rawValue, subject.rawValue + "_prefix"].contains(member.name) {
                try take(member, subject, "&acl.\(type){\(field):")
            }
        }
    }

    private static func level(_ word: String) -> Level? {
        ["deny": .deny, "read": .read, "list": .list, "write": .write][word.lowercased()]
    }

    private static func quoted(_ value: JSONValue?) -> String {
        if case .text(let text)? = value { "\"\(text)\"" } else { "\"\"" }
    }

    /// Names with their levels. JSON may have several such objects in a list.
    private mutating func take(
        _ member: JSONValue.Member, _ subject: Subject, _ shown: String
    ) throws(ConsulFault) {
        var named: [JSONValue.Member] = []
        switch member.value {
        case .members(let members): named = members
        case .list(let parts):
            for case .members(let members) in parts { named += members }
        default: break
        }
        // JSON that was converted from HCL also wraps each rule in a list.
        named = named.flatMap { (rule: JSONValue.Member) -> [JSONValue.Member] in
            guard case .list(let blocks) = rule.value, !blocks.isEmpty else { return [rule] }
            return blocks.map { JSONValue.Member(name: rule.name, value: $0) }
        }
        for one in named {
            let word = one.value["policy"]
            guard case .text(let text)? = word, let level = Self.level(text),
                level != .list || subject == .key
            else {
                throw ConsulFault(
                    "Invalid \(member.name) policy: \(shown)\"\(one.name)\", Policy:\(Self.quoted(word)), "
                        + "EnterpriseRule:acl.EnterpriseRule{}}")
            }
            let (name, isPrefix) = (Array(one.name.utf8), member.name.hasSuffix("_prefix"))
            rules.append(Rule(subject: subject, name: name, isPrefix: isPrefix, level: level))
            guard subject == .service else { continue }
            // Who may see a service may see who speaks to it.
            var spoken: Level = level == .deny ? .deny : .read
            if case .text(let text)? = one.value["intentions"] {
                guard let level = Self.level(text), level != .list else {
                    throw ConsulFault("Invalid service intentions policy: \"\(text)\"")
                }
                spoken = level
            }
            rules.append(Rule(subject: .intentions, name: name, isPrefix: isPrefix, level: spoken))
        }
    }
}

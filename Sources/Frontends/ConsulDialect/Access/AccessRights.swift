/// What somebody may do: the one judge at every door.
///
/// A rule for just this name comes before rules for its beginnings, and of those the longest counts. Where several policies have a
/// rule for the same name, the one that refuses counts, and else the one that allows most.
struct AccessRights: Sendable {
    typealias Level = AccessRules.Level
    typealias Subject = AccessRules.Subject

    /// A policy with more rules is shared between tokens. Smaller ones are merged, so that a lookup has few parts to search.
    private static let maxMergedRules: Int = 64

    /// As refusals name who it is.
    let holder: String
    /// The accessor ID of the token; empty for the anonymous token.
    var accessor: String = ""
    let isUnlimited: Bool
    /// Whether what no rule is about is allowed. Rights themselves are not.
    let allowsByDefault: Bool
    private var parts: [CompiledRules] = []
    /// Equal for two holders only if they have the same rules. It is empty for unlimited rights.
    private(set) var fingerprint: [UInt8] = []

    /// Of everybody where there are no access lists.
    static let unlimited = AccessRights()

    /// What the recovery token may do with an agent's services and checks: it sees the checks of the node itself.
    static let agentRecovery: AccessRights = AccessRights(
        of: "agent recovery token",
        rules: [AccessRules.Rule(subject: .node, name: [], isPrefix: true, level: .read)],
        allowsByDefault: false)

    private init() { (holder, isUnlimited, allowsByDefault) = ("", true, true) }

    init(of holder: String, _ rules: [AccessRules], allowsByDefault: Bool) {
        self.init(of: holder, rules: rules.flatMap(\.rules), allowsByDefault: allowsByDefault)
    }

    init(of holder: String, rules: [AccessRules.Rule], policies: [CompiledRules] = [], allowsByDefault: Bool)
    {
        (self.holder, isUnlimited, self.allowsByDefault) = (holder, false, allowsByDefault)
        var merged: [AccessRules.Rule] = rules
        var seen: Set<[UInt8]> = []
        for policy in policies where seen.insert(policy.digest).inserted {
            if policy.rules.count > Self.maxMergedRules {
                parts.append(policy)
            } else {
                merged += policy.rules
            }
        }
        parts.append(CompiledRules(merged))
        fingerprint = parts.map(\.digest).sorted { $0.lexicographicallyPrecedes($1) }.flatMap { $0 }
        fingerprint.append(allowsByDefault ? 1 : 0)
    }

    /// Rules that give the same permissions on these subjects.
    func rules(about subjects: [Subject]) -> [AccessRules.Rule] {
        parts.flatMap { $0.rules.filter { subjects.contains($0.subject) } }
    }

    private func granted(_ subject: Subject, _ name: [UInt8], prefixesOnly: Bool = false) -> Level? {
        var match = CompiledRules.Match()
        for part in parts { part.find(subject, name, prefixesOnly: prefixesOnly, into: &match) }
        return match.level
    }

    /// The level of a rule, after merging it with the others for the same name.
    private func effectiveLevel(of rule: AccessRules.Rule) -> Level {
        granted(rule.subject, rule.name, prefixesOnly: rule.isPrefix) ?? rule.level
    }

    private func hasRule(where matches: (AccessRules.Rule) -> Bool) -> Bool {
        parts.contains { $0.rules.contains(where: matches) }
    }

    func allows(_ level: Level, _ subject: Subject, _ name: [UInt8] = []) -> Bool {
        guard !isUnlimited else { return true }
        guard let given = granted(subject, name) else { return allowsByDefault && subject != .acl }
        return given.rawValue >= level.rawValue
    }

    func allows(_ level: Level, _ subject: Subject, _ name: String) -> Bool {
        isUnlimited || allows(level, subject, Array(name.utf8))
    }

    /// Whether a rule of the token's policies allows it, as opposed to the default policy.
    func hasRuleAllowing(_ level: Level, _ subject: Subject, _ name: String = "") -> Bool {
        granted(subject, Array(name.utf8)).map { $0.rawValue >= level.rawValue } ?? false
    }

    /// Whether any rule, or the default policy, grants `level` on one of `subjects`; nil stands for all
    /// subjects.
    func allowsAnything(_ level: Level, of subjects: [Subject]? = nil) -> Bool {
        allowsByDefault
            || hasRule {
                subjects?.contains($0.subject) != false && effectiveLevel(of: $0).rawValue >= level.rawValue
            }
    }

    /// Whether every key that begins so may be written, as there may be.
    func allowsWriting(below prefix: [UInt8]) -> Bool {
        guard !isUnlimited else { return true }
        guard granted(.key, prefix, prefixesOnly: true).map({ $0 == .write }) ?? allowsByDefault else {
            return false
        }
        return !hasRule {
            $0.subject == .key && $0.name.starts(with: prefix) && effectiveLevel(of: $0) != .write
        }
    }

    // MARK: Refusing

    /// - Parameter detail: what is told behind the words that every refusal has.
    func demand(
        _ level: Level, _ subject: Subject, _ name: String = "", _ detail: String = ""
    ) throws(ConsulFault) {
        guard allows(level, subject, name) else { throw refusal(level, subject, name, detail) }
    }

    func refusal(
        _ level: Level, _ subject: Subject, _ name: String = "", _ detail: String = ""
    ) -> ConsulFault {
        var fault = ConsulFault(.forbidden, "Permission denied" + detail)
        fault.reason =
            "\(holder) lacks permission '\(subject.rawValue):\(level)'"
            + (name.isEmpty ? "" : " on \"\(name)\"")
        return fault
    }
}

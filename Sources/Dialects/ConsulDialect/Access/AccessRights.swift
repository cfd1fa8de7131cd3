import Automata
import CCrypto

/// What somebody may do: the one judge at every door.
///
/// A rule for just this name comes before rules for its beginnings, and of those the longest counts. Where several policies have a
/// rule for the same name, the one that refuses counts, and else the one that allows most.
struct AccessRights: Sendable {
    typealias Level = AccessRules.Level
    typealias Subject = AccessRules.Subject

    private struct Table: Sendable {
        var names: [[UInt8]: Level] = [:]
        /// The longest first.
        var prefixes: [(name: [UInt8], level: Level)] = []

        mutating func take(_ rule: AccessRules.Rule) {
            guard rule.isPrefix else {
                names[rule.name] = Self.merged(names[rule.name], rule.level)
                return
            }
            if let place = prefixes.firstIndex(where: { $0.name == rule.name }) {
                prefixes[place].level = Self.merged(prefixes[place].level, rule.level)
            } else {
                let place = prefixes.firstIndex { $0.name.count < rule.name.count } ?? prefixes.count
                prefixes.insert((rule.name, rule.level), at: place)
            }
        }

        private static func merged(_ known: Level?, _ level: Level) -> Level {
            guard let known, known != .deny, level != .deny else { return known == nil ? level : .deny }
            return known.rawValue > level.rawValue ? known : level
        }

        func level(_ name: [UInt8]) -> Level? { names[name] ?? level(below: name) }

        func level(below name: [UInt8]) -> Level? { prefixes.first { name.starts(with: $0.name) }?.level }
    }

    /// As refusals name who it is.
    let holder: String
    /// The accessor ID of the token; empty for the anonymous token.
    var accessor: String = ""
    let isUnlimited: Bool
    /// Whether what no rule is about is allowed. Rights themselves are not.
    let allowsByDefault: Bool
    private var tables: [Subject: Table] = [:]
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

    init(of holder: String, rules: [AccessRules.Rule], allowsByDefault: Bool) {
        (self.holder, isUnlimited, self.allowsByDefault) = (holder, false, allowsByDefault)
        for rule in rules { tables[rule.subject, default: Table()].take(rule) }
        fingerprint = Self.digest(of: tables, allowsByDefault)
    }

    /// Rules that give the same permissions on these subjects.
    func rules(about subjects: [Subject]) -> [AccessRules.Rule] {
        subjects.flatMap { (subject: Subject) -> [AccessRules.Rule] in
            let table: Table = tables[subject] ?? Table()
            return table.names.map { .init(subject: subject, name: $0.key, isPrefix: false, level: $0.value) }
                + table.prefixes.map {
                    .init(subject: subject, name: $0.name, isPrefix: true, level: $0.level)
                }
        }
    }

    private static func digest(of tables: [Subject: Table], _ allowsByDefault: Bool) -> [UInt8] {
        var rules: [[UInt8]] = []
        for (subject, table) in tables {
            func add(_ name: [UInt8], _ level: Level, isPrefix: Bool) {
                var rule: [UInt8] = Array(subject.rawValue.utf8) + [0, level.rawValue, isPrefix ? 1 : 0]
                rule.appendString(name)
                rules.append(rule)
            }
            for (name, level) in table.names { add(name, level, isPrefix: false) }
            for (name, level) in table.prefixes { add(name, level, isPrefix: true) }
        }
        rules.sort { $0.lexicographicallyPrecedes($1) }
        let text: [UInt8] = [allowsByDefault ? 1 : 0] + rules.joined()
        var digest: [UInt8] = [UInt8](repeating: 0, count: 32)
        let isDone: Int32 = EVP_Digest(text, text.count, &digest, nil, EVP_sha256(), nil)
        precondition(isDone == 1, "OpenSSL has no SHA-256")
        return digest
    }

    func allows(_ level: Level, _ subject: Subject, _ name: [UInt8] = []) -> Bool {
        guard !isUnlimited else { return true }
        guard let given = tables[subject]?.level(name) else { return allowsByDefault && subject != .acl }
        return given.rawValue >= level.rawValue
    }

    func allows(_ level: Level, _ subject: Subject, _ name: String) -> Bool {
        isUnlimited || allows(level, subject, Array(name.utf8))
    }

    /// Whether a rule of the token's policies allows it, as opposed to the default policy.
    func hasRuleAllowing(_ level: Level, _ subject: Subject, _ name: String = "") -> Bool {
        tables[subject]?.level(Array(name.utf8)).map { $0.rawValue >= level.rawValue } ?? false
    }

    /// Whether any rule, or the default policy, grants `level` on one of `subjects`; nil stands for all
    /// subjects.
    func allowsAnything(_ level: Level, of subjects: [Subject]? = nil) -> Bool {
        allowsByDefault
            || tables.contains { subject, table in
                subjects?.contains(subject) ?? true
                    && (table.names.values.contains { $0.rawValue >= level.rawValue }
                        || table.prefixes.contains { $0.level.rawValue >= level.rawValue })
            }
    }

    /// Whether every key that begins so may be written, as there may be.
    func allowsWriting(below prefix: [UInt8]) -> Bool {
        guard !isUnlimited else { return true }
        let table = tables[.key] ?? Table()
        guard table.level(below: prefix).map({ $0 == .write }) ?? allowsByDefault else { return false }
        return table.names.allSatisfy { !$0.key.starts(with: prefix) || $0.value == .write }
            && table.prefixes.allSatisfy { !$0.name.starts(with: prefix) || $0.level == .write }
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

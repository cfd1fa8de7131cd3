import Automata
import CCrypto

/// ACL rules in one trie for each subject. Building takes time in proportion to the rules' size, and a lookup in
/// proportion to the name's length.
final class CompiledRules: Sendable {
    typealias Level = AccessRules.Level

    /// The most specific rule found so far.
    struct Match {
        private(set) var level: Level?
        /// The length of a prefix, or `Int.max` for an exact name.
        private var specificity: Int = -1

        fileprivate mutating func add(_ found: Level?, specificity other: Int) {
            guard let found, other >= specificity else { return }
            (level, specificity) = (CompiledRules.merged(other == specificity ? level : nil, found), other)
        }
    }

    /// Links are indexes into `nodes`, or -1.
    private struct Node {
        var firstChild: Int32 = -1
        var nextSibling: Int32 = -1
        var byte: UInt8 = 0
        var exact: Level?
        var prefix: Level?
    }

    /// Up to this number of rules, their order and repetitions do not change the digest.
    private static let maxNormalizedRules: Int = 1024

    let rules: [AccessRules.Rule]
    /// Equal only for equivalent rules.
    let digest: [UInt8]
    private let roots: [AccessRules.Subject: Int]
    private let nodes: [Node]

    init(_ rules: [AccessRules.Rule]) {
        var roots: [AccessRules.Subject: Int] = [:]
        var nodes: [Node] = []
        for rule in rules {
            var index: Int = roots[rule.subject] ?? nodes.count
            if index == nodes.count {
                roots[rule.subject] = index
                nodes.append(Node())
            }
            for byte in rule.name {
                if let child: Int = Self.child(byte, of: index, in: nodes) {
                    index = child
                    continue
                }
                nodes.append(Node(nextSibling: nodes[index].firstChild, byte: byte))
                nodes[index].firstChild = Int32(nodes.count - 1)
                index = nodes.count - 1
            }
            if rule.isPrefix {
                nodes[index].prefix = Self.merged(nodes[index].prefix, rule.level)
            } else {
                nodes[index].exact = Self.merged(nodes[index].exact, rule.level)
            }
        }
        (self.rules, self.roots, self.nodes, digest) = (rules, roots, nodes, Self.digest(of: rules))
    }

    func find(_ subject: AccessRules.Subject, _ name: [UInt8], prefixesOnly: Bool, into match: inout Match) {
        guard var index: Int = roots[subject] else { return }
        match.add(nodes[index].prefix, specificity: 0)
        for position in name.indices {
            guard let child: Int = Self.child(name[position], of: index, in: nodes) else { return }
            index = child
            match.add(nodes[index].prefix, specificity: position + 1)
        }
        if !prefixesOnly { match.add(nodes[index].exact, specificity: .max) }
    }

    private static func child(_ byte: UInt8, of parent: Int, in nodes: [Node]) -> Int? {
        var index = Int(nodes[parent].firstChild)
        while index >= 0, nodes[index].byte != byte { index = Int(nodes[index].nextSibling) }
        return index < 0 ? nil : index
    }

    /// Of two rules for the same name, `deny` wins, and otherwise the one that allows more.
    private static func merged(_ known: Level?, _ level: Level) -> Level {
        guard let known, level != .deny else { return level }
        return known == .deny || known.rawValue > level.rawValue ? known : level
    }

    private static func digest(of rules: [AccessRules.Rule]) -> [UInt8] {
        var encoded: [[UInt8]] = rules.map { (rule: AccessRules.Rule) in
            var bytes = Array(rule.subject.rawValue.utf8)
            bytes += [0, rule.level.rawValue, rule.isPrefix ? 1 : 0]
            bytes.appendString(rule.name)
            return bytes
        }
        if encoded.count <= maxNormalizedRules {
            encoded = Set(encoded).sorted { $0.lexicographicallyPrecedes($1) }
        }
        let text: [UInt8] = encoded.flatMap { $0 }
        var digest = [UInt8](repeating: 0, count: 32)
        let isDone: Int32 = EVP_Digest(text, text.count, &digest, nil, EVP_sha256(), nil)
        precondition(isDone == 1, "OpenSSL has no SHA-256")
        return digest
    }
}

import CommandSupport
import ConsulDialect
import Glibc

/// What somebody has typed behind the name of a verb.
package struct VerbLine: FlagSource {
    package static let dashes = "-"

    package let given: [(flag: String, value: String)]
    package let words: [String]

    package init(given: [(flag: String, value: String)], words: [String]) {
        (self.given, self.words) = (given, words)
    }

    /// The last value of a flag.
    package func text(_ flag: String) -> String? { given.last { $0.flag == flag }?.value }
    package func texts(_ flag: String) -> [String] { given.filter { $0.flag == flag }.map(\.value) }

    func required(_ flag: String) throws(UsageError) -> String {
        guard let value: String = nonemptyText(flag) else {
            throw UsageError(message: "Missing required '-\(flag)' flag")
        }
        return value
    }

    /// Whether a shell reads the command of a child.
    var usesShell: Bool { bool("shell") != false }

    /// `name=value`, as often as it is given.
    func pairs(_ flag: String) -> JSONValue {
        .members(
            texts(flag).map { text in
                let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                return .init(
                    name: String(parts[0]), value: .text(parts.count > 1 ? String(parts[1]) : ""))
            })
    }

    /// - Parameter expected: what the error says, with what stands before it.
    func refuse(beyond count: Int, _ expected: String, _ start: String = "") throws(UsageError) {
        guard words.count > count else { return }
        throw UsageError(message: "\(start)Too many arguments (expected \(expected), got \(words.count))")
    }

    /// What a word stands for: the standard input for `-`, a file for `@NAME`, and itself.
    static func content(of word: String) throws(UsageError) -> [UInt8] {
        guard word == "-" || word.hasPrefix("@") else { return Array(word.utf8) }
        return try ProcessInput.bytes(of: word == "-" ? "/dev/stdin" : String(word.dropFirst()))
    }

    /// The same for a word that stands for text.
    static func text(of word: String) throws(UsageError) -> String {
        try ProcessInput.text(
            of: try content(of: word), named: word == "-" ? "the standard input" : String(word.dropFirst()))
    }
}

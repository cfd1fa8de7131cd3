import ConsulDialect
import Glibc

/// What somebody has typed behind the name of a verb.
struct VerbLine {
    let given: [(flag: String, value: String)]
    let words: [String]

    /// The last value of a flag.
    func text(_ flag: String) -> String? { given.last { $0.flag == flag }?.value }
    func texts(_ flag: String) -> [String] { given.filter { $0.flag == flag }.map(\.value) }
    func has(_ flag: String) -> Bool { text(flag).flatMap(GoSyntax.bool) == true }

    /// Whether a shell reads the command of a child.
    var usesShell: Bool { text("shell").flatMap(GoSyntax.bool) != false }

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
        return try bytes(of: word == "-" ? "/dev/stdin" : String(word.dropFirst()))
    }

    static func bytes(of path: String) throws(UsageError) -> [UInt8] {
        let descriptor = path == "/dev/stdin" ? dup(0) : open(path, O_RDONLY | O_CLOEXEC)
        func failure() -> UsageError {
            UsageError(message: "open \(path): \(String(cString: strerror(errno)).lowercased())")
        }
        guard descriptor >= 0 else { throw failure() }
        defer { close(descriptor) }
        var (bytes, chunk): ([UInt8], [UInt8]) = ([], [UInt8](repeating: 0, count: 1 << 16))
        while true {
            let count = read(descriptor, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw failure() }
            guard count > 0 else { return bytes }
            bytes += chunk[..<count]
        }
    }
}

extension ServerFlag {
    /// One of a verb, which has no place in the server's tables.
    static func option(_ name: String, _ kind: Kind, _ help: String) -> ServerFlag {
        ServerFlag(name: name, section: .member, kind: kind, standard: "", help: help)
    }
}

import CommandSupport
import TextForms

/// The users of a server, as the file names them that a JVM is given for its logins (JAAS):
///
///     Server {
///         org.apache.zookeeper.server.auth.DigestLoginModule required
///         user_ann="secret";
///     };
struct LoginFile {
    private enum Token: Equatable {
        case word(String)
        case quoted(String)
        case mark(Character)
    }

    /// By the users' names.
    private(set) var passwords: [String: String] = [:]

    private let path: String
    private var tokens: ArraySlice<Token> = []

    init(text: String, path: String) throws(UsageError) {
        self.path = path
        tokens = try tokens(of: text)[...]
        var names: [String] = []
        while let name = tokens.popFirst() {
            guard case .word(let name) = name, tokens.popFirst() == .mark("{") else {
                throw fail("expected a section name followed by an opening brace")
            }
            names.append(name)
            while tokens.first != .mark("}") { try takeModule(isOfServer: name == "Server") }
            tokens.removeFirst()
            guard tokens.popFirst() == .mark(";") else {
                throw fail("expected a semicolon after the section \(name)")
            }
        }
        guard names.contains("Server") else {
            throw fail("there is no section Server" + NearestName.hint("Server", in: names))
        }
        if passwords.isEmpty {
            throw fail("the Server section defines no user; add one such as user_ann=\"secret\"")
        }
    }

    private func fail(_ reason: String) -> UsageError { UsageError(message: "\(path): \(reason)") }

    /// `CLASS required NAME=VALUE …;`
    private mutating func takeModule(isOfServer: Bool) throws(UsageError) {
        guard case .word(let module)? = tokens.popFirst(), case .word? = tokens.popFirst() else {
            throw fail("expected a login module followed by a flag such as required")
        }
        if isOfServer, !module.hasSuffix(".DigestLoginModule") {
            throw fail(
                "\(module): only DigestLoginModule is supported; Kerberos and other login modules are not")
        }
        while tokens.first != .mark(";") {
            guard case .word(let name)? = tokens.popFirst(), tokens.popFirst() == .mark("=") else {
                throw fail("expected NAME=VALUE options that end with a semicolon")
            }
            let value: String
            switch tokens.popFirst() {
            case .word(let text), .quoted(let text): value = text
            default: throw fail("\(name) has no value")
            }
            guard isOfServer, name.hasPrefix("user_") else { continue }
            if value.contains("${") { throw fail("\(name): ${...} property expansion is not supported") }
            passwords[String(name.dropFirst(5))] = value
        }
        tokens.removeFirst()
    }

    // MARK: Words

    private func tokens(of text: String) throws(UsageError) -> [Token] {
        var (tokens, rest) = ([Token](), text[...])
        while let character = rest.first {
            if character.isWhitespace {
                rest.removeFirst()
            } else if rest.hasPrefix("//") {
                rest = rest.drop { !$0.isNewline }
            } else if rest.hasPrefix("/*") {
                guard let end = rest.firstRange(of: "*/") else { throw fail("a /* comment is not closed") }
                rest = rest[end.upperBound...]
            } else if character == "\"" {
                rest.removeFirst()
                tokens.append(.quoted(try quoted(&rest)))
            } else if "{};=".contains(character) {
                tokens.append(.mark(character))
                rest.removeFirst()
            } else {
                let word = rest.prefix { !$0.isWhitespace && !"{};=\"".contains($0) }
                tokens.append(.word(String(word)))
                rest = rest[word.endIndex...]
            }
        }
        return tokens
    }

    private func quoted(_ rest: inout Substring) throws(UsageError) -> String {
        var text = ""
        while let character = rest.popFirst(), !character.isNewline {
            if character == "\"" { return text }
            guard character == "\\", let escaped = rest.popFirst() else {
                text.append(character)
                continue
            }
            text.append(["n": "\n", "t": "\t", "r": "\r"][escaped] ?? escaped)
        }
        throw fail("a quotation mark is missing")
    }
}

import CommandSupport
import TextForms

/// The sections of a JAAS file, such as:
///
///     Server {
///         org.apache.zookeeper.server.auth.DigestLoginModule required
///         user_ann="secret";
///     };
package struct LoginFile: Sendable {
    private enum Token: Equatable {
        case word(String)
        case quoted(String)
        case mark(Character)

        var text: String? {
            switch self {
            case .word(let text), .quoted(let text): text
            case .mark: nil
            }
        }
    }

    package private(set) var sections: [String: LoginSection] = [:]

    private let path: String
    private var tokens: ArraySlice<Token> = []

    /// - Parameter properties: the values for `${NAME}`.
    package init(text: String, path: String, properties: [String: String] = [:]) throws(UsageError) {
        self.path = path
        tokens = try tokens(of: text)[...]
        while let name = tokens.popFirst() {
            guard let name: String = name.text, tokens.popFirst() == .mark("{") else {
                throw fail("expected a section name followed by an opening brace")
            }
            var section: LoginSection =
                sections[name] ?? LoginSection(name: name, path: path, properties: properties)
            while tokens.first != .mark("}") { section.modules.append(try takeModule()) }
            sections[name] = section
            tokens.removeFirst()
            guard tokens.popFirst() == .mark(";") else {
                throw fail("expected a semicolon after the section \(name)")
            }
        }
    }

    package func section(_ name: String) throws(UsageError) -> LoginSection {
        guard let section: LoginSection = sections[name] else {
            throw fail("there is no section \(name)" + NearestName.hint(name, in: sections.keys.sorted()))
        }
        return section
    }

    private func fail(_ reason: String) -> UsageError { UsageError(message: "\(path): \(reason)") }

    /// `CLASS required NAME=VALUE …;`
    private mutating func takeModule() throws(UsageError) -> LoginSection.Module {
        guard case .word(let className)? = tokens.popFirst(), case .word? = tokens.popFirst() else {
            throw fail("expected a login module followed by a flag such as required")
        }
        var module = LoginSection.Module(className: className)
        while tokens.first != .mark(";") {
            guard let name: String = tokens.popFirst()?.text, tokens.popFirst() == .mark("=") else {
                throw fail("expected NAME=VALUE options that end with a semicolon")
            }
            guard let value: String = tokens.popFirst()?.text else { throw fail("\(name) has no value") }
            module.options[name] = value
        }
        tokens.removeFirst()
        return module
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
            } else if character == "\"" || character == "'" {
                rest.removeFirst()
                tokens.append(.quoted(try quoted(&rest, until: character)))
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

    private func quoted(_ rest: inout Substring, until end: Character) throws(UsageError) -> String {
        var text = ""
        while let character = rest.popFirst(), !character.isNewline {
            if character == end { return text }
            guard character == "\\", let escaped = rest.popFirst() else {
                text.append(character)
                continue
            }
            text.append(["n": "\n", "t": "\t", "r": "\r"][escaped] ?? escaped)
        }
        throw fail("a quotation mark is missing")
    }
}

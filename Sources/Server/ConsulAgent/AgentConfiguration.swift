import CommandSupport
import ConsulCLI
import ConsulDialect
import TextForms

/// What the flags and files of a Consul's agent say, as one.
///
/// Of several values for a key the last counts, and lists are put together: files in their order, then `-hcl`, then flags.
/// Every key is in the table `AgentKeys` and has a value of its form, or else the initializer throws.
package struct AgentConfiguration: Sendable {
    private(set) var documents: [JSONValue] = []

    /// - Parameters:
    ///   - read: reads a file, or throws a sentence that says why it cannot.
    ///   - names: lists the files in a directory, or throws if it cannot be read.
    package init(
        _ arguments: [String], read: (String) throws(UsageError) -> String,
        names: (String) throws(UsageError) -> [String]
    ) throws(UsageError) {
        var (index, texts, own): (Int, [JSONValue], [JSONValue]) = (0, [], [])
        while index < arguments.count {
            let argument = arguments[index]
            index += 1
            guard argument.hasPrefix("-") else {
                // The word is not quoted, because it may be a key that a space has separated from its flag.
                throw UsageError(message: "Unexpected extra arguments: argument \(index) is not a flag")
            }
            let body = argument.drop { $0 == "-" }
            let equals = body.firstIndex(of: "=")
            let name = String(body[..<(equals ?? body.endIndex)])
            let given = equals.map { String(body[body.index(after: $0)...]) }
            func value() throws(UsageError) -> String {
                if let given { return given }
                guard index < arguments.count else {
                    throw UsageError(message: "flag needs an argument: -\(name)")
                }
                index += 1
                return arguments[index - 1]
            }
            switch name {
            case "config-file": documents.append(try Self.document(at: try value(), read))
            case "config-dir":
                let directory = try value()
                // With -config-format, Consul reads every file, whatever its extension.
                let readsAll = arguments.contains { $0.drop { $0 == "-" }.hasPrefix("config-format") }
                let files: [String]
                do { files = try names(directory) } catch {
                    // Consul also accepts a single file here.
                    guard (try? read(directory)) != nil else { throw error }
                    documents.append(try Self.document(at: directory, read))
                    break
                }
                for file in files.sorted()
                where readsAll || file.hasSuffix(".json") || file.hasSuffix(".hcl") {
                    documents.append(try Self.document(at: "\(directory)/\(file)", read))
                }
            case "hcl": texts.append(try Self.document(try value(), "-hcl"))
            case "config-format": _ = try value()
            default:
                guard let flag = AgentFlag.all.first(where: { $0.name == name }) else {
                    let hint = NearestName.hint("-\(name)", in: AgentFlag.all.map { "-\($0.name)" })
                    throw UsageError(message: "flag provided but not defined: -\(name)\(hint)")
                }
                let text = flag.kind == .flag ? given ?? "true" : try value()
                let setting: JSONValue = try Self.value(text, of: flag)
                // Only this flag has no key that a file could set.
                own.append(name == "dev" ? setting : try Self.decoded(setting, "-\(name)"))
            }
        }
        documents += texts + own
        documents += try expandedTemplates()
    }

    private static func document(
        at path: String, _ read: (String) throws(UsageError) -> String
    ) throws(UsageError) -> JSONValue {
        try document(try read(path), path)
    }

    private static func document(_ text: String, _ source: String) throws(UsageError) -> JSONValue {
        let document: JSONValue
        do { document = try HCLReader.value(in: text) } catch {
            // These two messages quote a word of the file, which may be a token without its quotes.
            var reason = error.description
            if let quote = reason.firstRange(of: "Unknown token") ?? reason.firstRange(of: "key '") {
                reason = reason[..<quote.lowerBound] + "expected KEY = VALUE, with strings in quotes"
            }
            throw UsageError(message: "Error parsing \(source): \(reason)")
        }
        return try decoded(document, source)
    }

    private static func decoded(_ document: JSONValue, _ source: String) throws(UsageError) -> JSONValue {
        do { return try ConfigurationDecoder.decode(document) } catch {
            throw UsageError(message: "\(source): \(error.message)")
        }
    }

    private static func value(_ text: String, of flag: AgentFlag) throws(UsageError) -> JSONValue {
        let value: JSONValue
        switch flag.kind {
        case .text: value = .text(text)
        case .list: value = .list([.text(text)])
        case .number:
            guard Int(text) != nil else {
                throw UsageError(message: "invalid value \"\(text)\" for flag -\(flag.name)")
            }
            value = .number(text)
        case .flag:
            guard let isTrue = GoSyntax.bool(text) else {
                throw UsageError(message: "invalid boolean value \"\(text)\" for -\(flag.name)")
            }
            value = .flag(isTrue)
        case .pairs:
            let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
            value = .members([.init(name: parts.first ?? "", value: .text(parts.count > 1 ? parts[1] : ""))])
        }
        return document(setting: flag.key, to: value)
    }

    static func document(setting key: String, to value: JSONValue) -> JSONValue {
        key.split(separator: ".").reversed().reduce(value) { inner, name in
            .members([.init(name: String(name), value: inner)])
        }
    }

    // MARK: Reading

    /// All that stand under a key like `ports.http`, in their order.
    package func values(_ path: String) -> [JSONValue] {
        path.split(separator: ".").reduce(documents) { found, name in
            found.flatMap { value -> [JSONValue] in
                // HCL may have a block in a list of one.
                let parts: [JSONValue] = if case .list(let elements) = value { elements } else { [value] }
                return parts.flatMap { part -> [JSONValue] in
                    guard case .members(let members) = part else { return [] }
                    return members.filter { $0.name == name }.map(\.value)
                }
            }
        }
    }

    package func text(_ paths: String...) -> String? {
        for path in paths {
            switch values(path).last(where: { $0 != .null }) {
            case .text(let text)?, .number(let text)?: return text
            case .flag(let flag)?: return "\(flag)"
            default: continue
            }
        }
        return nil
    }

    /// The first of these keys that has a value other than the empty string.
    func nonEmptyText(_ paths: String...) -> String? { paths.compactMap { text($0) }.first { !$0.isEmpty } }

    package func isTrue(_ paths: String...) -> Bool { paths.contains { text($0) == "true" } }

    func texts(_ path: String) -> [String] {
        values(path).flatMap { value -> [String] in
            switch value {
            case .text(let text): [text]
            case .list(let elements):
                elements.compactMap { if case .text(let text) = $0 { text } else { nil } }
            default: []
            }
        }
    }
}

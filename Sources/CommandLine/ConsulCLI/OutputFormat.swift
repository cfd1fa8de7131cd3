import CommandSupport
import ConsulDialect

/// How a command prints the objects of the API, as `-format` and `-meta` select.
struct OutputFormat {
    static let flag: ServerFlag = .option("format", .text, "Output format: pretty or json. Default: pretty.")
    static let flags: [ServerFlag] = [flag, .option("meta", .bool, "Also print the hash and the indexes.")]

    let isJSON: Bool
    private let showsMeta: Bool

    /// Call it before the request, so that a mistyped format does not lose a secret that is shown only once.
    init(_ line: VerbLine) throws(UsageError) {
        let name: String = line.text("format") ?? "pretty"
        guard name == "pretty" || name == "json" else {
            throw UsageError(message: "Unknown format: \(name); use pretty or json")
        }
        (isJSON, showsMeta) = (name == "json", line.isTrue("meta"))
    }

    /// Prints an object, or a list of them.
    func show(_ value: JSONValue, _ describe: (JSONValue, _ isInList: Bool) -> String) {
        guard !isJSON else {
            return writeAll(
                trimmed(String(decoding: value.encoded(isPretty: true), as: UTF8.self)) + "\n", to: 1)
        }
        guard case .list(let elements) = value else {
            return writeAll(addingMeta(of: value, to: describe(value, false)), to: 1)
        }
        if elements.isEmpty { writeAll("The list is empty\n", to: 2) }
        for element in elements { writeAll(addingMeta(of: element, to: describe(element, true)), to: 1) }
    }

    /// The lines go after the first, because the last may be rules or a configuration.
    private func addingMeta(of value: JSONValue, to text: String) -> String {
        guard showsMeta else { return text }
        let first: Substring = text.prefix { $0 != "\n" }
        var head = String(first)
        for title in ["Hash", "Create Index", "Modify Index"] {
            let found: String = value.string(title.filter { $0 != " " })
            if !found.isEmpty { head += "\n\(first.hasSuffix(":") ? "   " : "")\(title): \(found)" }
        }
        return head + text[first.endIndex...]
    }
}

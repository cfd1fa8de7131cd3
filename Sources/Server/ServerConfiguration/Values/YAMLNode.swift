import CYaml
import CommandSupport

/// A document in YAML or JSON, as libyaml reads it. A key may stand twice.
///
/// Yams would refuse such a key, which etcd takes, and it imports all of Foundation with 40 MB of tables.
enum YAMLNode {
    /// `isPlain`: without quotes, so that it may be a number, a truth value or null.
    case scalar(String, isPlain: Bool)
    case sequence([YAMLNode])
    case mapping([(key: YAMLNode, value: YAMLNode)])

    /// Aliases can make a short text endless.
    private static let limits = (nodes: 100_000, depth: 32)

    /// Whether anything but empty documents follows the one that the parser has loaded.
    private static func hasFurtherContent(_ parser: UnsafeMutablePointer<yaml_parser_t>) -> Bool {
        while true {
            var document = yaml_document_t()
            guard yaml_parser_load(parser, &document) == 1 else { return true }
            defer { yaml_document_delete(&document) }
            guard let root = yaml_document_get_root_node(&document)?.pointee else { return false }
            if root.type != YAML_SCALAR_NODE || root.data.scalar.length > 0 { return true }
        }
    }

    /// The only document of the text; null where there is none. `path` is for messages.
    init(_ text: String, path: String) throws(UsageError) {
        var (parser, document) = (yaml_parser_t(), yaml_document_t())
        // The parser keeps its own address.
        let problem = withUnsafeMutablePointer(to: &parser) { parser -> String? in
            guard yaml_parser_initialize(parser) == 1 else { return "out of memory" }
            defer { yaml_parser_delete(parser) }
            return (Array(text.utf8) + [0]).withUnsafeBufferPointer { bytes in
                yaml_parser_set_input_string(parser, bytes.baseAddress, bytes.count - 1)
                if yaml_parser_load(parser, &document) == 1 {
                    if !Self.hasFurtherContent(parser) { return nil }
                    yaml_document_delete(&document)
                    return "the settings after the first YAML document would be ignored; remove the --- line"
                }
                let words = [parser.pointee.context, parser.pointee.problem].compactMap(\.self)
                return "line \(parser.pointee.problem_mark.line + 1): "
                    + words.map { String(cString: $0) }.joined(separator: ": ")
            }
        }
        if let problem { throw UsageError(message: "\(path): \(problem)") }
        defer { yaml_document_delete(&document) }

        var count = 0
        func node(_ number: Int32, depth: Int) throws(UsageError) -> YAMLNode {
            count += 1
            guard count <= Self.limits.nodes, depth <= Self.limits.depth else {
                throw UsageError(message: "\(path): too many values, or too deeply nested")
            }
            guard let found = yaml_document_get_node(&document, number)?.pointee else {
                return .scalar("", isPlain: true)
            }
            switch found.type {
            case YAML_SEQUENCE_NODE:
                let items = found.data.sequence.items
                return .sequence(
                    try (items.start..<items.top).map { item throws(UsageError) in
                        try node(item.pointee, depth: depth + 1)
                    })
            case YAML_MAPPING_NODE:
                let pairs = found.data.mapping.pairs
                return .mapping(
                    try (pairs.start..<pairs.top).map { pair throws(UsageError) in
                        (
                            try node(pair.pointee.key, depth: depth + 1),
                            try node(pair.pointee.value, depth: depth + 1)
                        )
                    })
            default:
                let scalar = found.data.scalar
                return .scalar(
                    String(
                        decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length),
                        as: UTF8.self),
                    isPlain: scalar.style == YAML_PLAIN_SCALAR_STYLE)
            }
        }
        self = try node(1, depth: 0)
    }

    var string: String? { if case .scalar(let text, _) = self { text } else { nil } }

    var isNull: Bool {
        if case .scalar(let text, true) = self {
            ["", "~", "null", "Null", "NULL"].contains(text)
        } else {
            false
        }
    }

    /// As YAML 1.1 writes them.
    var truth: Bool? {
        switch string?.lowercased() {
        case "true", "yes", "y", "on": true
        case "false", "no", "n", "off": false
        default: nil
        }
    }

    /// `8589934592`, `8_589_934_592`, `0x200000000`, and `8.589934592e+09`, as Helm writes it.
    var integer: Int64? {
        guard let text = string?.filter({ $0 != "_" }) else { return nil }
        for (prefix, radix) in [("0x", 16), ("0o", 8), ("0b", 2)] where text.hasPrefix(prefix) {
            return Int64(text.dropFirst(2), radix: radix)
        }
        return Int64(text) ?? Double(text).flatMap { Int64(exactly: $0) }
    }
}

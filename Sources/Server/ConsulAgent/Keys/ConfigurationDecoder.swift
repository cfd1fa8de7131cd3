import CommandSupport
import ConsulCLI
import ConsulDialect
import TextForms

/// Checks a configuration file against the table of keys, and gives each key and value one spelling.
///
/// Keys become lowercase, numbers and booleans lose their quotes, `8080.0` becomes `8080`, and one string becomes a
/// list where a list belongs. The code that reads a setting therefore cannot overlook an accepted spelling.
///
/// No message contains a value, which may be a secret.
enum ConfigurationDecoder {
    static func decode(_ document: JSONValue) throws(UsageError) -> JSONValue {
        .members(try decode(document.fields, inBlock: ""))
    }

    /// - Parameter prefix: the path of the block with a final dot; empty for the top level.
    private static func decode(
        _ members: [JSONValue.Member], inBlock prefix: String
    ) throws(UsageError) -> [JSONValue.Member] {
        try members.map { (member: JSONValue.Member) throws(UsageError) -> JSONValue.Member in
            let name: String = member.name.lowercased()
            let path: String = prefix + name
            guard !name.contains(".") else {
                throw unknown(member.name, prefix, remedy: "write it as nested blocks")
            }
            if let key: AgentKey = AgentKeys.all[path] {
                return .init(name: name, value: try decode(member.value, as: key.form, at: path))
            }
            guard AgentKeys.blocks.contains(path) else {
                throw unknown(member.name, prefix, hint: hint(for: name, inBlock: prefix))
            }
            guard member.value != .null else { return .init(name: name, value: .null) }
            guard let inner: [JSONValue.Member] = AgentConfiguration.blockMembers(member.value) else {
                throw invalid(path, .block)
            }
            return .init(name: name, value: .members(try decode(inner, inBlock: path + ".")))
        }
    }

    private static func decode(
        _ value: JSONValue, as form: ValueForm, at path: String
    ) throws(UsageError) -> JSONValue {
        switch (form, value) {
        case (_, .null), (.bool, .flag): return value
        case (.bool, .text(let text)):
            if let flag: Bool = GoSyntax.bool(text) { return .flag(flag) }
        case (.integer, .number(let digits)), (.integer, .text(let digits)):
            if let number: Int = integer(digits) { return .number(number) }
        case (.count, .number(let digits)), (.count, .text(let digits)):
            if let number: Int = integer(digits), number >= 0 { return .number(number) }
        case (.number, .number(let digits)), (.number, .text(let digits)):
            if let number: Int = integer(digits) { return .number(number) }
            if Double(digits)?.isFinite == true { return .number(digits) }
        case (.string(_, let accepts), .text(let text)):
            if text.isEmpty || accepts(text) { return value }
        case (.textList, .text(let text)): return .list(text.isEmpty ? [] : [value])
        case (.textList, .list(let elements)):
            if elements.allSatisfy({ $0 == .text($0.word) }) { return value }
        case (.block, _):
            if AgentConfiguration.blockMembers(value) != nil { return value }
        case (.map(let inner), _):
            guard let members: [JSONValue.Member] = AgentConfiguration.blockMembers(value) else { break }
            return .members(
                try members.map { (member: JSONValue.Member) throws(UsageError) -> JSONValue.Member in
                    let place: String = "\(path).\(Secrets.keyName(member.name))"
                    return .init(name: member.name, value: try decode(member.value, as: inner, at: place))
                })
        case (.definition(let kind), .members(let members)):
            return .members(try decode(members, of: kind, at: path))
        case (.definition(let kind), .list(let elements)):
            guard AgentConfiguration.blockMembers(value) != nil else { break }
            let blocks: [JSONValue] = try elements.map { (block: JSONValue) throws(UsageError) -> JSONValue in
                .members(try decode(block.fields, of: kind, at: path))
            }
            // HCL and JSON may write any block as a list of one block.
            return blocks.count == 1 ? blocks[0] : .list(blocks)
        default: break
        }
        throw invalid(path, form)
    }

    private static func decode(
        _ fields: [JSONValue.Member], of kind: DefinitionKind, at path: String
    ) throws(UsageError) -> [JSONValue.Member] {
        try fields.map { (field: JSONValue.Member) throws(UsageError) -> JSONValue.Member in
            guard let form: ValueForm = kind.form(of: field.name) else {
                let hint: String = NearestName.hint(field.name.lowercased(), in: kind.fields.keys.sorted())
                throw unknown(field.name, path + ".", hint: hint)
            }
            let value: JSONValue = try decode(field.value, as: form, at: "\(path).\(field.name)")
            return .init(name: field.name, value: value)
        }
    }

    private static func integer(_ digits: String) -> Int? {
        Int(digits) ?? Double(digits).flatMap { Int(exactly: $0) }
    }

    /// Suggests the same key in another block, or else a similar key in this block.
    private static func hint(for name: String, inBlock prefix: String) -> String {
        let paths: [String] = (Array(AgentKeys.all.keys) + AgentKeys.blocks).sorted()
        let siblings: [String] = paths.filter { $0.hasPrefix(prefix) }
            .map { String($0.dropFirst(prefix.count)) }.filter { !$0.contains(".") }
        let elsewhere: [String] = paths.filter { $0 == name || $0.hasSuffix("." + name) }
        guard elsewhere.count == 1, !siblings.contains(where: { Typo.isTypo(name, of: $0) }) else {
            return NearestName.hint(name, in: siblings)
        }
        return "; did you mean \(elsewhere[0])\(elsewhere[0] == name ? " at the top level" : "")?"
    }

    private static func unknown(
        _ name: String, _ prefix: String, remedy: String = "correct or remove it", hint: String = ""
    ) -> UsageError {
        UsageError(message: "\(prefix)\(Secrets.keyName(name)) is not a configuration key: \(remedy)\(hint)")
    }

    private static func invalid(_ path: String, _ form: ValueForm) -> UsageError {
        UsageError(message: "\(path) has an invalid value: expected \(form.name)")
    }
}

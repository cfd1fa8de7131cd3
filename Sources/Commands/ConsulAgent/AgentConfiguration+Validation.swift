import CommandSupport
import ConsulCLI
import ConsulDialect
import TextForms

// Checks a configuration against the table of security settings. No message contains a value, which may be a
// secret.
extension AgentConfiguration {
    private static let securityPrefixes: [String] = ["acl", "verify", "tls", "encrypt", "auto_encrypt"]

    /// Throws for the first security setting that is unknown, malformed or not supported in this role.
    func validateSecuritySettings(isServer: Bool) throws(UsageError) {
        for member in documents.flatMap(\.fields) {
            if Self.isSecuritySetting(member.name) {
                try Self.validateForm(member, in: "")
            } else if Self.resemblesSecuritySetting(member.name) {
                throw Self.unknownKey(member.name, in: "")
            }
        }
        for (path, key) in AgentSecurityKey.all.sorted(by: { $0.key < $1.key }) {
            guard case .refused(let harmless, let remedy) = isServer ? key.onServer : key.onClient else {
                continue
            }
            let isRequested =
                if let value = text(path) {
                    !(["", "false"] + harmless).contains(value)
                } else {
                    values(path).contains { !$0.elements.isEmpty || !$0.fields.isEmpty }
                }
            if isRequested { throw UsageError(message: "\(path) is not enforced by Synod: \(remedy)") }
        }
    }

    /// Whether a top-level key is a security setting or a block of them.
    static func isSecuritySetting(_ name: String) -> Bool {
        AgentSecurityKey.all[name] != nil || AgentSecurityKey.blocks.contains(name)
    }

    private static func resemblesSecuritySetting(_ name: String) -> Bool {
        let lowered = name.lowercased()
        return securityPrefixes.contains(where: lowered.hasPrefix)
            || names(in: "").contains { lowered.hasPrefix($0 + ".") || Typo.isTypo(name, of: $0) }
            // The settings of a block, written outside it.
            || ["acl", "acl.tokens", "http_config", "limits"].flatMap(names(in:)).contains(lowered)
    }

    /// The keys that a block may contain; those of the top level for an empty path.
    private static func names(in block: String) -> [String] {
        let prefix = block.isEmpty ? "" : block + "."
        return (Array(AgentSecurityKey.all.keys) + AgentSecurityKey.blocks).filter { $0.hasPrefix(prefix) }
            .map { String($0.dropFirst(prefix.count)) }.filter { !$0.contains(".") }.sorted()
    }

    private static func unknownKey(_ name: String, in block: String) -> UsageError {
        let hint = NearestName.hint(name.lowercased(), in: names(in: block))
        let path = (block.isEmpty ? "" : block + ".") + Secrets.keyName(name)
        let remedy = name.contains(".") ? "write it as nested blocks" : "correct or remove it"
        return UsageError(message: "\(path) is not a known security setting: \(remedy)\(hint)")
    }

    private static func validateForm(_ member: JSONValue.Member, in block: String) throws(UsageError) {
        let path = block.isEmpty ? member.name : "\(block).\(member.name)"
        guard !member.name.contains("."), isSecuritySetting(path) else {
            throw unknownKey(member.name, in: block)
        }
        guard member.value != .null else { return }
        if let key = AgentSecurityKey.all[path] {
            guard let expected = expectation(of: key.form, unmetBy: member.value) else { return }
            throw UsageError(message: "\(path) has an invalid value: expected \(expected)")
        }
        guard let members = blockMembers(member.value) else {
            throw UsageError(message: "\(path) has an invalid value: expected a block")
        }
        for inner in members { try validateForm(inner, in: path) }
    }

    /// The members of a block, which HCL may also write as a list of blocks. Nil for any other value.
    static func blockMembers(_ value: JSONValue) -> [JSONValue.Member]? {
        let parts: [JSONValue] = if case .list(let elements) = value { elements } else { [value] }
        guard parts.allSatisfy({ if case .members = $0 { true } else { false } }) else { return nil }
        return parts.flatMap(\.fields)
    }

    private static func expectation(of form: AgentSecurityKey.Form, unmetBy value: JSONValue) -> String? {
        func isText(_ value: JSONValue) -> Bool { if case .text = value { true } else { false } }
        switch form {
        case .unread: return nil
        case .bool:
            let valid: [JSONValue] = [.flag(true), .flag(false), .text("true"), .text("false")]
            return valid.contains(value) ? nil : "true or false"
        case .integer:
            let digits: String = if case .number(let digits) = value { digits } else { value.word }
            return Int(digits) == nil ? "an integer" : nil
        case .text: return isText(value) ? nil : "a string in quotes"
        case .choice(let allowed):
            return isText(value) && (allowed + [""]).contains(value.word)
                ? nil : "one of \(allowed.joined(separator: ", "))"
        case .textList:
            if case .list(let elements) = value, elements.allSatisfy(isText) { return nil }
            return isText(value) ? nil : "a list of strings"
        case .textMap:
            return blockMembers(value)?.allSatisfy { isText($0.value) } == true ? nil : "a block of strings"
        }
    }
}

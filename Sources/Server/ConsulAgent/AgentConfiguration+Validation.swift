import CommandSupport
import ConsulCLI
import ConsulDialect
import TextForms

// Checks what depends on the agent's role or on several files. `ConfigurationDecoder` has checked each file alone.
extension AgentConfiguration {
    /// Throws for the first setting that is refused in this role. No message contains a value, which may be a secret.
    func validateSecuritySettings(isServer: Bool) throws(UsageError) {
        for (path, key): (String, AgentKey) in AgentKeys.all.sorted(by: { $0.key < $1.key }) {
            guard case .refused(let harmless, let remedy) = key.support(isServer: isServer),
                sets(path, otherThan: harmless)
            else { continue }
            let place: String = if case .obeyed = key.onServer { "on a client agent" } else { "by Synod" }
            throw UsageError(message: "\(path) is not supported \(place): \(remedy)")
        }
        if isTrue("bootstrap"), sets("bootstrap_expect", otherThan: ["0", "1"]) {
            throw UsageError(
                message: "bootstrap starts a cluster of one server, but bootstrap_expect asks for more; "
                    + "remove one of them")
        }
    }

    /// Whether a key has a value that is neither empty nor one of `harmless`. Durations are compared by their length.
    func sets(_ path: String, otherThan harmless: [String]) -> Bool {
        guard let value: String = text(path) else {
            return values(path).contains { $0 != .null && $0 != .list([]) }
        }
        let length: Int64? = GoDuration.nanoseconds(value)
        return !value.isEmpty
            && !harmless.contains { $0 == value || length != nil && GoDuration.nanoseconds($0) == length }
    }

    /// The members of a block, which HCL may also write as a list of blocks. Nil for any other value.
    static func blockMembers(_ value: JSONValue) -> [JSONValue.Member]? {
        let parts: [JSONValue] = if case .list(let elements) = value { elements } else { [value] }
        guard parts.allSatisfy({ if case .members = $0 { true } else { false } }) else { return nil }
        return parts.flatMap(\.fields)
    }
}

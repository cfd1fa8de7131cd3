/// Keeps secrets out of messages, logs and printed settings.
package enum Secrets {
    static let placeholder: String = "<hidden>"

    private static let words: [String] = [
        "passw", "secret", "token", "superdigest", "super-digest", "credential", "discovery-user",
    ]

    /// Returns the value of a setting for display, or a placeholder if the setting's name suggests a secret.
    package static func display(_ value: String, of name: String) -> String {
        isSecret(name) ? placeholder : value
    }

    package static func isSecret(_ name: String) -> Bool {
        let lowered = name.lowercased()
        return words.contains { lowered.firstRange(of: $0) != nil }
    }

    /// Returns an unknown key for display. A wrong separator can make the value part of the key, so the
    /// result ends before the first character that no key contains.
    package static func keyName(_ key: String) -> String {
        let name = key.prefix { $0.isLetter || $0.isNumber || "-_.".contains($0) }
        return name.count == key.count ? key : name + "…"
    }
}

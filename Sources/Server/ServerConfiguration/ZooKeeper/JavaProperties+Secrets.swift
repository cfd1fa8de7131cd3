import CommandSupport

extension JavaProperties {
    /// Returns the text of a properties file without the values of its passwords and digests.
    ///
    /// A file that mentions no secret is returned unchanged. Any other file is rewritten from its entries,
    /// which also drops comments that contain an earlier password.
    package static func hidingSecrets(in text: String) -> String {
        let entries = JavaProperties(text).entries
        guard Secrets.isSecret(text) || entries.contains(where: { Secrets.isSecret($0.name) }) else {
            return text
        }
        return entries.map { "\($0.name)=\(Secrets.display($0.value, of: $0.name))\n" }.joined()
    }
}

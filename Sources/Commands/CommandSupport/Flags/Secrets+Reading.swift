extension Secrets {
    /// Trims a token or digest, such as one from a Kubernetes Secret that was made from a file. No client could send it
    /// with the white space. A blank one stays, because an empty setting would turn its protection off.
    package static func token(_ text: String) -> String {
        let token: String = trimmed(text.trimmingPrefix("\u{FEFF}"))
        return token.isEmpty ? text : token
    }

    /// Returns the first line of a file. Spaces can be part of a password, so they stay.
    package static func password(inFile path: String) throws(UsageError) -> String {
        String(try ProcessInput.contents(path).prefix { !$0.isNewline })
    }
}

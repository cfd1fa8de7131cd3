import FileAccess

extension Secrets {
    /// Trims a token or digest, such as one from a Kubernetes Secret that was made from a file. No client could send it
    /// with the white space. A blank one stays, because an empty setting would turn its protection off.
    package static func token(_ text: String) -> String {
        let token: String = trimmed((try? TextFile.text(of: Array(text.utf8), named: "")) ?? text)
        return token.isEmpty ? text : token
    }

    /// Returns the text of a file without the white space around it.
    package static func readToken(from path: String) throws(UsageError) -> String {
        try nonempty(trimmed(try ProcessInput.contents(path)), from: path)
    }

    /// Returns the first line of a file. Spaces can be part of a password, so they stay.
    package static func password(inFile path: String) throws(UsageError) -> String {
        try nonempty(String(try ProcessInput.contents(path).prefix { !$0.isNewline }), from: path)
    }

    /// A request with an empty credential would run as the anonymous user.
    package static func nonempty(_ secret: String, from path: String) throws(UsageError) -> String {
        guard secret.isEmpty else { return secret }
        throw UsageError(
            message: "\(path) is empty or begins with an empty line; put the credential on its first line")
    }
}

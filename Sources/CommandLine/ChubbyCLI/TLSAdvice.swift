/// Explains a failed TLS handshake in terms of the flags of `synod chubby` and `synod proxy`.
enum TLSAdvice {
    /// Fragments of the TLS library's errors, in lower case and with spaces for underscores. The first row
    /// that matches applies.
    private static let causes: [(fragments: [String], advice: String)] = [
        (
            ["certificate verify failed"],
            "the server's certificate cannot be verified; pass the CA certificate that signed it with "
                + "--cacert, and check that it has not expired"
        ),
        (
            ["failedtovalidatehostname"],
            "the server's certificate is not valid for this address; use a host name or IP address that "
                + "the certificate contains"
        ),
        (
            ["alert certificate required"],
            "the server requires a client certificate; pass --cert and --key"
        ),
        (
            ["unknown ca", "bad certificate", "certificate expired", "certificate unknown", "decrypt error"],
            "the server rejected the client certificate; check that --cert has not expired and is signed by "
                + "the CA in the server's --chubby-ca-file"
        ),
        (
            ["wrong version number"],
            "the server does not use TLS; omit --cacert, --cert and --key, or enable TLS on the server"
        ),
        (
            ["sslerror", "handshakefailed", "uncleanshutdown"],
            "the handshake failed; check that the server uses TLS on this port, and check --cacert, --cert "
                + "and --key"
        ),
    ]

    /// Returns the cause and the remedy, or nil if the client's message does not describe a TLS failure.
    static func explain(_ message: String) -> String? {
        let text: String = message.lowercased().replacing("_", with: " ")
        for cause: (fragments: [String], advice: String) in causes {
            for fragment: String in cause.fragments where text.firstRange(of: fragment) != nil {
                return cause.advice
            }
        }
        return nil
    }
}

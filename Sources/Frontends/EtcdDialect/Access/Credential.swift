import GRPC

/// What a client has shown of who it is. Whether that counts is found out when it matters.
enum Credential: Hashable {
    /// What `Authenticate` has answered.
    case token(String)
    /// The common name in a certificate that somebody whom the operator trusts has signed.
    case certificate(String)

    /// HTTP libraries and proxies write this before a token.
    private static let scheme: String = "Bearer "

    /// A token counts more than a certificate.
    init?(_ metadata: GRPCMetadata, certificateName: String?) {
        if let token = metadata["token"] ?? metadata["authorization"] {
            self = .token(token.hasPrefix(Self.scheme) ? String(token.dropFirst(Self.scheme.count)) : token)
        } else if let certificateName {
            self = .certificate(certificateName)
        } else {
            return nil
        }
    }
}

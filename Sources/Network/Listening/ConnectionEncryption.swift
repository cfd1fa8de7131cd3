extension ClientListener {
    /// To a connection's handlers, before anything that the client says: how far its encryption has come. Where nothing is
    /// told, there is none.
    package enum Encryption: Sendable {
        /// The two agree on keys.
        case begun
        /// Nobody else reads what passes from here on. The client's certificate in DER, where it has shown one: somebody
        /// whom the operator trusts has signed it.
        case done(certificate: [UInt8]?)
    }
}

/// The places in a configuration where a security setting may stand.
enum AgentSecurityKey {
    /// The paths of a TLS setting in its legacy form and in each block that Synod has a listener for.
    static func tlsPaths(_ name: String) -> [String] {
        [name] + ["defaults", "https", "internal_rpc"].map { "tls.\($0).\(name)" }
    }
}

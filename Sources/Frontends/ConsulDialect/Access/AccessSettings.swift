/// Who may do what, as far as an operator says it and not a document of the catalog.
package struct AccessSettings: Sendable {
    /// Without it everybody may do everything.
    package var isOn = false
    /// Whether what no rule is about is allowed.
    package var allowsByDefault = true
    /// Whether a right of its own is needed to list keys (`enable_key_list_policy`).
    package var listsNeedRight = false
    /// The secret of a token that may do everything, which is created at most once; empty for none.
    package var managementToken = ""
    /// Of this process itself: `default` for clients that show none.
    package var ownTokens: [String: String] = [:]
    /// Tells, once, up to which index the first token was lost, so that another first one may be made.
    package var takeReset: @Sendable () -> UInt64? = { nil }

    /// Whether client agents get certificates (`auto_encrypt.allow_tls`).
    package var issuesAgentCertificates: Bool = false

    package init() {}

    var policy: String { !isOn || allowsByDefault ? "allow" : "deny" }
}

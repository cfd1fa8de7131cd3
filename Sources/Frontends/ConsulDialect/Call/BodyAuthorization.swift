import Coordination

extension ConsulCall {
    /// Refuses a large body that this client's token cannot use, judging by the request head alone. The
    /// handler still makes the exact decision, which often depends on the body.
    func authorizeLargeBody(_ route: ConsulRoute?, isSnapshotUpload: Bool) throws(ConsulFault) {
        let settings = endpoint.server.access.settings
        // The first request to a new cluster creates these tokens, so the store may not have them yet.
        let isInitialToken = !secret.isEmpty && secret == settings.managementToken
        let isAnonymous = secret.isEmpty && settings.allowsByDefault && !isSnapshotUpload
        if settings.isOn, isInitialToken || isAnonymous, !endpoint.beginnings().isEmpty { return }
        if isSnapshotUpload {
            do { try authorize(.operators(.snapshot)) } catch {
                auditOutcome(ConsulAnswer(status: error.status))
                throw error
            }
        }
        guard settings.isOn else { return }
        let rights = try rights()
        guard !isSnapshotUpload else { return try rights.demand(.write, .acl) }
        let isAllowed: Bool =
            switch route {
            case .key(let key)? where method == .PUT: rights.allows(.write, .key, key)
            // A transaction may consist of reads.
            case .transaction?: rights.allowsAnything(.read, of: [.key]) || rights.allowsAnything(.write)
            default: rights.allowsAnything(.write)
            }
        guard isAllowed else { throw ConsulFault(.forbidden, "Permission denied") }
    }
}

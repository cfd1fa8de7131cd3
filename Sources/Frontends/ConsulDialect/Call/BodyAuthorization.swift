import Coordination

/// Refuses a large body that the caller's token cannot use, judging by the request head alone. The handler still makes the
/// exact decision, which often depends on the body.
struct BodyAuthorization: CallScoped {
    let call: ConsulCall

    func authorize(_ route: ConsulRoute?, isSnapshotUpload: Bool) throws(ConsulFault) {
        let settings = endpoint.server.access.settings
        // The first request to a new cluster creates these tokens, so the store may not have them yet.
        let isInitialToken = !caller.secret.isEmpty && caller.secret == settings.managementToken
        let isAnonymous = caller.secret.isEmpty && settings.allowsByDefault && !isSnapshotUpload
        if settings.isOn, isInitialToken || isAnonymous, !endpoint.beginnings().isEmpty { return }
        if isSnapshotUpload {
            do { try ClusterAuthorization(call: call).authorize(.operators(.snapshot)) } catch {
                audit.logOutcome(ConsulAnswer(status: error.status))
                throw error
            }
        }
        guard settings.isOn else { return }
        let rights = try store.rights()
        guard !isSnapshotUpload else { return try rights.demand(.write, .acl) }
        let isAllowed: Bool =
            switch route {
            case .key(let key)? where request.method == .PUT: rights.allows(.write, .key, key)
            // A transaction may consist of reads.
            case .transaction?: rights.allowsAnything(.read, of: [.key]) || rights.allowsAnything(.write)
            default: rights.allowsAnything(.write)
            }
        guard isAllowed else { throw ConsulFault(.forbidden, "Permission denied") }
    }
}

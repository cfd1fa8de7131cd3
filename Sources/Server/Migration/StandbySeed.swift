import AdminAPI
import AdminCLI
import CommandSupport
import Coordination
import Runtime
import TextForms

/// Creates the data directory of a standby's first member from a backup of the primary.
package enum StandbySeed {
    /// The primary keeps its changes from before the backup on, so the standby can continue exactly where the backup ends.
    package static func create(
        _ options: ServerOptions, following source: MigrationSource, backlogBytes: String?
    ) throws
        -> Restoration
    {
        let login: [UInt8] = Array("\(source.user):\(try source.password())".utf8)
        let authorization: String? =
            source.user.isEmpty ? nil : "Basic " + String(decoding: Base64.encode(login), as: UTF8.self)
        let client: AdminClient = try source.firstAvailable { (url: ServerURL) in
            let client: AdminClient = try source.adminClient(url, authorization: authorization)
            _ = try client.send(.GET, "migration", patienceSeconds: 10)
            return client
        }
        StandbyInterruption.install()
        let attached: AdminResponse<AttachedStandby> = try attach(through: client, backlogBytes: backlogBytes)
        var record = MigrationRecord()
        (record.source, record.phase, record.isSeed) = (source, .following, true)
        // The secret replaces the administrator's password.
        (record.source.user, record.source.passwordFile, record.source.secret) = ("", "", attached.secret)
        record.accessVersion = attached.secret
        record.sourceClusterID = UInt64(attached.clusterID, radix: 16) ?? 0
        do {
            return try Restoration.restore(options) { (receive: @escaping ([UInt8]) throws -> Void) in
                try client.stream(.GET, "backup", patienceSeconds: 60) { (bytes: [UInt8]) in
                    try StandbyInterruption.throwIfReceived()
                    try receive(bytes)
                }
            } then: { (store: any OrderedStore, contents: Restoration.Contents) in
                try StandbyInterruption.throwIfReceived()
                guard let slot: StandbySlot = try store.read({ try StandbySlot.read(from: $0) }),
                    slot.secret == record.source.secret
                else { throw UsageError(message: "the standby was detached while its backup was taken") }
                record.position = Int64(slot.last)
                try store.write { try record.write(to: $0) }
                return contents
            }
        } catch {
            throw detach(secret: attached.secret, from: source) ? error : mayBeAttached(after: error)
        }
    }

    private static func attach(through client: AdminClient, backlogBytes: String?) throws
        -> AdminResponse<AttachedStandby>
    {
        do { return try client.request(.POST, "standby/attach", ["limit-bytes": backlogBytes]) } catch {
            // Anything but a refusal can have come after the commit, and the secret for a detach has not arrived.
            let isRefusal: Bool = (error as? AdminFailure).map { $0.status < 500 } ?? false
            throw isRefusal ? error : mayBeAttached(after: error)
        }
    }

    /// Tries every member, because the one that served the backup may be what has failed.
    private static func detach(secret: String, from source: MigrationSource) -> Bool {
        let response: JSONValue? = try? source.firstAvailable { (url: ServerURL) in
            try source.adminClient(url, authorization: "Standby " + secret).send(
                .POST, "standby/detach", patienceSeconds: 10)
        }
        return response != nil
    }

    private static func mayBeAttached(after error: any Error) -> UsageError {
        UsageError(
            message: MigrationFailure(error).description
                + "\nThe source may still keep changes for this standby. "
                + "If synod migrate status shows it there once all members respond, run synod migrate abort on the source."
        )
    }
}

import CommandSupport
import Coordination
import Runtime

/// Restores a member's own backup and archive into a temporary store, and compares the result with the live store.
package enum TrialRestore {
    /// The live store at one moment.
    package struct Expectation: Sendable {
        package let slot: UInt64
        package let revision: Int64
        let digest: StoreDigest

        /// Reads the whole view.
        package init(of view: any OrderedReader) throws {
            (slot, revision) = (try AppliedState.slot(in: view), try LedgerReader(view).revision())
            digest = try StoreDigest(of: view)
        }
    }

    /// Throws unless the empty `store` ends up as expected.
    package static func run(
        _ backup: StoredBackup, at destination: any BackupDestination, into store: any OrderedStore,
        expecting expected: Expectation, checkCancellation: () throws -> Void
    ) throws {
        let recovery = ArchiveRecovery(
            of: backup, in: try BackupCatalog(destination), to: .slot(expected.slot))
        let sink = CheckpointSink(store)
        do {
            try recovery.readBackup {
                try checkCancellation()
                try sink.receive($0)
            }
            try sink.end()
        } catch let error as CheckpointError { throw UnreadableFile(backup.name, damage: "it is \(error)") }
        var damage: String?
        let result: ArchiveRecovery.Result = try recovery.replay(
            into: store, warn: { damage = $0 }, checkCancellation: checkCancellation)
        guard result.revision == expected.revision else {
            throw UsageError(
                message:
                    "\(backup.name) and the archive lead to revision \(result.revision), but the member was at \(expected.revision)"
            )
        }
        guard try store.read({ try StoreDigest(of: $0) }) == expected.digest else {
            throw UsageError(
                message:
                    "the state restored from \(backup.name) differs from the member's at revision \(expected.revision)"
            )
        }
        if let damage { throw UsageError(message: damage) }
    }
}

// The responses about a migration and a standby.

/// The response to `migration`, `migration/start` and `migration/abort`.
package struct AdminMigration: AdminMessage {
    /// The outcome of the last verification or cutover.
    package struct Outcome: AdminMessage {
        package let request: Int
        package let success: Bool
        package let summary: String?
        package let details: [String]
    }

    package struct Progress: AdminMessage {
        package let from, source, phase: String
        package let position, behind: Int
        package let lagSeconds: Int?
        package let problem: String?
        package let sourceReleased: Bool
        package let result: Outcome?
        package let servers: [Server]
        /// Nil unless the source of a finished migration may still run.
        package var heldLeases: Int?
    }

    /// A server of the source.
    package struct Server: AdminMessage {
        package let name, address: String
        /// `none` without an agent, `ready` or `fenced`.
        package let fence: String
        package let problem: String?
    }

    package struct Standby: AdminMessage {
        package let state: String
        package let backlogBytes, limitBytes: Int
    }

    package let revision: Int
    package let migration: Progress?
    package let standby: Standby?
}

/// The response to `migration/verify` and `migration/cutover`.
package struct AcceptedMigrationRequest: AdminMessage {
    /// The number under which `AdminMigration.Outcome` reports the outcome.
    package let request: Int
}

/// The response to `standby/attach`.
package struct AttachedStandby: AdminMessage {
    package let secret, clusterID: String
}

/// The response to `standby/log`.
package struct StandbyLog: AdminMessage {
    package let last: Int
    /// A `MigrationBatch` in base64.
    package let entries: String
    package let term: Int
    /// The cluster settings that the standby follows, without those that are not set.
    package let settings: [AdminSettingList.Setting]
}

/// The response to `migration/record`.
package struct EncodedMigration: AdminMessage {
    /// A `MigrationRecord` in base64.
    package let record: String
}

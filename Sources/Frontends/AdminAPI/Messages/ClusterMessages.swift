// The responses that describe and change the cluster. Members are named by their name, or else by their ID.

/// The response to `status`.
package struct AdminStatus: AdminMessage {
    package struct Alarm: AdminMessage {
        package let alarm, member: String
    }

    package struct Member: AdminMessage {
        package let name, id, role: String
        package let reachable: Bool
        package let error, release: String?
        /// These are nil if the member has not reported.
        package let lag, storeBytes, storeBytesInUse, quotaBytes: Int?
        package let dataDirectory: String?
        package let lastBackupUnixSeconds: Int?
        package let peerURLs, clientURLs: [String]
    }

    package let health, clusterID, member: String
    package let leader: String?
    package let voters, healthyVoters, failureTolerance, revision, compactRevision: Int
    package let alarms: [Alarm]
    package let members: [Member]
    package let migration: AdminMigration.Progress?
    package let standby: AdminMigration.Standby?
}

/// The response to `doctor`.
package struct AdminFindings: AdminMessage {
    package let findings: [Finding]
    /// Facts that are no problem, such as the age of a trial restore.
    package let notes: [String]
}

/// The response to `members/add`.
package struct AddedMember: AdminMessage {
    package struct Other: AdminMessage {
        package let name: String
        package let peerURLs: [String]
    }

    package let id: String
    package let peerURLs: [String]
    package let otherMembers: [Other]
}

/// The response to `members/promote` and `members/remove`, and the first field of that to `members/update`.
package struct ChangedMember: AdminMessage {
    package let member: String
}

/// The response to `leader/transfer`.
package struct TransferredLeadership: AdminMessage {
    package let previousLeader, leader: String
}

/// The response to `alarms/clear`.
package struct ClearedAlarms: AdminMessage {
    package let alarm: String
    package let cleared: Int
    package let membersOverQuota: [String]
    package let membersWithFullDisk: [String]
}

/// The response to `compact`.
package struct CompactedHistory: AdminMessage {
    package let compactRevision: Int
}

/// The response to `defrag`.
package struct DefragmentedStore: AdminMessage {
    package let storeBytesBefore, storeBytes: Int
}

/// The response to `log-level`.
package struct ChangedLogLevel: AdminMessage {
    package let level: String
}

import CommandSupport
import Coordination

extension ServerFlag.Section {
    static let history = Self(title: "Change history and audit log")
}

let historyFlags: [ServerFlag] = [
    ServerFlag(
        name: "history-retention", section: .history, kind: .duration, standard: "24h",
        help: """
            How long this member keeps the time, principal and address of each change, and the values that synod admin undo \
            needs. 0 turns the change history off.
            """),
    ServerFlag(
        name: "history-max-bytes", section: .history, kind: .size, standard: "0",
        help: """
            Size of the change history beyond which its oldest entries are removed early. It does not count toward the storage quota. \
            0 selects 1/16 of --quota-backend-bytes, or 128 MiB without a quota.
            """),
    ServerFlag(
        name: "audit-log", section: .history, kind: .text, standard: "",
        help: """
            Path to a file to which this member appends a JSON line for each change, administrative request and denied request. \
            It holds no values or secrets. SIGHUP reopens the file. The values stdout and stderr name those streams.
            """),
]

/// The settings of `historyFlags`.
package struct HistorySettings: Sendable {
    package private(set) var retention: ChangeJournal.Retention = .off
    package private(set) var auditLogPath: String?

    package var isRecording: Bool { retention != .off }

    package init() {}

    /// - Parameter quotaBytes: zero if the store has no quota.
    package init(_ values: FlagValues, quotaBytes: Int) throws(UsageError) {
        let period: Duration = try values.period("history-retention")
        auditLogPath = values.nonemptyText("audit-log")
        let bytes: Int = try values.number("history-max-bytes")
        guard period > .zero else {
            guard bytes == 0, auditLogPath == nil else {
                throw UsageError(
                    message:
                        "--\(bytes == 0 ? "audit-log" : "history-max-bytes") needs a --history-retention above 0"
                )
            }
            return
        }
        guard quotaBytes <= 0 || bytes <= quotaBytes / 2 else {
            throw UsageError(message: "--history-max-bytes must be at most half of --quota-backend-bytes")
        }
        retention = ChangeJournal.Retention(
            milliseconds: period.components.seconds * 1000,
            bytes: bytes > 0 ? bytes : quotaBytes > 0 ? quotaBytes / 16 : 128 << 20)
    }
}

import CommandSupport
import ScheduledBackups
import TextForms

extension ServerFlag.Section {
    static let backups = Self(title: "Scheduled backups")
}

let backupScheduleFlags: [ServerFlag] = [
    ServerFlag(
        name: "backup-to", section: .backups, kind: .text, standard: "",
        help: """
            Directory or s3://BUCKET/PREFIX to which this member saves backups of all APIs on a schedule. S3 needs \
            the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and uses AWS_SESSION_TOKEN if \
            that is set. Empty turns scheduled backups off.
            """),
    ServerFlag(
        name: "backup-interval", section: .backups, kind: .duration, standard: "1h",
        help: "Time between scheduled backups, at least 1s."),
    ServerFlag(
        name: "backup-keep", section: .backups, kind: .unsigned, standard: "24",
        help: "Number of this member's scheduled backups to keep, from 1 to 10000. Older ones are deleted."),
    ServerFlag(
        name: "archive-interval", section: .backups, kind: .duration, standard: "0s",
        help: """
            How often this member saves its latest changes to --backup-to, at least 1s. With this archive, synod restore --to \
            recovers any revision or time since the oldest backup. 0 turns archiving off.
            """),
    ServerFlag(
        name: "backup-s3-endpoint", section: .backups, kind: .text, standard: "",
        help: """
            URL of the S3-compatible server for scheduled backups, as https://HOST[:PORT] or http://HOST[:PORT]. \
            Required if --backup-to names a bucket.
            """),
    ServerFlag(
        name: "backup-s3-region", section: .backups, kind: .text, standard: "us-east-1",
        help: "Region of the S3 bucket for scheduled backups."),
    ServerFlag(
        name: "backup-s3-ca-file", section: .backups, kind: .text, standard: "",
        help: """
            Path to the CA certificates (PEM) that verify the S3 server for scheduled backups. By default, the \
            system's CAs are trusted.
            """),
]

/// The settings of a member's scheduled backups.
struct BackupSchedule: Sendable {
    let destination: any BackupDestination
    let intervalSeconds: Int
    let keep: Int
    /// Zero if the member archives no changes.
    let archiveInterval: Duration
    /// Nil for S3.
    let directory: String?

    /// Nil if the member takes no backups.
    init?(_ values: FlagValues, environment: [String: String] = ProcessInput.environment) throws(UsageError) {
        let location: String = values["backup-to"]
        let isS3: Bool = location.hasPrefix("s3://")
        for flag in backupScheduleFlags where values[flag.name] != flag.standard {
            guard !location.isEmpty, isS3 || !flag.name.hasPrefix("backup-s3-") else {
                let needed: String =
                    flag.name.hasPrefix("backup-s3-") ? "--backup-to=s3://BUCKET/PREFIX" : "--backup-to"
                throw UsageError(message: "--\(flag.name) has no effect without \(needed)")
            }
        }
        guard !location.isEmpty else { return nil }
        guard let interval: Duration = values.duration("backup-interval"), interval >= .seconds(1) else {
            throw UsageError(message: "--backup-interval must be at least 1s")
        }
        (intervalSeconds, keep) = (Int(interval.components.seconds), try values.number("backup-keep"))
        guard (1...10_000).contains(keep) else {
            throw UsageError(message: "--backup-keep must be from 1 to 10000")
        }
        let period: Duration = .nanoseconds(GoDuration.nanoseconds(values["archive-interval"]) ?? -1)
        guard period == .zero || period >= .seconds(1) else {
            throw UsageError(message: "--archive-interval must be 0, or at least 1s")
        }
        guard isS3 || !location.contains("://") else {
            throw UsageError(message: "--backup-to must be a directory or s3://BUCKET/PREFIX")
        }
        (archiveInterval, directory) = (period, isS3 ? nil : location)
        destination = try Self.destination(location, values, environment: environment)
    }

    static func destination(_ location: String, _ values: FlagValues, environment: [String: String])
        throws(UsageError) -> any BackupDestination
    {
        location.hasPrefix("s3://")
            ? try bucket(location, values, environment) : DirectoryDestination(location)
    }

    private static func bucket(_ location: String, _ values: FlagValues, _ environment: [String: String])
        throws(UsageError) -> any BackupDestination
    {
        func variable(_ name: String) -> String? {
            environment[name].map(trimmed).flatMap { $0.isEmpty ? nil : $0 }
        }
        guard let id: String = variable("AWS_ACCESS_KEY_ID"),
            let secret: String = variable("AWS_SECRET_ACCESS_KEY")
        else {
            throw UsageError(
                message:
                    "\(location) needs the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            )
        }
        let text = String(values["backup-s3-endpoint"].reversed().drop { $0 == "/" }.reversed())
        let defaultPort: String = text.hasPrefix("https://") ? ":443" : ":80"
        guard text.hasPrefix("http"),
            let endpoint: ServerURL = (try? ServerURL(text)) ?? (try? ServerURL(text + defaultPort))
        else {
            throw UsageError(
                message: "\(location) needs --backup-s3-endpoint=https://HOST[:PORT]")
        }
        let caFile: String? = values["backup-s3-ca-file"].isEmpty ? nil : values["backup-s3-ca-file"]
        guard caFile == nil || endpoint.isEncrypted else {
            throw UsageError(
                message: "--backup-s3-ca-file is not enforced, because --backup-s3-endpoint has no TLS")
        }
        let signer = S3Signer(
            accessKeyID: id, secretAccessKey: secret, sessionToken: variable("AWS_SESSION_TOKEN"),
            region: values["backup-s3-region"])
        return try S3Destination(location, endpoint: endpoint, caFile: caFile, signer: signer)
    }
}

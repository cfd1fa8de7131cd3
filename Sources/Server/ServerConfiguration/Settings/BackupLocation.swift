import CommandSupport
import Glibc
import ScheduledBackups

/// A directory or `s3://BUCKET/PREFIX`, with the flags and environment variables that give access to it.
package struct BackupLocation {
    package static let s3Flags: [ServerFlag] = [
        ServerFlag(
            name: "backup-s3-endpoint", section: .backups, kind: .text, standard: "",
            help: """
                URL of the S3-compatible server for scheduled backups, as https://HOST[:PORT] or http://HOST[:PORT]. \
                Required for a bucket.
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
        ServerFlag(
            name: "backup-s3-sts-endpoint", section: .backups, kind: .text, standard: "",
            help: """
                URL of the STS server that exchanges the token in AWS_WEB_IDENTITY_TOKEN_FILE for keys. The default is \
                AWS_ENDPOINT_URL_STS, the region's server for a bucket at AWS, or else --backup-s3-endpoint.
                """),
    ]

    /// A member repeats a failed backup by itself, and should report the failure soon. A command has only one chance.
    static let serverAttempts: Int = 6
    package static let commandAttempts: Int = 10

    private let location: String
    private let values: FlagValues
    private let environment: [String: String]

    package init(
        _ location: String, _ values: FlagValues, environment: [String: String] = ProcessInput.environment
    ) {
        (self.location, self.values, self.environment) = (location, values, environment)
    }

    package var isBucket: Bool { location.hasPrefix("s3://") }
    package var isDirectory: Bool { access("\(location)/.", F_OK) == 0 }

    /// This is no error, because scripts such as the Helm chart's pass the same flags for every location.
    package func warnOfUnusedFlags(command: String) {
        for flag in Self.s3Flags where !isBucket && values.isGiven(flag.name) {
            writeAll(
                "synod \(command): --\(flag.name) has no effect, because \(location) is not s3://BUCKET/PREFIX\n",
                to: 2)
        }
    }

    /// - Parameter attempts: for each request to S3.
    package func open(keys: BackupKeys, attempts: Int) throws(UsageError) -> any BackupDestination {
        EncryptedDestination(try openUnencrypted(attempts: attempts)) { keys }
    }

    /// - Parameter attempts: for each request to S3.
    func openUnencrypted(attempts: Int) throws(UsageError) -> any BackupDestination {
        guard isBucket else { return DirectoryDestination(location) }
        guard !location.hasSuffix(".backup"), !location.hasSuffix(".archive") else {
            throw UsageError(
                message:
                    "\(location) is one object. Name the prefix that --backup-to named, or download the file")
        }
        let hasKeys: Bool = variable("AWS_ACCESS_KEY_ID") != nil && variable("AWS_SECRET_ACCESS_KEY") != nil
        guard hasKeys || variable("AWS_WEB_IDENTITY_TOKEN_FILE") != nil else {
            throw UsageError(
                message:
                    "\(location) needs the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                    + "or AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN")
        }
        guard let endpoint: ServerURL = Self.url(values["backup-s3-endpoint"]) else {
            throw UsageError(message: "\(location) needs --backup-s3-endpoint=https://HOST[:PORT]")
        }
        let caFile: String? = values.nonemptyText("backup-s3-ca-file")
        guard caFile == nil || endpoint.isEncrypted else {
            throw UsageError(
                message: "--backup-s3-ca-file is not enforced, because --backup-s3-endpoint has no TLS")
        }
        let credentials: any S3Credentials =
            hasKeys ? try fixedKeys() : try webIdentity(beside: endpoint, caFile: caFile, attempts: attempts)
        return try S3Destination(
            location, client: RetryingClient(endpoint, caFile: caFile, attempts: attempts),
            credentials: credentials)
    }

    private func fixedKeys() throws(UsageError) -> any S3Credentials {
        guard values["backup-s3-sts-endpoint"].isEmpty else {
            throw UsageError(message: "--backup-s3-sts-endpoint has no effect while AWS_ACCESS_KEY_ID is set")
        }
        return S3Signer(
            accessKeyID: variable("AWS_ACCESS_KEY_ID") ?? "",
            secretAccessKey: variable("AWS_SECRET_ACCESS_KEY") ?? "",
            sessionToken: variable("AWS_SESSION_TOKEN"), region: values["backup-s3-region"])
    }

    private func webIdentity(beside endpoint: ServerURL, caFile: String?, attempts: Int) throws(UsageError)
        -> any S3Credentials
    {
        let region: String = values["backup-s3-region"]
        let domain: String? = ["amazonaws.com", "amazonaws.com.cn"].first {
            endpoint.host.hasSuffix("." + $0)
        }
        let standard: String =
            variable("AWS_ENDPOINT_URL_STS") ?? domain.map { "https://sts.\(region).\($0)" } ?? endpoint.text
        let text: String = values.nonemptyText("backup-s3-sts-endpoint") ?? standard
        guard let sts: ServerURL = Self.url(text) else {
            throw UsageError(message: "the STS server must be given as https://HOST[:PORT], not as \(text)")
        }
        return WebIdentityCredentials(
            tokenFile: variable("AWS_WEB_IDENTITY_TOKEN_FILE") ?? "", role: variable("AWS_ROLE_ARN") ?? "",
            sessionName: variable("AWS_ROLE_SESSION_NAME") ?? "synod", region: region,
            sts: RetryingClient(sts, caFile: caFile, attempts: attempts))
    }

    private func variable(_ name: String) -> String? {
        environment[name].map(trimmed).flatMap { $0.isEmpty ? nil : $0 }
    }

    private static func url(_ given: String) -> ServerURL? {
        let text = String(given.reversed().drop { $0 == "/" }.reversed())
        guard text.hasPrefix("http") else { return nil }
        return (try? ServerURL(text))
            ?? (try? ServerURL(text + (text.hasPrefix("https://") ? ":443" : ":80")))
    }
}

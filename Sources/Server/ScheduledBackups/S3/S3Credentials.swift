import CommandSupport
import FileAccess
import Synchronization
import TextForms

/// A source of the keys that sign S3 requests.
package protocol S3Credentials: Sendable {
    func signer() throws -> S3Signer
    /// The server has called the keys expired. Returns whether `signer` can get others.
    func onExpired() -> Bool
}

extension S3Signer: S3Credentials {
    package func signer() -> S3Signer { self }
    package func onExpired() -> Bool { false }
}

/// Temporary keys, for which STS exchanges an OpenID Connect token (`AssumeRoleWithWebIdentity`).
///
/// Kubernetes replaces the token in its file, so each exchange reads the file again.
package final class WebIdentityCredentials: S3Credentials {
    private static let renewalMarginMilliseconds: Int64 = 300_000
    private static let maxTokenBytes: Int = 64 << 10

    private let tokenFile: String
    private let role: String
    private let sessionName: String
    private let region: String
    private let client: RetryingClient
    private let current: Mutex<(signer: S3Signer, expiry: Int64)?> = Mutex(nil)

    package init(tokenFile: String, role: String, sessionName: String, region: String, sts: RetryingClient) {
        (self.tokenFile, self.role, self.sessionName) = (tokenFile, role, sessionName)
        (self.region, client) = (region, sts)
    }

    package func signer() throws -> S3Signer {
        try current.withLock { (keys: inout (signer: S3Signer, expiry: Int64)?) in
            let now: Int64 = PointInTime.nowUnixMilliseconds
            if let keys, now < keys.expiry - Self.renewalMarginMilliseconds { return keys.signer }
            do {
                let renewed: (signer: S3Signer, expiry: Int64) = try assumeRole()
                keys = renewed
                return renewed.signer
            } catch {
                guard let keys, now < keys.expiry else { throw error }
                return keys.signer
            }
        }
    }

    package func onExpired() -> Bool { current.withLock { $0.take() } != nil }

    private func assumeRole() throws -> (signer: S3Signer, expiry: Int64) {
        let file: [UInt8] = try BackupFile.attempt {
            try LocalFile.read(tokenFile, maxBytes: Self.maxTokenBytes)
        }
        let token: String = try ProcessInput.text(of: file, named: tokenFile).filter { !$0.isWhitespace }
        let fields: [(name: String, value: String)] = [
            ("Action", "AssumeRoleWithWebIdentity"), ("Version", "2011-06-15"),
            ("RoleSessionName", sessionName),
            ("RoleArn", role),
            ("WebIdentityToken", try Secrets.nonempty(token, from: tokenFile)),
        ]
        let form: String = fields.filter { !$0.value.isEmpty }
            .map { "\($0.name)=\(PercentEncoding.component.encode($0.value))" }.joined(separator: "&")
        let response: XMLText
        do {
            response = try client.perform { (connection: HTTPClientConnection) in
                _ = try client.send(
                    .POST, "/", headers: [("Content-Type", "application/x-www-form-urlencoded")],
                    body: Array(form.utf8),
                    on: connection)
                return try client.readDocument(from: connection)
            }
        } catch let refusal as RetryingClient.Refusal {
            throw client.failure("cannot exchange the token in \(tokenFile) for keys: \(refusal.reason)")
        }
        guard let id: String = response.first("AccessKeyId"),
            let secret: String = response.first("SecretAccessKey"),
            case .time(let expiry)? = response.first("Expiration").flatMap({ try? PointInTime($0) })
        else { throw client.failure("the response to AssumeRoleWithWebIdentity has no keys") }
        let signer = S3Signer(
            accessKeyID: id, secretAccessKey: secret, sessionToken: response.first("SessionToken"),
            region: region)
        return (signer, expiry)
    }
}

import CCrypto
import Endpoints
import TextForms

/// Signs S3 requests with AWS Signature Version 4.
///
/// Five requests do not pay for an AWS SDK, which would add minutes to the build.
package struct S3Signer: Sendable {
    private let accessKeyID: String
    private let secretAccessKey: String
    private let sessionToken: String?
    private let region: String

    package init(accessKeyID: String, secretAccessKey: String, sessionToken: String?, region: String) {
        (self.accessKeyID, self.secretAccessKey) = (accessKeyID, secretAccessKey)
        (self.sessionToken, self.region) = (sessionToken, region)
    }

    /// Returns the request's target, and the headers to send beside `Host`.
    func sign(
        _ method: String, host: String, path: String, query: [String: String], body: [UInt8],
        checksum: String? = nil, at unixSeconds: Int
    ) -> (target: String, headers: [(String, String)]) {
        let time: String = UTCTime(unixSeconds: unixSeconds).compact
        let scope: [String] = [String(time.prefix(8)), region, "s3", "aws4_request"]
        let bodyHash: String = Self.sha256(body)
        let headers: [(String, String)] =
            [("x-amz-content-sha256", bodyHash), ("x-amz-date", time)]
            + (sessionToken.map { [("x-amz-security-token", $0)] } ?? [])
        // S3 refuses a checksum that is not signed. The names must be in alphabetical order.
        let content: [(String, String)] = checksum.map { [("content-md5", $0)] } ?? []
        let signed: [(String, String)] = content + [("host", host)] + headers
        let names: String = signed.map(\.0).joined(separator: ";")
        let encodedPath: String = PercentEncoding.path.encode(path)
        let encodedQuery: String = query.sorted { $0.key < $1.key }.map {
            "\($0.key)=\(PercentEncoding.component.encode($0.value))"
        }
        .joined(separator: "&")
        let request: [String] = [
            method, encodedPath, encodedQuery, signed.map { "\($0.0):\($0.1)\n" }.joined(), names, bodyHash,
        ]
        let statement: [String] = [
            "AWS4-HMAC-SHA256", time, scope.joined(separator: "/"),
            Self.sha256(Array(request.joined(separator: "\n").utf8)),
        ]
        let signature: [UInt8] = (scope + [statement.joined(separator: "\n")])
            .reduce(Array("AWS4\(secretAccessKey)".utf8)) { MessageCode.make(of: Array($1.utf8), $0) }
        let authorization: String =
            "AWS4-HMAC-SHA256 Credential=\(accessKeyID)/\(scope.joined(separator: "/")), SignedHeaders=\(names), "
            + "Signature=\(Self.hexadecimal(signature))"
        return (
            encodedPath + (query.isEmpty ? "" : "?" + encodedQuery),
            content + headers + [("Authorization", authorization)]
        )
    }

    /// The checksum that buckets with Object Lock require. Nil if libcrypto lacks MD5, as in FIPS mode.
    static func contentMD5(of bytes: [UInt8]) -> String? {
        var digest = [UInt8](repeating: 0, count: 16)
        guard EVP_Digest(bytes, bytes.count, &digest, nil, EVP_md5(), nil) == 1 else { return nil }
        return String(decoding: Base64.encode(digest), as: UTF8.self)
    }

    private static func sha256(_ bytes: [UInt8]) -> String {
        var digest: [UInt8] = [UInt8](repeating: 0, count: 32)
        let succeeded: Bool = EVP_Digest(bytes, bytes.count, &digest, nil, EVP_sha256(), nil) == 1
        precondition(succeeded, "libcrypto has no SHA-256")
        return hexadecimal(digest)
    }

    private static func hexadecimal(_ bytes: [UInt8]) -> String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
}

import CommandSupport
import Glibc
import NIOHTTP1
import TLS

/// A prefix in a bucket of S3-compatible storage, addressed in path style.
package struct S3Destination: BackupDestination {
    /// S3 takes 10,000 parts, so a backup may have 156 GiB.
    private static let partBytes: Int = 16 << 20
    private static let responseBytesLimit: Int = 8 << 20
    private static let maxListingPages: Int = 1000

    private let endpoint: ServerURL
    private let caFile: String?
    private let bucket: String
    /// Empty, or ends with a slash.
    private let folder: String
    private let signer: S3Signer

    /// - Parameter location: `s3://BUCKET` or `s3://BUCKET/PREFIX`.
    package init(_ location: String, endpoint: ServerURL, caFile: String?, signer: S3Signer)
        throws(UsageError)
    {
        let parts: [Substring] = location.dropFirst("s3://".count).split(separator: "/")
        guard let bucket: Substring = parts.first,
            parts.allSatisfy({
                $0.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.=".contains($0)) }
            })
        else {
            throw UsageError(
                message:
                    "--backup-to: expected s3://BUCKET/PREFIX made of letters, digits and the characters -_.=/"
            )
        }
        (self.endpoint, self.caFile, self.signer) = (endpoint, caFile, signer)
        (self.bucket, folder) = (String(bucket), parts.dropFirst().map { $0 + "/" }.joined())
    }

    package var description: String { "s3://\(bucket)/\(folder)" }

    package func names(startingWith prefix: String) throws -> [String] {
        var query: [String: String] = ["list-type": "2", "prefix": folder + prefix]
        var names: [String] = []
        for _ in 0..<Self.maxListingPages {
            let page: String = try send(.GET, nil, query).body
            guard page.contains("<ListBucketResult") else {
                throw failure("the response is not a bucket listing")
            }
            names += Self.elements("Key", in: page).map { String($0.dropFirst(folder.count)) }
            guard let token: String = Self.elements("NextContinuationToken", in: page).first, !token.isEmpty
            else {
                return names.filter { $0.hasPrefix(prefix) }
            }
            query["continuation-token"] = token
        }
        throw failure("the listing has more than \(Self.maxListingPages) pages")
    }

    package func store(_ name: String, from next: () throws -> [UInt8]?) throws {
        var part: [UInt8] = try Self.part(from: next)
        guard part.count >= Self.partBytes else {
            try send(.PUT, name, body: part)
            return
        }
        guard
            let id: String = Self.elements("UploadId", in: try send(.POST, name, ["uploads": ""]).body).first
        else {
            throw failure("the response has no upload ID")
        }
        do {
            var list: String = ""
            var number: Int = 0
            while !part.isEmpty {
                number += 1
                let tag: String? = try send(
                    .PUT, name, ["partNumber": "\(number)", "uploadId": id], body: part
                ).tag
                guard let tag else { throw failure("the response to a part has no ETag") }
                list += "<Part><PartNumber>\(number)</PartNumber><ETag>\(tag)</ETag></Part>"
                part = try Self.part(from: next)
            }
            let request: String = "<CompleteMultipartUpload>\(list)</CompleteMultipartUpload>"
            // This request can fail after its status 200 has been sent.
            let result: String = try send(.POST, name, ["uploadId": id], body: Array(request.utf8)).body
            guard result.contains("<CompleteMultipartUploadResult") else {
                throw failure(Self.reason(result))
            }
        } catch {
            _ = try? send(.DELETE, name, ["uploadId": id])
            throw error
        }
    }

    package func store(_ name: String, _ bytes: [UInt8]) throws { try send(.PUT, name, body: bytes) }

    package func read(_ name: String, into receive: @escaping ([UInt8]) throws -> Void) throws {
        try send(.GET, name, into: receive)
    }

    package func remove(_ name: String) throws { try send(.DELETE, name) }

    private static func part(from next: () throws -> [UInt8]?) throws -> [UInt8] {
        var part: [UInt8] = []
        while part.count < partBytes, let piece: [UInt8] = try next() { part += piece }
        return part
    }

    @discardableResult
    private func send(
        _ method: HTTPMethod, _ name: String?, _ query: [String: String] = [:], body: [UInt8] = [],
        into receive: (([UInt8]) throws -> Void)? = nil
    )
        throws -> (body: String, tag: String?)
    {
        let caller: TLSCaller? =
            endpoint.isEncrypted ? try TLSCaller(authorities: caFile, certificate: nil, key: nil) : nil
        var call = MemberCall(url: endpoint, encryption: caller)
        call.patienceSeconds = 120
        let isDefaultPort: Bool = endpoint.port == (endpoint.isEncrypted ? 443 : 80)
        let host: String = isDefaultPort ? endpoint.host : String(endpoint.text.split(separator: "://")[1])
        let path: String = "/\(bucket)" + (name.map { "/\(folder)\($0)" } ?? "")
        let (target, headers): (String, [(String, String)]) = signer.sign(
            method.rawValue, host: host, path: path, query: query, body: body, at: time(nil))
        var response: [UInt8] = []
        do {
            let received: HTTPHeaders = try call.send(
                method, target, headers: [("Host", host)] + headers, body: body
            ) {
                if let receive { return try receive($0) }
                response += $0
                guard response.count <= Self.responseBytesLimit else {
                    throw MemberCall.Failure(reason: "the response is too large")
                }
            }
            return (String(decoding: response, as: UTF8.self), received.first(name: "etag"))
        } catch let error as MemberCall.Failure {
            guard error.status == 204 else { throw failure(Self.reason(error.reason)) }
            return ("", nil)
        }
    }

    private func failure(_ reason: String) -> UsageError {
        UsageError(message: "\(endpoint.text): \(reason)")
    }

    /// Only the code and the message, because an error's other fields repeat parts of the signed request.
    private static func reason(_ response: String) -> String {
        let parts: [String] = elements("Code", in: response) + elements("Message", in: response)
        return parts.isEmpty
            ? String(response.prefix(200)).replacing("\n", with: " ") : parts.joined(separator: ": ")
    }

    /// The text of each element with that name. S3's responses are flat enough to need no XML parser.
    static func elements(_ name: String, in document: String) -> [String] {
        document.split(separator: "<\(name)>", omittingEmptySubsequences: false).dropFirst().map {
            String($0.prefix { $0 != "<" }).replacing("&amp;", with: "&")
        }
    }
}

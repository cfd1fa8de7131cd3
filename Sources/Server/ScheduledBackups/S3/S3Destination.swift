import CommandSupport
import Glibc
import NIOHTTP1

/// A prefix in a bucket of S3-compatible storage, addressed in path style.
package struct S3Destination: BackupDestination {
    private typealias Refusal = RetryingClient.Refusal

    /// S3 takes 10,000 parts, so a backup may have 156 GiB.
    private static let partBytes: Int = 16 << 20
    /// Limits one call of `list`, against a server whose listing never ends.
    private static let maxPagesWithoutName: Int = 10_000

    private let client: RetryingClient
    private let credentials: any S3Credentials
    private let bucket: String
    /// Empty, or ends with a slash.
    private let folder: String

    /// - Parameter location: `s3://BUCKET` or `s3://BUCKET/PREFIX`.
    package init(_ location: String, client: RetryingClient, credentials: any S3Credentials)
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
                    "\(location): expected s3://BUCKET/PREFIX made of letters, digits and the characters -_.=/"
            )
        }
        (self.client, self.credentials) = (client, credentials)
        (self.bucket, folder) = (String(bucket), parts.dropFirst().map { $0 + "/" }.joined())
    }

    package var description: String { "s3://\(bucket)/\(folder)" }

    package func list(prefix: String, after start: String) throws -> (names: [String], hasMore: Bool) {
        var query: [String: String] = ["list-type": "2", "prefix": folder + prefix, "delimiter": "/"]
        if !start.isEmpty { query["start-after"] = folder + start }
        for _ in 0..<Self.maxPagesWithoutName {
            let page: XMLText = try send(.GET, nil, query).document
            guard page.has("ListBucketResult") else {
                throw client.failure("the response is not a bucket listing")
            }
            let token: String = page.first("NextContinuationToken") ?? ""
            guard page.has("/ListBucketResult"), page.first("IsTruncated") != "true" || !token.isEmpty else {
                throw client.failure("the listing is incomplete; the server must support ListObjectsV2")
            }
            let names: [String] = page.elements("Key").map {
                String(decoding: $0.utf8.dropFirst(folder.utf8.count), as: UTF8.self)
            }
            .filter { $0.hasPrefix(prefix) && $0 > start }
            guard names.isEmpty, !token.isEmpty else { return (names, !token.isEmpty) }
            query["continuation-token"] = token
        }
        throw client.failure("the listing has \(Self.maxPagesWithoutName) pages in a row without a file")
    }

    package func store(_ name: String, from next: () throws -> [UInt8]?) throws {
        var part: [UInt8] = try Self.part(from: next)
        guard part.count >= Self.partBytes else {
            try send(.PUT, name, body: part)
            return
        }
        guard let id: String = try send(.POST, name, ["uploads": ""]).document.first("UploadId") else {
            throw client.failure("the response has no upload ID")
        }
        do {
            var list: String = ""
            var number: Int = 0
            while !part.isEmpty {
                number += 1
                let tag: String? = try send(
                    .PUT, name, ["partNumber": "\(number)", "uploadId": id], body: part
                ).tag
                guard let tag else { throw client.failure("the response to a part has no ETag") }
                list += "<Part><PartNumber>\(number)</PartNumber><ETag>\(tag)</ETag></Part>"
                part = try Self.part(from: next)
            }
            let request: String = "<CompleteMultipartUpload>\(list)</CompleteMultipartUpload>"
            try send(
                .POST, name, ["uploadId": id], body: Array(request.utf8),
                expecting: "CompleteMultipartUploadResult")
        } catch {
            _ = try? send(.DELETE, name, ["uploadId": id])
            throw error
        }
    }

    /// A download that breaks off continues where it has stopped. Only attempts without progress count as failures.
    package func read(_ name: String, into receive: ([UInt8]) throws -> Void) throws {
        var (received, isComplete): (Int, Bool) = (0, false)
        while !isComplete {
            let start: Int = received
            try request(.GET, name, headers: start > 0 ? [("Range", "bytes=\(start)-")] : []) {
                (head: HTTPResponseHead, connection: HTTPClientConnection) in
                // A server may ignore the range.
                var repeated: Int = head.status == .partialContent ? 0 : start
                do {
                    while let piece: [UInt8] = try connection.readBody() {
                        let new: [UInt8] = repeated == 0 ? piece : Array(piece.dropFirst(repeated))
                        repeated -= piece.count - new.count
                        received += new.count
                        try receive(new)
                    }
                    isComplete = true
                } catch is MemberCall.Failure where received > start {}
            }
        }
    }

    package func remove(_ name: String) throws {
        // The response to an earlier attempt may have been lost.
        do { try send(.DELETE, name) } catch is UnreadableFile {}
    }

    private static func part(from next: () throws -> [UInt8]?) throws -> [UInt8] {
        var part: [UInt8] = []
        while part.count < partBytes, let piece: [UInt8] = try next() { part += piece }
        return part
    }

    /// - Parameter root: for a request that can still fail after its status 200 has been sent.
    @discardableResult
    private func send(
        _ method: HTTPMethod, _ name: String?, _ query: [String: String] = [:], body: [UInt8] = [],
        expecting root: String? = nil
    ) throws -> (document: XMLText, tag: String?) {
        try request(method, name, query, headers: [], body: body) {
            (head: HTTPResponseHead, connection: HTTPClientConnection) in
            let document: XMLText = try client.readDocument(from: connection)
            if let root, !document.has(root) { throw Refusal(status: 500, document: document) }
            return (document, head.headers.first(name: "etag"))
        }
    }

    private func request<Result>(
        _ method: HTTPMethod, _ name: String?, _ query: [String: String] = [:], headers: [(String, String)],
        body: [UInt8] = [], mayRenewKeys: Bool = true,
        _ read: (HTTPResponseHead, HTTPClientConnection) throws -> Result
    ) throws -> Result {
        let checksum: String? = method == .PUT ? S3Signer.contentMD5(of: body) : nil
        let path: String = "/\(bucket)" + (name.map { "/\(folder)\($0)" } ?? "")
        do {
            return try client.perform { (connection: HTTPClientConnection) in
                let (target, signature): (String, [(String, String)]) = try credentials.signer().sign(
                    method.rawValue, host: client.host, path: path, query: query, body: body,
                    checksum: checksum, at: time(nil))
                return try read(
                    try client.send(method, target, headers: signature + headers, body: body, on: connection),
                    connection)
            }
        } catch let refusal as Refusal {
            let code: String? = refusal.document.first("Code")
            if let name, code == "NoSuchKey" { throw UnreadableFile(name, .missing) }
            guard code == "ExpiredToken", mayRenewKeys, credentials.onExpired() else {
                throw client.failure(refusal.reason)
            }
            return try request(method, name, query, headers: headers, body: body, mayRenewKeys: false, read)
        }
    }
}

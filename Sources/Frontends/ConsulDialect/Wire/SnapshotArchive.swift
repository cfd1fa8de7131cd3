import CCrypto
import Coordination
import HTTP
import Listening

/// A picture of the catalog as a file: in the form that Consul's command line looks at, with content of our own.
///
///     tar of meta.json, state.bin and the SHA-256 of both, compressed by gzip
package enum SnapshotArchive {
    /// A restore holds several copies of a snapshot in memory.
    static let mostBytes: Int = min(max(256 << 20, ProcessResources.memoryBytes / 8), largestBytes)
    private static let largestBytes: Int = 2 << 30

    static var limitText: String {
        "this server's limit of \(mostBytes >> 20) MiB, which is an eighth of its memory, at least 256 MiB and at most 2 GiB"
    }

    package struct Fault: Error { package let text: String }

    /// The first bytes of the content.
    private static let mark = Array("synod catalog 1\n".utf8)

    /// HashiCorp's Consul refuses a snapshot of an unknown version before it changes anything. With its own version, 1,
    /// it would commit to the restore, crash on the content, and never start again. Synod goes by `mark` instead.
    private static let version: Int = 1000

    // MARK: Writing

    /// Whether this server could restore a snapshot of these rows.
    static func isRestorable(_ rows: [SnapshotRow], sessions: JSONValue) -> Bool {
        // The rest is for the other files, and for what gzip adds to data that it cannot compress.
        rows.reduce(sessions.encoded().count) { $0 + 9 + $1.key.count + $1.value.count } <= mostBytes
            - (1 << 20)
    }

    static func encoded(_ rows: [SnapshotRow], sessions: JSONValue = .list([]), index: Int64) -> [UInt8] {
        var content = mark
        for row in rows {
            content.append(row.table)
            for part in [row.key, row.value] {
                withUnsafeBytes(of: UInt32(part.count).bigEndian) { content += $0 }
                content += part
            }
        }
        let meta = JSONValue.object([
            "Version": .number(version), "ID": .text("2-\(index)-\(Timestamp.now)000"),
            "Index": .number(index),
            "Term": .number(2), "Peers": .text(""), "Configuration": .object(["Servers": .list([])]),
            "ConfigurationIndex": .number(1), "Size": .number(content.count), sessionsField: sessions,
        ]).encoded()
        let files = [("meta.json", meta), ("state.bin", content)]
        let sums = files.map { "\(hash(of: $0.1))  \($0.0)\n" }.joined()
        let tar = (files + [("SHA256SUMS", Array(sums.utf8))]).flatMap { entry($0.0, $0.1) }
        return Gzip.compress(tar + [UInt8](repeating: 0, count: 1024))
    }

    private static func hash(of bytes: [UInt8]) -> String {
        var digest = [UInt8](repeating: 0, count: 32)
        let isDone = EVP_Digest(bytes, bytes.count, &digest, nil, EVP_sha256(), nil)
        precondition(isDone == 1, "SHA-256 is not there")
        return digest.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// A file of a tar archive (POSIX.1-1988): a head of 512 bytes, and the content up to a whole number of them.
    private static func entry(_ name: String, _ content: [UInt8]) -> [UInt8] {
        var head = [UInt8](repeating: 0, count: 512)
        func put(_ text: String, _ place: Int) {
            head.replaceSubrange(place..<place + text.utf8.count, with: text.utf8)
        }
        func octal(_ number: Int, _ digits: Int) -> String {
            let text = String(number, radix: 8)
            return String(repeating: "0", count: digits - text.count) + text
        }
        put(name, 0)
        put("0000600", 100)
        put("0000000", 108)
        put("0000000", 116)
        put(octal(content.count, 11), 124)
        put(octal(Int(Timestamp.now), 11), 136)
        put("        ", 148)
        put("0", 156)
        put("ustar", 257)
        put("00", 263)
        put(octal(head.reduce(0) { $0 + Int($1) }, 6) + "\0", 148)
        return head + content + [UInt8](repeating: 0, count: (512 - content.count % 512) % 512)
    }

    // MARK: Reading

    /// What a snapshot says of itself, be it of a Synod or of a Consul, once its sums are right.
    package static func summary(of archive: [UInt8]) throws(Fault) -> JSONValue {
        let files = try verifiedFiles(in: archive, limit: largestBytes)
        let meta: JSONValue
        do { meta = try JSONReader.value(in: files["meta.json"] ?? []) } catch {
            throw Fault(text: "failed to read snapshot metadata: \(error)")
        }
        guard case .members(let members) = meta else { return meta }
        return .members(members.filter { $0.name != sessionsField })
    }

    struct Contents: Sendable {
        var rows: [SnapshotRow]
        var sessions: [ImportedSessions.Entry] = []
        /// How many records are not restored, by their description.
        var skipped: [String: Int] = [:]
    }

    /// Reads a snapshot of Synod or of HashiCorp's Consul.
    ///
    /// - Parameter needsTokens: refuses a snapshot of Consul without ACL tokens, which would lock every client out.
    static func contents(of archive: [UInt8], needsTokens: Bool = false) throws(Fault) -> Contents {
        let files: [String: [UInt8]] = try verifiedFiles(in: archive, limit: mostBytes)
        let content: [UInt8] = files["state.bin"] ?? []
        if content.starts(with: mark) {
            let saved: [SnapshotRow] = try rows(in: content)
            let meta: JSONValue? = try? JSONReader.value(in: files["meta.json"] ?? [])
            do { return try Contents(saved: saved, meta: meta) } catch {
                throw Fault(text: "the snapshot's list of sessions is damaged")
            }
        }
        let imported: ConsulStateImport
        do { imported = try ConsulStateImport(content) } catch { throw Fault(text: error.text) }
        do { try CatalogReader.check(imported.rows) } catch {
            throw Fault(text: "the snapshot cannot be read: \(error)")
        }
        guard imported.hasTokens || !needsTokens else {
            throw Fault(
                text:
                    "the snapshot has no ACL tokens, so it would lock all clients out; restore it with ACLs disabled"
            )
        }
        return Contents(
            rows: imported.rows, sessions: imported.sessions.entries, skipped: imported.skipped)
    }

    private static func rows(in content: [UInt8]) throws(Fault) -> [SnapshotRow] {
        var (rows, offset): ([SnapshotRow], Int) = ([], mark.count)
        func part() throws(Fault) -> [UInt8] {
            let start: Int = offset + 4
            let count: Int = content[offset..<min(start, content.count)].reduce(0) { $0 << 8 | Int($1) }
            guard start + count <= content.count else {
                throw Fault(text: "the snapshot is truncated in the middle of a row")
            }
            offset = start + count
            return content.withUnsafeBytes { [UInt8](UnsafeRawBufferPointer(rebasing: $0[start..<offset])) }
        }
        while offset < content.count {
            let table: UInt8 = content[offset]
            offset += 1
            let row = SnapshotRow(table: table, key: try part(), value: try part())
            // Each row is checked at once, so that a file of zeros does not become millions of empty rows.
            do { try CatalogReader.check(row) } catch {
                throw Fault(text: "the snapshot cannot be read: \(error)")
            }
            rows.append(row)
        }
        return rows
    }

    private static func verifiedFiles(in archive: [UInt8], limit: Int) throws(Fault) -> [String: [UInt8]] {
        let tar: [UInt8]
        do { tar = try Gzip.decompressed(archive, limit: limit) } catch {
            let reason: String =
                switch error {
                case .notGzip: archive.isEmpty ? "EOF" : "gzip: invalid header"
                case .damaged: "the file is truncated or damaged"
                case .tooLarge: "its contents exceed \(limit == mostBytes ? limitText : "the limit of 2 GiB")"
                }
            throw Fault(text: "failed to decompress snapshot: \(reason)")
        }
        let files = files(in: tar)
        guard let content = files["state.bin"], let sums = files["SHA256SUMS"] else {
            throw Fault(text: "failed to read snapshot file: it has no state.bin or no SHA256SUMS")
        }
        guard String(decoding: sums, as: UTF8.self).contains("\(hash(of: content))  state.bin") else {
            throw Fault(text: "failed checking integrity of snapshot: hash check failed for \"state.bin\"")
        }
        return files
    }

    private static func files(in tar: [UInt8]) -> [String: [UInt8]] {
        var (files, place): ([String: [UInt8]], Int) = ([:], 0)
        while place + 512 <= tar.count, tar[place] != 0 {
            let name = String(decoding: tar[place..<place + 100].prefix { $0 != 0 }, as: UTF8.self)
            let digits = tar[place + 124..<place + 136].filter { (0x30...0x37).contains($0) }
            let count = digits.reduce(0) { $0 << 3 | Int($1 - 0x30) }
            let start = place + 512
            guard start + count <= tar.count else { return files }
            files[name] = Array(tar[start..<start + count])
            place = start + (count + 511) / 512 * 512
        }
        return files
    }
}
